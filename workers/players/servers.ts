/** Finds the pods of a game workload or a PlayerGuard in the caches, and the other way round. Both appear as a workload. */

import { findController, listControlled, type Stores, worldIndex } from '../../activities/ports.ts';
import { getCachedController, listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { isRemovalRun } from '../../core/admission/removal-run.ts';
import { isQueried } from '../../core/guards/pods.ts';
import { asWorkload, guardNameOf, isGuarded } from '../../core/guards/select.ts';
import { isPlayerGuard } from '../../core/kinds.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { isActive } from '../../core/pods/predicates.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { ObjectRef } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';

export interface GuardStores {
  /** Empty until the CRD is installed. */
  guards: StoreReader<PlayerGuard>;
  /** Those that have `GUARD_LABEL`, with `GUARDED_POD_INDEXES`. */
  pods: StoreReader<Pod>;
}

export const GUARDED_POD_INDEXES = { guard: (pod: Pod): string[] => [guardNameOf(pod) ?? ''], ...worldIndex };

/** The pods whose label has this value, also those that have lost their owner. */
export const listLabeled = ({ pods }: GuardStores, { namespace, name }: ObjectRef): readonly Pod[] =>
  pods.in(namespace).byIndex('guard', name);

export interface ServerPorts {
  stores: Stores;
  guardStores?: GuardStores;
}

export const listRemovalRuns = ({ hookRuns }: Pick<Stores, 'hookRuns'>, pod: Pod): HookRun[] =>
  listControlled(hookRuns, pod).filter(isRemovalRun);

/** Goes by the label, which follows the selectors within a second. Trying each selector at each query would cost their square. */
const findCachedGuard = ({ guardStores }: ServerPorts, pod: Pod): PlayerGuard | undefined =>
  isGuarded(pod) ? guardStores?.guards.get({ ...pod.metadata, name: guardNameOf(pod) ?? '' }) : undefined;

export function findWorkload(ports: ServerPorts, pod: Pod): WorkloadOrGuard | undefined {
  const guard = findCachedGuard(ports, pod);
  return guard === undefined ? getCachedController(ports.stores, pod) : asWorkload(guard);
}

export const listWorkloadsAndGuards = ({ stores, guardStores }: ServerPorts): WorkloadOrGuard[] => [
  ...listCachedWorkloads(stores),
  ...(guardStores?.guards.list().map(asWorkload) ?? []),
];

export function listServers({ stores, guardStores }: ServerPorts, workload: WorkloadOrGuard): readonly Pod[] {
  if (!isPlayerGuard(workload)) return listControlled(stores.pods, workload);
  return guardStores ? listLabeled(guardStores, workload.metadata).filter(isGuarded) : [];
}

/** The shared store has only the identity of a StatefulSet's pod. */
export const getServer = ({ stores, guardStores }: ServerPorts, namespace?: string, uid?: string): Pod | undefined =>
  guardStores?.pods.in(namespace).getByUid(uid) ?? stores.pods.in(namespace).getByUid(uid);

/** A guard has no `spec.players` here while its server is to be left alone. */
export function findQueryingWorkload(ports: ServerPorts, pod: Pod): WorkloadOrGuard | undefined {
  const guard = findCachedGuard(ports, pod);
  if (guard === undefined || isQueried(guard, listRemovalRuns(ports.stores, pod))) return findWorkload(ports, pod);
  const workload = asWorkload(guard);
  return { ...workload, spec: { ...workload.spec, players: undefined } };
}

/** Also a pod that only has a label left to remove. */
export const isPolled = (ports: ServerPorts, pod: Pod): boolean =>
  isActive(pod) && (playerStateOf(pod) ?? findQueryingWorkload(ports, pod)?.spec?.players) !== undefined;

/** Reports the guarded pods whose query may have begun or changed. */
export function watchGuards(
  ports: ServerPorts,
  onDeleted: (guard: PlayerGuard) => void,
  onPods: (pods: readonly Pod[]) => void,
): Unsubscribe[] {
  const { stores, guardStores } = ports;
  if (guardStores === undefined) return [];
  return [
    guardStores.guards.onChange((change) => {
      if (change.kind === 'deleted') onDeleted(change.object);
      else if (hasChanged(change, ({ metadata }) => metadata.generation))
        onPods(listServers(ports, asWorkload(change.object)));
    }),
    // A deleted run usually has a successor, and the label must outlast that gap. Otherwise the next poll removes it.
    stores.hookRuns.onChange(({ kind, object }) => {
      const pod = kind === 'added' ? findController(guardStores.pods, object) : undefined;
      if (pod !== undefined) onPods([pod]);
    }),
  ];
}
