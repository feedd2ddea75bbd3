/** One reconcile of a PlayerGuard: its pods' labels, the waits that are over, and its status. */

import { hasDeletedOwner, readDeployment, readNativeOwner } from '../../activities/guards/read.ts';
import type { RecorderPorts } from '../../activities/ports.ts';
import { isRemovalRun } from '../../core/admission/removal-run.ts';
import { isRestartRequested } from '../../core/admission/requests.ts';
import { LINGER_MS } from '../../core/deletion/finalizer.ts';
import {
  findWaitCause,
  type GuardedPod,
  type GuardState,
  planDisowned,
  planPodPatch,
  planUnguard,
  WAKE_INTERVAL_MS,
} from '../../core/guards/pods.ts';
import { findGuard, guardNameOf, listGuards, nativeOwnerOf } from '../../core/guards/select.ts';
import { deploymentNameOf, hasWorldLock } from '../../core/guards/shared-volume.ts';
import { buildGuardStatus, GUARD_ACTION, type GuardSurroundings, listGuardEvents } from '../../core/guards/status.ts';
import { findTaintEvictionMs } from '../../core/pods/node-taints.ts';
import { isActive, isTerminating } from '../../core/pods/predicates.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { matchesLabelSelector } from '../../core/util/label-selector.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import type { ReplicaSet } from '../../crds/deployment.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import {
  deployments,
  hookRuns,
  playerGuards,
  pods,
  replicaSets,
  statefulSets,
} from '../../kubernetes/resource-types.ts';
import type { ServerRecords } from '../players/server-records.ts';
import { type GuardStores, listRemovalRuns } from '../players/servers.ts';
import type { Key, Requeue } from '../reconcile-loop.ts';
import { settleEach } from '../settle.ts';
import { syncWorlds } from './worlds.ts';

/** StatefulSets are not watched, so this is how soon a rollback ends a wait. */
const WAITING_INTERVAL_MS = 3_000;
/** Each such reconcile lists the namespace's Deployments and StatefulSets. */
const IDLE_INTERVAL_MS = 300_000;

export interface GuardPorts extends Pick<RecorderPorts, 'client' | 'stores' | 'recorder' | 'nowMs'> {
  guardStores: GuardStores;
  players: Pick<ServerRecords, 'playersOf'>;
  /** The pods that match the guard's selector. Undefined until they have been listed. */
  listSelected(guard: PlayerGuard): readonly Pod[] | undefined;
  /** A ReplicaSet has the labels of its pods, so the selector matches it too. */
  listReplicaSets(guard: PlayerGuard): readonly ReplicaSet[];
  /** Since when this leader has watched the guard's current selector. */
  selectsSinceMs(guard: PlayerGuard): number;
  checkPaths(guard: PlayerGuard): Pick<GuardState & GuardSurroundings, 'isEnforced' | 'closedPath'>;
}

/** The guard need not exist any more. */
export async function syncGuard(ports: GuardPorts, key: Key, signal: AbortSignal): Promise<Requeue> {
  // A pod that cannot be unguarded must not keep a new one unprotected.
  try {
    return await protectPods(ports, key, signal);
  } finally {
    await unguardPods(ports, key, signal);
  }
}

/** Undefined if the guard is gone, or until its pods have been listed. */
const listActive = (ports: GuardPorts, guard: PlayerGuard | undefined): Pod[] | undefined =>
  guard && ports.listSelected(guard)?.filter(isActive);

const lingersMs = (ports: GuardPorts, guard: PlayerGuard): number =>
  ports.selectsSinceMs(guard) + LINGER_MS - ports.nowMs();

async function unguardPods(ports: GuardPorts, key: Key, signal: AbortSignal): Promise<void> {
  const { guardStores } = ports;
  const guards = guardStores.guards.in(key.namespace).list();
  const guard = guardStores.guards.get(key);
  const labeled = guardStores.pods.in(key.namespace).list();
  const selected = listActive(ports, guard);
  const left = labeled.filter((pod) => guardNameOf(pod) === key.name && listGuards(guards, pod).length === 0);
  await settleEach(left, async (pod) => {
    const mayBeRenamed = guard !== undefined && nativeOwnerOf(pod) !== undefined;
    if (mayBeRenamed && (lingersMs(ports, guard) > 0 || (await hasDeletedOwner(ports.client, pod, signal)))) return;
    await withdraw(ports, listRemovalRuns(ports.stores, pod).filter(guardNameOf), signal);
    const { uid, resourceVersion } = pod.metadata;
    const node = ports.stores.nodes.get({ name: pod.spec.nodeName ?? '' });
    // A stop that was waiting goes ahead, and nobody else would repeat these.
    if (
      nativeOwnerOf(pod) &&
      isActive(pod) &&
      (isRestartRequested(pod) || findTaintEvictionMs(pod, node) <= ports.nowMs())
    )
      return void (await ports.client.delete(pods, pod.metadata, { uid, resourceVersion, signal }));
    await patchPod(ports, pod, nativeOwnerOf(pod) ? planUnguard(pod) : planDisowned(pod, guard !== undefined), signal);
    if (!hasWorldLock(pod) || !nativeOwnerOf(pod)) return;
    // Nothing else would end the backoff of a replacement that the policy has refused.
    const { items } = await ports.client.list(replicaSets, { namespace: key.namespace, signal });
    await syncWorlds(
      ports,
      [],
      items.filter((set) => controllerOf(set)?.name === deploymentNameOf(pod)),
      signal,
    );
  });
  if (guard === undefined || selected !== undefined)
    await withdraw(ports, listLeftOverRuns(ports, key, [...labeled, ...(selected ?? [])]), signal);
}

async function protectPods(ports: GuardPorts, key: Key, signal: AbortSignal): Promise<Requeue> {
  const { guardStores, nowMs } = ports;
  const guards = guardStores.guards.in(key.namespace).list();
  const guard = guardStores.guards.get(key);
  const selected = listActive(ports, guard);
  if (guard === undefined || selected === undefined) return undefined;
  const labeled = guardStores.pods.in(key.namespace).list();
  const unselected = labeled.filter(
    (pod) =>
      isActive(pod) &&
      listGuards(guards, pod).length === 0 &&
      !selected.some(({ metadata }) => metadata.uid === pod.metadata.uid),
  );
  const own = [...selected, ...unselected].filter((pod) => findGuard(guards, pod) === guard);
  const { isEnforced } = ports.checkPaths(guard);
  // Those that terminate or have an older guard hold back their replacements too.
  const locked = ports.listSelected(guard)?.filter(hasWorldLock) ?? [];
  const all = await readServers(ports, [...new Set([...own, ...locked])], signal);
  const state = { guard, servers: all.filter(({ pod }) => own.includes(pod)), nowMs: nowMs(), isEnforced };
  const syncPod = async (server: GuardedPod): Promise<void> => {
    if (findWaitCause(server, state.nowMs) === undefined) await withdraw(ports, server.runs, signal);
    await patchPod(ports, server.pod, planPodPatch(state, server), signal);
  };
  // The status comes last, because it says that the pods are protected. A refused patch must not keep it from being written.
  await settleEach(state.servers, syncPod).finally(() => writeStatus(ports, state, selected, signal));
  // The selector may use a label that only pods have.
  const owners = all.flatMap(({ owner, deployment }) => (deployment && owner) ?? []);
  const sets = [
    ...new Map([...ports.listReplicaSets(guard), ...owners].map((set) => [set.metadata.uid, set])).values(),
  ];
  if (isEnforced || locked.length > 0) await syncWorlds(ports, all, sets, signal);
  if (own.some((pod) => unselected.includes(pod)))
    return { afterMs: lingersMs(ports, guard) > 0 ? lingersMs(ports, guard) : WAITING_INTERVAL_MS };
  if (selected.length === 0 && sets.every(({ spec }) => spec.replicas === 0)) return { afterMs: IDLE_INTERVAL_MS };
  const isWaiting = state.servers.some((server) => server.runs.length > 0);
  return { afterMs: isWaiting ? WAITING_INTERVAL_MS : WAKE_INTERVAL_MS };
}

/** A review can create a run just as its pod loses its guard, and the cache may lack a run at that moment. */
function listLeftOverRuns({ stores }: GuardPorts, { namespace, name }: Key, guarded: readonly Pod[]): HookRun[] {
  const uids = new Set(guarded.map(({ metadata }) => metadata.uid));
  const runs = stores.hookRuns.in(namespace).list();
  return runs.filter((run) => guardNameOf(run) === name && isRemovalRun(run) && !uids.has(controllerOf(run)?.uid));
}

async function withdraw({ client }: GuardPorts, runs: readonly HookRun[], signal: AbortSignal): Promise<void> {
  for (const { metadata } of runs)
    await client.delete(hookRuns, metadata, { uid: metadata.uid, signal }).catch((error: unknown) => {
      // The garbage collector or a review was first.
      if (!isApiError(error, 'notFound')) throw error;
    });
}

async function patchPod(
  { client }: GuardPorts,
  pod: Pod,
  body: object | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (body !== undefined)
    await client.patch(pods, pod.metadata, { kind: 'merge', body: body as PatchBody }, { signal });
}

async function readServers(
  { client, stores, players }: GuardPorts,
  own: Pod[],
  signal: AbortSignal,
): Promise<GuardedPod[]> {
  const groups = [...Map.groupBy(own, (pod) => nativeOwnerOf(pod)?.uid).values()].map(async (group) => {
    const servers = group.map((pod) => ({
      pod,
      runs: listRemovalRuns(stores, pod),
      players: players.playersOf(pod),
    }));
    const owner = await readNativeOwner(client, group[0]!, signal);
    const deployment = owner && (await readDeployment(client, owner, signal));
    const nodeOf = ({ spec }: Pod) => stores.nodes.get({ name: spec.nodeName ?? '' });
    return servers.map((server) => ({ ...server, owner, deployment, node: nodeOf(server.pod) }));
  });
  return (await Promise.all(groups)).flat().sort((a, b) => a.pod.metadata.name.localeCompare(b.pod.metadata.name));
}

async function writeStatus(ports: GuardPorts, state: GuardState, selected: Pod[], signal: AbortSignal): Promise<void> {
  const { client, stores, guardStores, recorder } = ports;
  const { guard } = state;
  const { namespace } = guard.metadata;
  const [conflict] = selected.flatMap((pod) => {
    const guards = listGuards(guardStores.guards.in(namespace).list(), pod).flatMap((each) =>
      isTerminating(each) ? [] : each.metadata.name,
    );
    return guards.length > 1 ? [{ pod: pod.metadata.name, guards }] : [];
  });
  const hook = guard.spec.preDeleteHook;
  const status = buildGuardStatus(state, {
    ...ports.checkPaths(guard),
    conflict,
    selectsTemplate: state.servers.length === 0 && (await selectsTemplate(ports, guard, signal)),
    hasHookTemplate: !hook || stores.hookTemplates.get({ namespace, name: hook.templateName }) !== undefined,
  });
  if (canonicalJson(status) === canonicalJson(guard.status)) return;
  await client.replaceStatus(playerGuards, { ...guard, status }, { signal });
  for (const event of listGuardEvents(guard.status, status)) recordEvent(recorder, guard, GUARD_ACTION, event);
}

/** Tells a server that is scaled to zero, or between two pods, from a wrong selector. */
async function selectsTemplate(
  { client }: GuardPorts,
  { metadata, spec }: PlayerGuard,
  signal: AbortSignal,
): Promise<boolean> {
  const options = { namespace: metadata.namespace, signal };
  const lists = await Promise.all([client.list(deployments, options), client.list(statefulSets, options)]);
  return lists.some(({ items }) =>
    items.some(({ spec: { template } }) => matchesLabelSelector(spec.selector, template.metadata?.labels)),
  );
}
