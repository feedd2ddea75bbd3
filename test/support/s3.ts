/** A real S3 server for one suite, and changes to its objects. */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll } from 'vitest';
import { run } from '../../tools/devstack/run.ts';
import { type S3Server, startS3 } from '../../tools/devstack/s3.ts';

/** Call in a `describe` block. */
export function useS3(): () => S3Server {
  let server: S3Server;
  beforeAll(async () => {
    const dir = mkdtempSync(join(tmpdir(), 'holdfast-s3-'));
    server = await startS3({ dir });
    return async () => {
      await server.stop();
      rmSync(dir, { recursive: true });
    };
  });
  return () => server;
}

export function requestObject(server: S3Server, key: string, ...args: string[]) {
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = server.credentials;
  return run('curl', [
    ...['--fail', '--no-progress-meter', '--noproxy', '*', '--header', 'x-amz-content-sha256: UNSIGNED-PAYLOAD'],
    ...['--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', `${AWS_ACCESS_KEY_ID}:${AWS_SECRET_ACCESS_KEY}`],
    ...args,
    server.url(key).replace('s3:', ''),
  ]);
}

/** Keys that work only together with their session token. */
export async function createTemporaryKeys(server: S3Server) {
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = server.credentials;
  const xml = await run('curl', [
    ...['--fail', '--no-progress-meter', '--noproxy', '*', '--data', 'Action=AssumeRole&Version=2011-06-15'],
    ...['--aws-sigv4', 'aws:amz:us-east-1:sts', '--user', `${AWS_ACCESS_KEY_ID}:${AWS_SECRET_ACCESS_KEY}`],
    new URL('/', server.url('').replace('s3:', '')).href,
  ]);
  const read = (name: string) => new RegExp(`<${name}>(.*)</${name}>`).exec(xml)![1]!;
  return { id: read('AccessKeyId'), secret: read('SecretAccessKey'), token: read('SessionToken') };
}

/** Changes go through the S3 API, because MinIO would notice one in its files. */
export async function alterObject(server: S3Server, key: string, change: (content: Buffer) => Buffer) {
  const file = join(server.dir, randomUUID());
  await requestObject(server, key, '--output', file);
  writeFileSync(file, change(readFileSync(file)));
  await requestObject(server, key, '--upload-file', file);
}

export function alterByte(content: Buffer) {
  content[content.length >> 1]! ^= 1;
  return content;
}
