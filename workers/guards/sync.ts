/** One reconcile of a PlayerGuard: its pods' labels, the waits that are over, and its status. */

import { isStatefulSet, type NativeOwner } from '../../core/guards/owner.ts';
import {
  findWaiter,
  type GuardedPod,
  type GuardState,
  planPodPatch,
  WAKE_INTERVAL_MS,
} from '../../core/guards/pods.ts';
import { DEPENDENCY, findGuard, listDependents, listGuards, selects } from '../../core/guards/select.ts';
import { buildGuardStatus, GUARD_ACTION, listGuardEvents } from '../../core/guards/status.ts';
import { isActive, isTerminating } from '../../core/pods/predicates.ts';
import { hasWorldLock } from '../../core/pods/world-lock.ts';
import { earlyBackupOf } from '../../core/restic/on-stop.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { START_CONDITION } from '../../core/workload/status/leader-conditions.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { playerGuards } from '../../kubernetes/resource-types.ts';
import { listLabeled } from '../players/servers.ts';
import type { Key, Requeue } from '../reconcile-loop.ts';
import { settleEach } from '../settle.ts';
import { findStartWait, readBackupFailure, readDrainedWorlds } from '../workload/world-conditions.ts';
import { syncDependencies } from './dependencies.ts';
import { type GuardPorts, lingersMs, patchPod, withdraw } from './ports.ts';
import { listPodNames, listReplicas, listSelected, readOwners, readPull, readSaves, readWhole } from './read.ts';
import { unguardPods } from './unguard.ts';
import type { NamespaceStores } from './watches.ts';
import { syncWorlds } from './worlds.ts';

/** How soon an uncordon ends a wait. */
const WAITING_INTERVAL_MS = 3_000;

/** The guard need not exist any more. The name `DEPENDENCY` stands for the pods that the namespace's guards depend on. */
export async function syncGuard(ports: GuardPorts, key: Key, signal: AbortSignal): Promise<Requeue> {
  // A pod that cannot be unguarded must not keep a new one unprotected.
  try {
    return await (key.name === DEPENDENCY ? syncDependencies : protectPods)(ports, key, signal);
  } finally {
    await unguardPods(ports, key, signal);
  }
}

async function protectPods(ports: GuardPorts, key: Key, signal: AbortSignal): Promise<Requeue> {
  const { guardStores, watched } = ports;
  const guards = guardStores.guards.in(key.namespace).list();
  const guard = guardStores.guards.get(key);
  if (guard === undefined || watched === undefined) return undefined;
  const { selector, dependencies = [] } = guard.spec;
  ports.onPodNames(guard, listPodNames(watched, guard));
  const selected = await readWhole(ports, listSelected(watched, selector), signal);
  const unselected = listLabeled(guardStores, key).filter(
    (pod) => !selected.includes(pod) && listGuards(guards, pod).length === 0,
  );
  const own = [...selected, ...unselected].filter((pod) => isActive(pod) && findGuard(guards, pod) === guard);
  // Those that terminate or have an older guard hold back their replacements too.
  const locked = selected.filter(hasWorldLock);
  const named = dependencies.flatMap((each) => listSelected(watched, each.selector)).filter(isActive);
  const needed = await readWhole(
    ports,
    named.filter((pod) => listDependents([guard], pod).length > 0),
    signal,
  );
  const { isEnforced } = ports.checkPaths(guard);
  const read = async (source?: NamespaceStores): Promise<GuardState & { all: GuardedPod[] }> => {
    const all = await readOwners(ports, source, [...new Set([...own, ...locked])], signal);
    const servers = await Promise.all(
      all.filter(({ pod }) => own.includes(pod)).map((each) => readPull(ports, guard, each, signal)),
    );
    const dependencies = await readOwners(ports, source, needed, signal);
    return { guard, all, servers, dependencies, nowMs: ports.nowMs(), isEnforced };
  };
  const cached = await read(watched);
  // The caches may lack the wish for which a run was created.
  const state = cached.servers.some((server) => listEnded(cached, server).length > 0) ? await read() : cached;
  const syncPod = async (server: GuardedPod): Promise<void> => {
    await withdraw(ports, listEnded(state, server), signal);
    await patchPod(ports, server.pod, planPodPatch(state, server), signal);
  };
  const sets = listSets(watched, state);
  // The status comes last, because it says that the pods are protected. A refused patch must not keep it from being written.
  await settleEach(state.servers, syncPod).finally(() =>
    writeStatus({ ...ports, watched }, state, selected.filter(isActive), sets, signal),
  );
  if (isEnforced || locked.length > 0) await syncWorlds(ports, state.all, sets, signal);
  if (own.some((pod) => unselected.includes(pod)))
    return { afterMs: lingersMs(ports, guard) > 0 ? lingersMs(ports, guard) : WAITING_INTERVAL_MS };
  const isWaiting =
    (guard.status?.stopping ?? findCondition(guard.status?.conditions, START_CONDITION)) !== undefined ||
    state.servers.some(({ pod, runs, hold }) => runs.length > 0 || hold || earlyBackupOf(pod) !== undefined);
  return { afterMs: isWaiting ? WAITING_INTERVAL_MS : WAKE_INTERVAL_MS };
}

/** A ReplicaSet has the labels of its pods, but the selector may use one that only pods have. */
function listSets(watched: NamespaceStores, { guard, all }: GuardState & { all: GuardedPod[] }): NativeOwner[] {
  const matching = [
    ...watched.replicaSets.list().filter((set) => selects(guard, set.metadata.labels)),
    ...watched.statefulSets.list().filter((set) => selects(guard, set.spec.template.metadata?.labels)),
  ];
  const owners = all.flatMap(({ owner, deployment }) => (owner && (deployment || isStatefulSet(owner)) ? owner : []));
  return [...new Map([...matching, ...owners].map((set) => [set.metadata.uid, set])).values()];
}

const listEnded = (state: GuardState, server: GuardedPod): HookRun[] =>
  server.runs.filter((run) => findWaiter(state, server, run) === undefined);

async function writeStatus(
  ports: GuardPorts & { watched: NamespaceStores },
  state: GuardState,
  selected: Pod[],
  sets: NativeOwner[],
  signal: AbortSignal,
): Promise<void> {
  const { client, stores, guardStores, recorder, watched } = ports;
  const { guard } = state;
  const { namespace } = guard.metadata;
  const [conflict] = selected.flatMap((pod) => {
    const guards = listGuards(guardStores.guards.in(namespace).list(), pod).flatMap((each) =>
      isTerminating(each) ? [] : each.metadata.name,
    );
    return guards.length > 1 ? [{ pod: pod.metadata.name, guards }] : [];
  });
  const hook = guard.spec.preDeleteHook;
  const missing = (guard.spec.dependencies ?? []).findIndex(
    ({ selector }) => listSelected(watched, selector).length === 0 && listReplicas(watched, selector).length === 0,
  );
  const podsOf = (set: NativeOwner): Pod[] => selected.filter((pod) => isControlledBy(pod, set.metadata));
  const status = buildGuardStatus(state, {
    startWait: sets.flatMap((set) => findStartWait(ports, set, podsOf(set)) ?? [])[0],
    drainedWorlds: await readDrainedWorlds(ports, sets, selected, signal),
    backupFailure: readBackupFailure(ports, guard, sets, selected),
    ...ports.checkPaths(guard),
    ...readSaves(ports, watched, guard),
    conflict,
    replicas: state.servers.length === 0 ? listReplicas(watched, guard.spec.selector) : [],
    hasHookTemplate: !hook || stores.hookTemplates.get({ namespace, name: hook.templateName }) !== undefined,
    missingDependency: missing < 0 ? undefined : missing,
  });
  if (canonicalJson(status) === canonicalJson(guard.status)) return;
  await client.replaceStatus(playerGuards, { ...guard, status }, { signal });
  for (const event of listGuardEvents(guard.status, status)) recordEvent(recorder, guard, GUARD_ACTION, event);
}
