/** Serves the aggregated API. The API server has authorized each request before it arrives. */
import { Code, ConnectError } from '@connectrpc/connect';
import { type AggregatedApi, ALLOCATION_API, GAME_SERVER_API } from '../../../core/installation/allocator.ts';
import { type Fields, fieldsOf, isFields } from '../../../core/util/plain-json.ts';
import { type Handler, readBody, send } from '../../agones-protocol/http.ts';
import { decode } from '../../agones-protocol/json.ts';
import { FieldProblem, invalid } from '../../agones-protocol/refusals.ts';
import { accessOf } from '../access.ts';
import { idempotencyKeyOf } from '../routes.ts';
import type { AllocatorService, Call } from '../service.ts';
import { type Exchange, type GameServerPorts, routeGameServers } from './game-servers/routes.ts';
import { findEnvelopeFault, readSpec, TYPE_META, toObjectPath, toStatus } from './object.ts';
import { type Answer, fail, toFailure } from './status.ts';

type Service = Pick<AllocatorService, 'allocate' | 'validate'>;

const { group, kind, plural } = ALLOCATION_API;
const BASE = `/apis/${TYPE_META.apiVersion}`;
const COLLECTION = new RegExp(`^${BASE}/namespaces/([a-z0-9-]+)/${plural}$`);

function describeApi(
  { group, version, kind, plural }: AggregatedApi,
  shortName: string,
  verbs: string[],
): [string, object] {
  const groupVersion = `${group}/${version}`;
  const resource = {
    name: plural,
    singularName: kind.toLowerCase(),
    namespaced: true,
    kind,
    shortNames: [shortName],
    verbs,
  };
  return [`/apis/${groupVersion}`, { apiVersion: 'v1', kind: 'APIResourceList', groupVersion, resources: [resource] }];
}

/** The schemas are empty, so kubectl leaves validation to this server. */
const DOCUMENTS = new Map<string, object>([
  describeApi(ALLOCATION_API, 'gsa', ['create']),
  // Deleting works too. With that verb here, the garbage collector would confuse each GameServer with its pod.
  describeApi(GAME_SERVER_API, 'gs', ['get', 'list', 'watch']),
  ['/openapi/v2', { swagger: '2.0', info: { title: group, version: ALLOCATION_API.version }, paths: {} }],
  ['/openapi/v3', { paths: {} }],
]);

/** As in Agones, these are results and no errors. */
const STATES: Partial<Record<Code, string>> = { [Code.ResourceExhausted]: 'UnAllocated', [Code.Aborted]: 'Contention' };

function refuseField({ metadata }: Fields, field: string, message: string): Answer {
  const { name } = fieldsOf(metadata);
  const causes = [{ reason: 'FieldValueInvalid', field, message }];
  const details = { group, kind, name: typeof name === 'string' ? name : undefined, causes };
  return fail(422, 'Invalid', `${kind} is invalid: ${field}: ${message}`, details);
}

export function createApiHandler(service: Service, servers: GameServerPorts): Handler {
  return (request, response) => {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    const [path = '', ...query] = (request.url ?? '').split('?');
    void route(service, servers, {
      request,
      response,
      path,
      query: new URLSearchParams(query.join('?')),
      signal: gone.signal,
    })
      .catch(toFailure)
      .then((answer) => answer && send(response, answer[0], JSON.stringify(answer[1])));
  };
}

async function route(service: Service, servers: GameServerPorts, exchange: Exchange): Promise<Answer | undefined> {
  const { request, path, query, signal } = exchange;
  const access = accessOf(request);
  if (access !== 'all') return fail(401, 'Unauthorized', "Only the API server's front proxy may call this port");
  const document = request.method === 'GET' ? DOCUMENTS.get(path) : undefined;
  if (document !== undefined) return [200, document];
  if (path.startsWith(`/apis/${GAME_SERVER_API.group}/`)) return await routeGameServers(servers, exchange);
  if (!path.startsWith(`${BASE}/`)) return fail(404, 'NotFound', 'There is no such path');
  const namespace = request.method === 'POST' ? COLLECTION.exec(path)?.[1] : undefined;
  if (namespace === undefined)
    return fail(405, 'MethodNotAllowed', `A ${kind} is not stored, and can only be created: use kubectl create`);
  const call = { access, idempotencyKey: idempotencyKeyOf(request), signal };
  const isDryRun = query.has('dryRun');
  return await create(service, await readBody(request), { namespace, call, isDryRun });
}

/** Go sends the largest int64 for "no limit", which a JavaScript number would round up beyond that. */
const limitNumber = (_: string, value: unknown): unknown =>
  typeof value === 'number' ? Math.min(value, Number.MAX_SAFE_INTEGER) : value;

async function create(
  service: Service,
  body: string,
  { namespace, call, isDryRun }: { namespace: string; call: Call; isDryRun: boolean },
): Promise<Answer> {
  const object: unknown = decode(() => JSON.parse(body, limitNumber));
  if (!isFields(object)) throw invalid('The body', 'must be a JSON object');
  const fault = findEnvelopeFault(object, namespace);
  if (fault !== undefined) return refuseField(object, ...fault);
  const metadata = {
    ...fieldsOf(object.metadata),
    namespace,
    creationTimestamp: `${new Date().toISOString().slice(0, 19)}Z`,
  };
  const created = (status?: Fields, name?: string): Answer => [
    201,
    { ...TYPE_META, metadata: name ? { ...metadata, name } : metadata, spec: object.spec ?? {}, status },
  ];
  try {
    const request = readSpec(fieldsOf(object.spec), namespace);
    if (isDryRun) {
      service.validate(request, call);
      return created();
    }
    const response = await service.allocate(request, call);
    return created(toStatus(response), response.gameServerName);
  } catch (error) {
    const { code, cause } = ConnectError.from(error);
    if (cause instanceof FieldProblem) return refuseField(object, toObjectPath(cause.field), cause.problem);
    if (STATES[code] === undefined) throw error;
    return created({ state: STATES[code], gameServerName: '', source: 'local' });
  }
}
