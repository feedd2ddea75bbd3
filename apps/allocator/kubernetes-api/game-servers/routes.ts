/** Serves `gameservers.agones.dev`. The API server has checked the caller's RBAC, and the allocator uses its own for the pods. */

import { buildDeletionPatch } from '../../../../core/admission/requests.ts';
import { isClaimed } from '../../../../core/claims/claim.ts';
import { GAME_SERVER_API } from '../../../../core/installation/allocator.ts';
import type { StopRequester } from '../../../../core/pods/stop-request.ts';
import { controllerOf } from '../../../../core/util/ownership.ts';
import { fieldsOf, itemsOf } from '../../../../core/util/plain-json.ts';
import { GAME_DEPLOYMENT } from '../../../../crds/api.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { isApiError } from '../../../../kubernetes/errors.ts';
import { findObject } from '../../../../kubernetes/find-object.ts';
import type { PatchBody } from '../../../../kubernetes/patches.ts';
import { pods } from '../../../../kubernetes/resource-types.ts';
import { reviewAccess } from '../../../../kubernetes/token-review.ts';
import { type Request, type Response, readBody } from '../../../agones-protocol/http.ts';
import { decode } from '../../../agones-protocol/json.ts';
import type { AllocatorConfig } from '../../config.ts';
import { type Answer, fail, StatusError } from '../status.ts';
import { chooseFormat, type Format } from './formats.ts';
import { listExisting, listServers, SERVER_LABELS } from './list.ts';
import { TYPE_META, toGameServer } from './object.ts';
import { readFilter } from './selectors.ts';
import type { SharedPodWatch } from './shared-pod-watch.ts';
import { findVersionIn } from './versions.ts';
import { isOn, ServerWatch } from './watch.ts';

export interface GameServerPorts extends Pick<AllocatorConfig, 'namespaces' | 'listName'> {
  client: KubernetesClient;
  /** By namespace. */
  podWatches: ReadonlyMap<string, SharedPodWatch>;
  /** Ends the watches, so that their clients move to another replica. */
  stopping: AbortSignal;
}

export interface Exchange {
  request: Request;
  response: Response;
  path: string;
  query: URLSearchParams;
  signal: AbortSignal;
}

interface Ref {
  namespace: string;
  name: string;
}

const { group, kind, plural } = GAME_SERVER_API;
const PATH = new RegExp(`^/apis/${TYPE_META.apiVersion}(?:/namespaces/([a-z0-9-]+))?/${plural}(?:/([^/]+))?$`);
const NOT_SERVED = 'only the namespaces in allocator.namespaces have GameServers';

/** Returns undefined for a watch, which has written its own response. */
export async function routeGameServers(ports: GameServerPorts, exchange: Exchange): Promise<Answer | undefined> {
  const { request, path, query } = exchange;
  const [isKnown, namespace, name] = PATH.exec(path) ?? [];
  if (!isKnown) return fail(404, 'NotFound', `Holdfast serves only ${plural} of the group ${group}`);
  const ref = namespace !== undefined && name !== undefined && { namespace, name };
  const format = chooseFormat(request.headers.accept, query);
  if (request.method === 'GET' && name === undefined) return await readCollection(ports, namespace, format, exchange);
  if (request.method === 'GET' && ref)
    return [200, format.one(toGameServer(await readPod(ports, ref), ports.listName))];
  if (request.method === 'DELETE' && ref) return await deleteServer(ports, ref, exchange);
  const message =
    `A ${kind} only shows a fleet's pod. It can be read, and deleted by name, but not created or edited. ` +
    'Change the GameDeployment instead, or create a GameServerAllocation';
  return fail(405, 'MethodNotAllowed', message);
}

/** A namespace that is not served is empty, because tools such as Argo CD list every kind, and stop at an error. */
async function readCollection(
  { client, listName, namespaces: served, stopping, podWatches }: GameServerPorts,
  namespace: string | undefined,
  format: Format,
  { response, query, signal }: Exchange,
): Promise<Answer | undefined> {
  const filter = readFilter(query);
  const wanted = served.filter((each) => each === (namespace ?? each)).sort();
  if (wanted.length === 0) response.setHeader('warning', `299 - "${NOT_SERVED}"`);
  const namespaces = await listExisting(client, wanted, signal);
  const read = { client, listName, namespaces, filter, format, query, signal };
  if (!isOn(query, 'watch')) return [200, await listServers(read)];
  const watch = new ServerWatch({ ...read, signal: AbortSignal.any([signal, stopping]) }, podWatches, response);
  response.setHeader('content-type', 'application/json');
  // A client waits for the headers, and the first event may be far off.
  response.write('');
  await watch.run(wanted.filter((name) => !namespaces.includes(name)));
  return undefined;
}

function notFound({ name }: Ref, why = ''): StatusError {
  return new StatusError(404, 'NotFound', `${plural}.${group} "${name}" not found${why}`, {
    name,
    group,
    kind: plural,
  });
}

async function readPod({ client, namespaces }: GameServerPorts, ref: Ref): Promise<Pod> {
  if (!namespaces.includes(ref.namespace)) throw notFound(ref, `: ${NOT_SERVED}`);
  const pod = await findObject(client, pods, ref);
  if (pod === undefined || !SERVER_LABELS.every((key) => pod.metadata.labels?.[key] !== undefined)) throw notFound(ref);
  return pod;
}

/** Only stores the request. The controller deletes the pod once its hook and its players allow that. */
async function deleteServer(ports: GameServerPorts, ref: Ref, { request, query }: Exchange): Promise<Answer> {
  const body = await readBody(request);
  const options = fieldsOf(decode(() => JSON.parse(body || '{}')));
  const { uid, resourceVersion } = fieldsOf(options.preconditions);
  const dryRun = query.has('dryRun') || itemsOf(options.dryRun).length > 0;
  const pod = await readPod(ports, ref);
  if ((uid ?? pod.metadata.uid) !== pod.metadata.uid)
    return fail(409, 'Conflict', `preconditions.uid: ${kind} ${ref.name} has another UID`);
  if (controllerOf(pod)?.kind !== GAME_DEPLOYMENT.kind)
    return fail(403, 'Forbidden', `Pod ${ref.name} no longer belongs to a fleet: use kubectl delete pod`);
  const version = resourceVersion ? findVersionIn(String(resourceVersion), ref.namespace) : undefined;
  const patch = {
    kind: 'merge',
    body: buildDeletionPatch(pod, version, await findOperator(ports, pod, request)) as PatchBody,
  } as const;
  const retired = await ports.client.patch(pods, ref, patch, { dryRun }).catch((error: unknown) => {
    throw isApiError(error, 'notFound') ? notFound(ref) : error;
  });
  return [200, toGameServer(retired, ports.listName)];
}

/**
 * Who cuts a match short, for the audit. A matchmaker ends all its matches this way, and differs from a person in that it may
 * not delete pods. Only the API server reaches this port, so the headers are its own.
 */
async function findOperator(
  { client }: GameServerPorts,
  pod: Pod,
  request: Request,
): Promise<StopRequester | undefined> {
  const valuesOf = (header: string): string[] =>
    request.rawHeaders.filter((_, index, all) => index % 2 === 1 && all[index - 1]?.toLowerCase() === header);
  const [user] = valuesOf('x-remote-user');
  if (user === undefined || !isClaimed(pod)) return undefined;
  const { namespace = '', name } = pod.metadata;
  const sender = { user, groups: valuesOf('x-remote-group') };
  const isOperator = await reviewAccess(client, sender, { verb: 'delete', resource: 'pods', namespace, name });
  return isOperator ? { cause: 'GameServerDeletion', user } : undefined;
}
