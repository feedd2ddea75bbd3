/** Gets access tokens with OAuth 2.0's client credentials grant, and reuses them. */
import * as oauth from 'oauth4webapi';
import type { OAuth2 } from '../../../crds/credentials.ts';
import { untilAborted } from '../../../kubernetes/deadline.ts';
import type { HookHttpRequest } from '../http/exchange.ts';
import { buildRequestError, parseHttpUrl, type RequestOptions, sendProviderRequest } from './http-provider.ts';
import type { ProviderContext } from './types.ts';

const MAX_TOKENS = 256;
/** Also the lifetime of a token for which the server names none. */
const MAX_LIFETIME_SECONDS = 3600;
/** The error codes of RFC 6749, section 5.2. Any other text of the server could repeat a credential. */
const ERROR_CODE = /^(?:invalid_(?:request|client|grant|scope)|unauthorized_client|unsupported_grant_type)$/;

/** Call `forget` if a server refuses the token. @throws ProviderError, or the abort reason. */
export async function getToken(
  oauth2: OAuth2,
  options: RequestOptions,
  context: ProviderContext,
): Promise<{ value: string; forget: () => void }> {
  const { ports, secrets, run, signal } = context;
  const id = await secrets.read(`${options.field}.oauth2.clientId`, oauth2.clientId);
  const secret = await secrets.read(`${options.field}.oauth2.clientSecret`, oauth2.clientSecret);
  const key = JSON.stringify([run.namespace, oauth2, options.tls, id, secret]);
  const forget = (): void => void ports.tokens.delete(key);
  const nowMs = ports.nowMs();
  let entry = ports.tokens.get(key);
  if (entry === undefined || entry.untilMs <= nowMs) {
    // Other runs wait for the same request, so the end of this one must not abort it.
    const granted = requestToken(oauth2, [id, secret], options, { ...context, signal: new AbortController().signal });
    const created = { untilMs: Number.POSITIVE_INFINITY, token: granted };
    granted.then(({ expires_in: seconds = MAX_LIFETIME_SECONDS }) => {
      created.untilMs = nowMs + (Math.min(seconds, MAX_LIFETIME_SECONDS) * 1000) / 2;
    }, forget);
    if (ports.tokens.size >= MAX_TOKENS) ports.tokens.clear();
    ports.tokens.set(key, created);
    entry = created;
  }
  const { access_token: value } = await untilAborted(entry.token, signal);
  secrets.mask(value);
  return { value, forget };
}

async function requestToken(
  { tokenUrl, scopes = [], parameters, clientAuthentication }: OAuth2,
  [id, secret]: [string, string],
  options: RequestOptions,
  context: ProviderContext,
): Promise<oauth.TokenEndpointResponse> {
  const urlField = `${options.field}.oauth2.tokenUrl`;
  const url = parseHttpUrl(urlField, tokenUrl);
  const request: HookHttpRequest = { method: 'POST', url, headers: [], isSafe: true, wantsBody: () => true };
  const [server, client] = [{ issuer: url.origin, token_endpoint: url.href }, { client_id: id }];
  const authenticate = clientAuthentication === 'Basic' ? oauth.ClientSecretBasic : oauth.ClientSecretPost;
  const form = { ...parameters, ...(scopes.length > 0 && { scope: scopes.join(' ') }) };
  const response = await oauth.clientCredentialsGrantRequest(server, client, authenticate(secret), form, {
    [oauth.allowInsecureRequests]: true,
    // The address rules, proxies, TLS settings and limits of any other hook request apply.
    [oauth.customFetch]: async (_url, { headers, body }) => {
      const filled = { ...request, headers: Object.entries(headers).flat(), body: body.toString() };
      const sent = await sendProviderRequest(filled, { ...options, urlField, fallback: undefined }, context);
      if (sent.status !== 200 && (sent.status < 400 || sent.status > 499))
        throw buildRequestError(urlField, request, `HTTP status ${sent.status}`);
      return new Response(sent.text, { status: sent.status, headers: { 'content-type': 'application/json' } });
    },
  });
  return await oauth.processClientCredentialsResponse(server, client, response).catch((error: unknown) => {
    const code = error instanceof oauth.ResponseBodyError && ERROR_CODE.test(error.error) ? `, ${error.error}` : '';
    throw buildRequestError(
      urlField,
      request,
      `no access token in the response: HTTP status ${response.status}${code}`,
    );
  });
}
