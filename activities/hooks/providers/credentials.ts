/**
 * Sends a provider's request with its `oauth2` token or `sigv4` signature. Credentials come only from Secrets of the run's
 * namespace: neither library reads the environment or a metadata server, so no hook gets the controller's identity.
 */
import { AwsV4Signer } from 'aws4fetch';
import { SIGV4_HEADERS } from '../../../core/hooks/provider-validation.ts';
import type { Sigv4 } from '../../../crds/credentials.ts';
import type { ProviderCredentials } from '../../../crds/provider.ts';
import type { HookHttpRequest } from '../http/exchange.ts';
import { REFUSALS, type RequestOptions, sendProviderRequest } from './http-provider.ts';
import { getToken } from './oauth2.ts';
import { type ProviderContext, ProviderError } from './types.ts';

/** Proxies may change other headers. */
const SIGNED_HEADER = /^(?:content-type$|x-amz-)/i;

/** @throws ProviderError, or the abort reason. */
export async function sendWithCredentials(
  first: HookHttpRequest,
  { oauth2, sigv4 }: ProviderCredentials,
  options: RequestOptions,
  context: ProviderContext,
): ReturnType<typeof sendProviderRequest> {
  const token = oauth2 && (await getToken(oauth2, options, context));
  const authorize = async (request: HookHttpRequest): Promise<HookHttpRequest> => {
    const signature = sigv4 ? await sign(request, sigv4, `${options.field}.sigv4`, context) : [];
    const added = token ? ['authorization', `Bearer ${token.value}`] : signature;
    return { ...request, headers: [...request.headers, ...added] };
  };
  const fallback = options.fallback && { ...options.fallback, request: await authorize(options.fallback.request) };
  const response = await sendProviderRequest(await authorize(first), { ...options, fallback }, context);
  if (REFUSALS.includes(response.status)) token?.forget();
  return response;
}

/** Returns alternating names and values. */
async function sign(
  { method, url, headers, body }: HookHttpRequest,
  { region, service = 'aps', ...keys }: Sigv4,
  field: string,
  { secrets }: ProviderContext,
): Promise<string[]> {
  const credentials = {
    accessKeyId: await secrets.read(`${field}.accessKeyId`, keys.accessKeyId),
    secretAccessKey: await secrets.read(`${field}.secretAccessKey`, keys.secretAccessKey),
    sessionToken: keys.sessionToken && (await secrets.read(`${field}.sessionToken`, keys.sessionToken)),
  };
  // The library's error would quote the value.
  if (Object.values(credentials).some((value = '') => /[^!-~]/.test(value))) {
    throw new ProviderError(field, 'a key or token has a space, a line break or a character that is not ASCII');
  }
  const signed = headers.flatMap((name, index): [string, string][] =>
    index % 2 === 0 && SIGNED_HEADER.test(name) ? [[name, headers[index + 1] ?? '']] : [],
  );
  const request = { method, url: url.href, headers: signed, allHeaders: true, body };
  const result = await new AwsV4Signer({ ...request, ...credentials, region, service }).sign();
  secrets.mask(result.headers.get('authorization')?.split('Signature=')[1] ?? '');
  return [...result.headers].filter(([name]) => SIGV4_HEADERS.includes(name)).flat();
}
