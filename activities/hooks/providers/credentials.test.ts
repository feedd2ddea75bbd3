/** OAuth 2.0 tokens and AWS signatures, as the server receives them and as the measurement shows them. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { OAuth2, Sigv4 } from '../../../crds/credentials.ts';
import type { MetricProvider } from '../../../crds/provider.ts';
import { verifyAwsSignature } from '../../../test/support/aws-signature.ts';
import { makeCertificate } from '../../../test/support/certificates.ts';
import { ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { type JsonReply, type ReceivedRequest, serveJson } from '../../../test/support/json-server.ts';
import type { AddressRules } from '../http/addresses.ts';
import { makeMeasurement } from '../measurement.ts';
import { SecretReader } from '../secrets.ts';

const SECRET = 'open sesame&=/+';
const key = (name: string) => ({ name: 'login', key: name });
const SAMPLE = { status: 'success', data: { resultType: 'scalar', result: [0, '1'] } };

function setUp(addresses?: AddressRules) {
  const fixture = new ProviderFixture(addresses);
  onTestFinished(() => fixture.close());
  const login = { id: 'AKIDHOOK', secret: SECRET, key: 'aws/key+1', session: 'session-token' };
  fixture.secrets.login = login;
  const { ports, signal, ...input } = fixture.context();
  const clock = { nowMs: 0 };
  const measure = (provider: MetricProvider, namespace = 'default', own = signal) => {
    const all = { ...ports, nowMs: () => clock.nowMs, secrets: new SecretReader(ports.client, Date.now) };
    return makeMeasurement({ name: 'm', provider }, { ...input, run: { ...input.run, namespace } }, all, own);
  };
  return { login, clock, measure };
}

describe('oauth2', () => {
  /** The API repeats the token that it gets, and refuses those in `revoked`. */
  async function serve(fields: Partial<OAuth2> = {}, grant?: () => JsonReply | Promise<JsonReply>) {
    const revoked = new Set<string | undefined>();
    const issuer = await serveJson(
      grant ??
        (() => [200, { access_token: `token-${issuer.requests.length}`, token_type: 'Bearer', expires_in: 600 }]),
    );
    const api = await serveJson(({ headers: { authorization } }) => [
      revoked.has(authorization) ? 401 : 200,
      { ...SAMPLE, authorization },
    ]);
    const oauth2 = { tokenUrl: `${issuer.origin}/token`, clientId: key('id'), clientSecret: key('secret'), ...fields };
    const web = { url: api.origin, jsonPath: '{.authorization}', oauth2 };
    const sent = () => api.requests.map(({ headers }) => headers.authorization?.replace('Bearer token-', ''));
    return { issuer, api, oauth2, web, revoked, sent };
  }

  it('gets one token for both providers, and masks it', async () => {
    const { measure } = setUp();
    const { issuer, api, oauth2, web, sent } = await serve({ scopes: ['a', 'b'], parameters: { audience: 'c' } });
    const results = await Promise.all([
      measure({ web }),
      measure({ prometheus: { address: api.origin, query: '1', oauth2 } }),
    ]);
    expect([...results, await measure({ web })].map(({ value }) => value)).toEqual(['Bearer ***', '1', 'Bearer ***']);
    expect(sent()).toEqual(['1', '1', '1']);
    expect(issuer.requests.map(({ body }) => Object.fromEntries(new URLSearchParams(body)))).toEqual([
      { grant_type: 'client_credentials', client_id: 'AKIDHOOK', client_secret: SECRET, scope: 'a b', audience: 'c' },
    ]);
  });

  it('sends the secret in a header with clientAuthentication: Basic', async () => {
    const { issuer, web } = await serve({ clientAuthentication: 'Basic' });
    await setUp().measure({ web });
    const authorization = `Basic ${btoa('AKIDHOOK:open+sesame%26%3D%2F%2B')}`;
    expect(issuer.requests).toMatchObject([{ body: 'grant_type=client_credentials', headers: { authorization } }]);
  });

  it('gets a new token for another namespace, a new secret, after half its lifetime and after a refusal', async () => {
    const { measure, login, clock } = setUp();
    const { web, revoked, sent } = await serve();
    await measure({ web });
    await measure({ web }, 'other-team');
    clock.nowMs = 299_000;
    await measure({ web });
    clock.nowMs = 300_000;
    await measure({ web });
    login.secret = 'rotated';
    revoked.add('Bearer token-4');
    expect((await measure({ web })).phase).toBe('Error');
    expect((await measure({ web })).phase).toBe('Successful');
    expect(sent()).toEqual(['1', '2', '1', '3', '4', '5']);
  });

  it('gives the token to a waiting run when the run that asked for it ends', async () => {
    const { measure } = setUp();
    const first = new AbortController();
    const { web, issuer } = await serve({}, () => {
      first.abort(new Error('ended'));
      return [200, { access_token: 'shared', token_type: 'bearer' }];
    });
    const results = await Promise.allSettled([measure({ web }, 'default', first.signal), measure({ web })]);
    expect(results).toMatchObject([{ reason: { message: 'ended' } }, { value: { phase: 'Successful' } }]);
    expect(issuer.requests).toHaveLength(1);
  });

  it.each<[JsonReply, string]>([
    [[401, { error: 'invalid_client', error_description: SECRET }], 'HTTP status 401, invalid_client'],
    [[400, { error: btoa(`id:${SECRET}`) }], 'no access token in the response: HTTP status 400'],
    [[200, { token_type: 'bearer' }], 'no access token in the response: HTTP status 200'],
    [[204, ''], 'HTTP status 204'],
    [[503, ''], 'HTTP status 503'],
  ])('reports the response %j, sends no query, and asks again', async (reply, reason) => {
    const { measure } = setUp();
    const { web, issuer, api, oauth2 } = await serve({}, () => reply);
    await measure({ web });
    const message = expect.stringContaining(`${reason} (provider.web.oauth2.tokenUrl: POST ${oauth2.tokenUrl})`);
    expect(await measure({ web })).toMatchObject({ phase: 'Error', message });
    expect([issuer.requests.length, api.requests.length]).toEqual([2, 0]);
  });

  it('applies the address rules to the token URL', async () => {
    const { web, issuer } = await serve();
    const { message } = await setUp({ deny: ['127.0.0.1/32'], allow: [] }).measure({ web });
    expect(message).toMatch(/hooks may not access .*provider\.web\.oauth2\.tokenUrl/);
    expect(issuer.requests).toEqual([]);
  });

  it("applies the provider's TLS settings to the token URL, also when another metric has a token", async () => {
    const { measure } = setUp();
    const authority = makeCertificate({ name: 'tests' });
    const certificate = makeCertificate({ name: 'issuer', issuer: authority });
    const issuer = await serveJson(() => [200, { access_token: 'token-1', token_type: 'bearer' }], certificate);
    const { web } = await serve({ tokenUrl: issuer.origin });
    expect((await measure({ web: { ...web, tls: { ca: authority.cert } } })).phase).toBe('Successful');
    expect((await measure({ web })).message).toMatch(/certificate is not trusted .*oauth2\.tokenUrl/);
  });
});

describe('sigv4', () => {
  const sigv4: Sigv4 = { region: 'eu-west-1', accessKeyId: key('id'), secretAccessKey: key('key') };
  const signerOf = (request: ReceivedRequest) => verifyAwsSignature(request, 'aws/key+1');

  it("is verified by a server that accepts the case get-vanilla of AWS's test suite", () => {
    const authorization =
      'AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, SignedHeaders=host;x-amz-date, ' +
      'Signature=5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31';
    const headers = { host: 'example.amazonaws.com', 'x-amz-date': '20150830T123600Z', authorization };
    const request = { method: 'GET', url: new URL('https://example.amazonaws.com/'), headers, body: '' };
    const secret = 'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY';
    expect(verifyAwsSignature(request, secret)).toBe('AKIDEXAMPLE us-east-1 service');
    expect(verifyAwsSignature({ ...request, body: 'x' }, secret)).toBeUndefined();
  });

  it("signs a web request's path, query, headers and body, and masks the credentials", async () => {
    const api = await serveJson(({ headers }) => [200, [headers.authorization, headers['x-amz-security-token']]]);
    const headers = Object.entries({ 'Content-Type': 'application/json', 'X-Amz-Target': 'Get', Other: 'é' });
    const { value } = await setUp().measure({
      web: {
        method: 'POST',
        url: `${api.origin}/a%20b?z=1&q=sum(x{a="*"})`,
        headers: headers.map(([key, value]) => ({ key, value })),
        body: '{"name": "é"}',
        sigv4: { ...sigv4, service: 'monitoring', sessionToken: key('session') },
      },
    });
    expect(api.requests.map(signerOf)).toEqual(['AKIDHOOK eu-west-1 monitoring']);
    expect(api.requests[0]?.headers['x-amz-security-token']).toBe('session-token');
    expect(value).toMatch(/Credential=\*\*\*\/.*Signature=\*\*\*","\*\*\*"\]$/);
  });

  it("signs a query's POST and the GET that follows a refusal, and ignores the controller's environment", async () => {
    vi.stubEnv('AWS_SESSION_TOKEN', 'of-the-controller');
    onTestFinished(() => void vi.unstubAllEnvs());
    const api = await serveJson(({ method }) => [method === 'POST' ? 405 : 200, SAMPLE]);
    await setUp().measure({ prometheus: { address: api.origin, query: 'a + b{c=~"d|e"}', sigv4 } });
    expect(api.requests.map(signerOf)).toEqual(['AKIDHOOK eu-west-1 aps', 'AKIDHOOK eu-west-1 aps']);
    expect(JSON.stringify(api.requests)).not.toContain('of-the-controller');
  });

  it.each([
    ['missing', 'provider.web.sigv4.sessionToken: Secret default/login has no key missing'],
    ['secret', 'provider.web.sigv4: a key or token has a space, a line break or a character that is not ASCII'],
  ])('sends nothing with the session token %s', async (name, message) => {
    const api = await serveJson(() => [200, 1]);
    const web = { url: api.origin, sigv4: { ...sigv4, sessionToken: key(name) } };
    expect(await setUp().measure({ web })).toMatchObject({ phase: 'Error', message });
    expect(api.requests).toEqual([]);
  });
});
