/** Tells the spec change limiter which game workloads may wait. A change is pending until the status covers it. */
import { CONTROLLER_INDEX, type Stores } from '../../activities/ports.ts';
import { WORKLOAD_KINDS, workloadStoreOf } from '../../activities/workload/kinds.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { getFullStatusGeneration } from '../../core/workload/status/stalled.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { SpecChanges } from '../dispatch/spec-change-limiter.ts';
import { hasUnobservedGeneration } from './projections.ts';
import { ownerKey, WORKLOAD_IDS, workloadKey } from './queue-keys.ts';

export const workloadSpecChanges = (stores: Stores): SpecChanges<GameWorkload> => ({
  findPending(key) {
    const ref = WORKLOAD_IDS.parse(key);
    const workload = ref && workloadStoreOf(stores, ref.kind).get(ref);
    return workload !== undefined && hasUnobservedGeneration(workload) ? workload : undefined;
  },
  /** Pauses, deletions, scale-out and the replacement of pods never wait. */
  mayWait({ metadata, spec, status }) {
    if (metadata.deletionTimestamp !== undefined) return false;
    const isNew = getFullStatusGeneration(status) <= 0;
    if (isNew) return true;
    const active = stores.pods.byIndex(CONTROLLER_INDEX, metadata.uid ?? '').filter(isActive);
    return status?.moving !== true && spec.updateStrategy?.paused !== true && active.length >= (spec.replicas ?? 1);
  },
  watch: (recheck) => [
    ...WORKLOAD_KINDS.map((kind) =>
      workloadStoreOf(stores, kind).onChange(({ object }) => recheck(workloadKey(object))),
    ),
    stores.pods.onChange(({ object }) => recheck(ownerKey(object))),
  ],
});
