/**
 * Stand-ins for hosted metrics services. Each accepts only the form of request that the service documents, and computes
 * an error rate from the requests that the query selects. They understand no other queries than those of the recipes.
 */
import { z } from 'zod';
import { verifyAwsSignature } from './aws-signature.ts';
import type { JsonReply, ReceivedRequest } from './json-server.ts';

/** A request that a game has served. */
export interface GameRequest {
  namespace: string;
  pod: string;
  revision: string;
  code: number;
  atMs: number;
}

type StandIn = (request: ReceivedRequest, served: GameRequest[], nowMs: number) => JsonReply;

export const SECRETS = {
  datadog: { 'api-key': 'private-api', 'app-key': 'private-app' },
  'new-relic': { 'user-key': 'private-user' },
  aws: { 'access-key-id': 'AKIDSTANDIN', 'secret-access-key': 'private/aws+key' },
  azure: { 'client-id': 'app-1234', 'client-secret': 'private~azure' },
  'google-frontend': { username: 'holdfast', password: 'private-google' },
};

const MALFORMED: JsonReply = [400, { errors: ['malformed request'] }];
const FORM = 'application/x-www-form-urlencoded';

const isPost = ({ method, url, headers }: ReceivedRequest, path: string, type = 'application/json'): boolean =>
  method === 'POST' && url.pathname === path && headers['content-type']?.split(';')[0] === type;

const between = (served: GameRequest[], fromMs: number, toMs: number): GameRequest[] =>
  served.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);

/** Empty without requests. */
function errorRates(served: GameRequest[], namespace = '', pods = ''): number[] {
  const found = served.filter((each) => each.namespace === namespace && new RegExp(`^(?:${pods})$`).test(each.pod));
  return found.length === 0 ? [] : [found.filter(({ code }) => code >= 500).length / found.length];
}

const scalarQuery = (name: string) =>
  z.strictObject({
    name: z.literal(name),
    data_source: z.literal('metrics'),
    aggregator: z.literal('sum'),
    query: z.string(),
  });

const scalarRequest = z.strictObject({
  type: z.literal('scalar_request'),
  attributes: z.strictObject({
    from: z.int(),
    to: z.int(),
    formulas: z.tuple([z.strictObject({ formula: z.literal('1 - good / total') })]),
    queries: z.tuple([scalarQuery('good'), scalarQuery('total')]),
  }),
});

const datadog: StandIn = (request, served) => {
  const { headers, body } = request;
  if (headers['dd-api-key'] !== 'private-api' || headers['dd-application-key'] !== 'private-app') return [403, {}];
  const { data } = scalarRequest.safeParse(JSON.parse(body).data);
  if (!isPost(request, '/api/v2/query/scalar') || !data) return MALFORMED;
  const { from, to, queries } = data.attributes;
  const [good, total] = queries.map(({ query }) => {
    const filters = /^sum:game\.requests\{(.*)\}\.as_count\(\)$/.exec(query)?.[1]?.split(',') ?? ['none'];
    return between(served, from, to).filter(({ namespace, revision, code }) => {
      const tags = [`kube_namespace:${namespace}`, `revision:${revision}`, `code:${String(code)[0]}*`];
      return filters.every((filter) => tags.includes(filter.replace(/^!/, '')) !== filter.startsWith('!'));
    }).length;
  });
  const columns = [{ type: 'number', name: '1 - good / total', values: [good && total ? 1 - good / total : null] }];
  return [200, { data: { type: 'scalar_response', attributes: { columns } } }];
};

const GRAPHQL = 'query($id: Int!, $nrql: Nrql!) { actor { account(id: $id) { nrql(query: $nrql) { results } } } }';
const NRQL =
  /^SELECT percentage\(count\(\*\), WHERE error IS true\) AS (\w+) FROM Transaction WHERE namespaceName = '(.+)' AND podName RLIKE r'(.+)' FACET appName SINCE (\d+) UNTIL (\d+)$/;

const newRelic: StandIn = (request, served) => {
  if (request.headers['api-key'] !== 'private-user') return [401, {}];
  const { query, variables } = JSON.parse(request.body);
  const [, alias, namespace, pods, from, to] = NRQL.exec(variables.nrql) ?? [];
  if (!isPost(request, '/graphql') || query !== GRAPHQL || !Number.isInteger(variables.id) || !alias) return MALFORMED;
  const rates = errorRates(between(served, Number(from), Number(to)), namespace, pods);
  const results = rates.map((rate) => ({ facet: 'lobby', appName: 'lobby', [alias]: rate * 100 }));
  return [200, { data: { actor: { account: { nrql: { results } } } } }];
};

/** Reads the query's first selector. Other tests run the whole query on a real Prometheus. */
const prometheus =
  (prefix: string, isAuthorized: (request: ReceivedRequest) => boolean): StandIn =>
  (request, served, nowMs) => {
    if (!isAuthorized(request)) return [403, {}];
    const query = new URLSearchParams(request.body).get('query') ?? '';
    const [, namespace, pods, seconds] = /namespace="(.+?)",\s*pod=~"(.+?)".*?\[(\d+)s\]/.exec(query) ?? [];
    if (!isPost(request, `${prefix}/api/v1/query`, FORM) || !seconds) return MALFORMED;
    const rates = errorRates(between(served, nowMs - Number(seconds) * 1000, nowMs), namespace, pods);
    const result = rates.map((rate) => ({ metric: {}, value: [nowMs / 1000, String(rate)] }));
    return [200, { status: 'success', data: { resultType: 'vector', result } }];
  };

const azure: StandIn = (request, ...rest) => {
  if (!isPost(request, '/TENANT_ID/oauth2/token', FORM))
    return prometheus('', ({ headers }) => headers.authorization === 'Bearer private-token')(request, ...rest);
  const form = new URLSearchParams(request.body);
  const resource = 'https://prometheus.monitor.azure.com';
  const wanted = { grant_type: 'client_credentials', client_id: 'app-1234', client_secret: 'private~azure', resource };
  if (Object.entries(wanted).some(([name, value]) => form.get(name) !== value))
    return [401, { error: 'invalid_client' }];
  // This endpoint gives the lifetime as a string.
  return [200, { token_type: 'Bearer', expires_in: '86399', resource, access_token: 'private-token' }];
};

/** By the start of their headings in the manual. */
export const STAND_INS = {
  Datadog: datadog,
  'New Relic': newRelic,
  Amazon: prometheus(
    '/workspaces/WORKSPACE_ID',
    (request) => verifyAwsSignature(request, 'private/aws+key') === 'AKIDSTANDIN eu-west-1 aps',
  ),
  Azure: azure,
  Google: prometheus('', ({ headers }) => headers.authorization === `Basic ${btoa('holdfast:private-google')}`),
};
