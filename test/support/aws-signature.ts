/** Verifies AWS Signature Version 4 as a server does, without the library that the controller signs with. */
import { createHash, createHmac } from 'node:crypto';
import type { ReceivedRequest } from './json-server.ts';

const AUTHORIZATION = /^AWS4-HMAC-SHA256 Credential=([^/]+)\/(\S+), SignedHeaders=(\S+), Signature=(\w+)$/;

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');
const encode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);

/** Returns `<key ID> <region> <service>`, or undefined if the signature is wrong or leaves out a header that it needs. */
export function verifyAwsSignature({ method, url, headers, body }: ReceivedRequest, key: string): string | undefined {
  const [, id, scope = '', list = '', signature] = AUTHORIZATION.exec(headers.authorization ?? '') ?? [];
  const signed = list.split(';');
  const needed = Object.keys(headers).filter((name) => /^(?:host$|content-type$|x-amz-)/.test(name));
  if (needed.some((name) => !signed.includes(name))) return undefined;
  const canonical = [
    method,
    url.pathname.split('/').map(encode).join('/'),
    [...url.searchParams]
      .map((pair) => pair.map(encode).join('='))
      .sort()
      .join('&'),
    signed.map((name) => `${name}:${String(headers[name])}\n`).join(''),
    list,
    sha256(body),
  ];
  const text = ['AWS4-HMAC-SHA256', headers['x-amz-date'], scope, sha256(canonical.join('\n'))].join('\n');
  const parts = scope.split('/');
  let result = Buffer.from(`AWS4${key}`);
  for (const part of [...parts, text]) result = createHmac('sha256', result).update(part).digest();
  return result.toString('hex') === signature ? `${id} ${parts[1]} ${parts[2]}` : undefined;
}
