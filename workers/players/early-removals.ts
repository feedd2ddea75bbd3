/** Gives a workload a Warning for each pod that is removed in spite of its claim, its hook or its players. */

import type { RecorderPorts } from '../../activities/ports.ts';
import { describeCappedEviction, describeEarlyRemoval } from '../../core/admission/early-removal.ts';
import { toEviction } from '../../core/admission/protection.ts';
import type { Cause } from '../../core/cause.ts';
import { describeCutOff } from '../../core/game-stop/last-check.ts';
import { asWorkload, isGuarded, listDependents } from '../../core/guards/select.ts';
import { findDrainDeadline } from '../../core/pods/drain-cap.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { hasRunningContainer, isTerminating } from '../../core/pods/predicates.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import { isStopRun, listStopRuns } from '../hooks/stop-runs.ts';
import { findWorkload, listServers, type ServerPorts } from './servers.ts';

type Ports = Pick<RecorderPorts, 'stores' | 'recorder' | 'nowMs'> & ServerPorts & { maxDrainMs?: number };

/** The hook's result can reach its cache after the pod's removal. */
const CACHE_LAG_MS = 1_000;
/** A HookRun is deleted right after its pod, and the caches can see the two deletions in either order. */
const KEEP_DELETED_RUN_MS = 3 * CACHE_LAG_MS;

/** Returns the function that ends the leader's term. */
export function reportEarlyRemovals(ports: Ports, playersOf: (pod: Pod) => number | undefined): () => void {
  const deletedRuns = new Set<HookRun>();
  const unwatchRuns = ports.stores.hookRuns.onChange(({ kind, object }) => {
    if (kind !== 'deleted') return;
    deletedRuns.add(object);
    setTimeout(() => deletedRuns.delete(object), KEEP_DELETED_RUN_MS).unref();
  });
  const onPodChange = (change: StoreChange<Pod>): void => {
    if (change.kind === 'added' || (change.kind === 'modified' && !isTerminating(change.object))) return;
    const pod = change.kind === 'modified' ? change.previous : change.object;
    if (isGuarded(pod) && !isTerminating(pod)) reportDependency(ports, pod, playersOf);
    // A deleted workload goes right after its last pod.
    const workload = findWorkload(ports, pod);
    if (workload === undefined) return;
    const find = (count?: number): Cause[] =>
      findWarnings(ports, deletedRuns, pod, findWorkload(ports, pod) ?? workload, count);
    const report = (warning: Cause): void => {
      if (find().some(({ reason }) => reason === warning.reason))
        recordWarning(ports.recorder, workload, 'Delete', warning);
    };
    for (const warning of find(playersOf(pod))) setTimeout(report, CACHE_LAG_MS, warning).unref();
  };
  const unwatchPods = ports.stores.pods.onChange(onPodChange);
  // A pod also leaves this store when it loses its label.
  const unwatchGuarded = ports.guardStores?.pods.onChange((change) => change.kind !== 'deleted' && onPodChange(change));
  return () => {
    unwatchRuns();
    unwatchPods();
    unwatchGuarded?.();
  };
}

function reportDependency(ports: Ports, pod: Pod, playersOf: (pod: Pod) => number | undefined): void {
  const guards = ports.guardStores?.guards.in(pod.metadata.namespace).list() ?? [];
  for (const guard of hasRunningContainer(pod) ? listDependents(guards, pod).map(asWorkload) : []) {
    // The review that allowed the stop has corrected the label of a server that it found empty.
    const occupied = listServers(ports, guard).filter((server) => playerStateOf(server) === 'occupied');
    const players = occupied.reduce((sum, server) => sum + (playersOf(server) ?? 0), 0);
    if (occupied.length > 0)
      recordWarning(ports.recorder, guard, 'Delete', describeCutOff(pod.metadata.name, players || undefined));
  }
}

function findWarnings(
  ports: Ports,
  deletedRuns: ReadonlySet<HookRun>,
  pod: Pod,
  workload: WorkloadOrGuard,
  players?: number,
): Cause[] {
  const { stores, nowMs, maxDrainMs } = ports;
  const node = stores.nodes.get({ name: pod.spec.nodeName ?? '' });
  const stop = toEviction(pod, workload, node, nowMs());
  if (stop === undefined) return [];
  const deleted = [...deletedRuns].filter((run) => isStopRun(run, pod, stop.workload));
  // The wait that has replaced a hook under the same name knows more than that hook.
  const all = [...deleted, ...listStopRuns(stores, pod, stop.workload)];
  const runs = [...new Map(all.map((run) => [run.metadata.name, run])).values()];
  const capped = findDrainDeadline(node, maxDrainMs, nowMs())?.hasPassed
    ? describeCappedEviction(stop, runs, players)
    : [];
  return [...capped, ...describeEarlyRemoval(stop, runs, players)];
}
