/** Every game workload has one workflow, which lives as long as the object. */

import type { Client } from '@temporalio/client';
import type { RecorderPorts, Stores } from '../../activities/ports.ts';
import {
  listCachedWorkloads,
  WORKLOAD_KINDS,
  type WorkloadKind,
  workloadStoreOf,
} from '../../activities/workload/kinds.ts';
import { hasUrgentWork } from '../../activities/workload/pending-edit.ts';
import { hasOpenRollout } from '../../core/rollout/release-gate.ts';
import { getFullStatusGeneration } from '../../core/workload/status/stalled.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Controller } from '../dispatch/controller.ts';
import { SpecChangeLimiter, type SpecChanges } from '../dispatch/spec-change-limiter.ts';
import type { PolicyCheck } from '../policy-check.ts';
import { addWorkloadEventHandlers, onLockChange } from './event-handlers.ts';
import { createLongNameScan, warnAboutLongNames } from './long-names.ts';
import { hasUnobservedGeneration } from './projections.ts';
import { ownerKey, WORKLOAD_IDS, workloadKey } from './queue-keys.ts';
import { watchReaderChanges } from './reader-changes.ts';
import { scanRollouts } from './rollout-scan.ts';
import { findStaleKeys, isSettledWorkload, isWaitingForRelease } from './staleness.ts';
import { reportStuckWorkflows } from './stuck-workflows.ts';
import { watchVolumeWaits } from './volume-waits.ts';
import { describeWorkloadWorkflow } from './workflow.ts';

/** A lost pod takes up to two requests: one when it starts terminating, and one when it is gone. */
export const REQUEST_BURST = 10;

export const isFleet = ({ spec }: GameDeployment): boolean => spec?.fleet !== undefined;

export function createWorkloadController(
  ports: RecorderPorts,
  temporal: Client,
  claimPolicy: Pick<PolicyCheck, 'onChange'>,
): Controller<WorkloadKind> {
  const { stores } = ports;
  const limiter = new SpecChangeLimiter(workloadSpecChanges(stores));
  return {
    workflow: describeWorkloadWorkflow(stores),
    watch(queue) {
      const subscriptions = [
        limiter.start(({ key, reason }) => queue.enqueue(key, reason, 'object')),
        ...addWorkloadEventHandlers(stores, queue, (workload) => isSettledWorkload(ports, workload)),
        ...(ports.backups ? [ports.backups.onChange((change) => onLockChange(queue, stores, change))] : []),
        ...watchReaderChanges(ports, queue),
        ...watchVolumeWaits(ports, queue),
        ...warnAboutLongNames(ports),
        claimPolicy.onChange(() => {
          for (const fleet of stores.gameDeployments.list().filter(isFleet))
            queue.enqueue(workloadKey(fleet), 'claim-policy', 'object');
        }),
      ];
      // The previous leader may have lost a request whose cause `findStaleKeys` cannot see, such as a new annotation.
      for (const member of listCachedWorkloads(stores).filter(isWaitingForRelease))
        queue.enqueue(workloadKey(member), 'resync', 'object');
      return subscriptions;
    },
    expectedIds: () => listCachedWorkloads(stores).map(workloadKey),
    parentIds: () =>
      listCachedWorkloads(stores)
        .filter(({ status }) => hasOpenRollout(status))
        .map(workloadKey),
    scans: [
      { find: () => findStaleKeys(ports) },
      createLongNameScan(ports, temporal),
      {
        find: () => scanRollouts(ports, temporal),
        failureMessage: 'failed to match rollouts with workloads',
      },
      {
        find: () => reportStuckWorkflows({ ...ports, temporal }),
        failureMessage: 'failed to scan for stuck workflows',
      },
    ],
    requestBurst: REQUEST_BURST,
    admit(request) {
      if (request.reason === 'pods') ports.turns?.load.notePodChange();
      if (request.reason === 'modified' && ports.turns?.edits.isWaiting(request.key)) return false;
      return limiter.admit(request);
    },
  };
}

/** Tells the spec change limiter which game workloads may wait. A change is pending until the status covers it. */
export const workloadSpecChanges = (stores: Stores): SpecChanges<GameWorkload> => ({
  findPending(key) {
    const ref = WORKLOAD_IDS.parse(key);
    const workload = ref && workloadStoreOf(stores, ref.kind).get(ref);
    return workload !== undefined && hasUnobservedGeneration(workload) ? workload : undefined;
  },
  mayWait(workload) {
    const { metadata, status } = workload;
    if (metadata.deletionTimestamp !== undefined) return false;
    const isNew = getFullStatusGeneration(status) <= 0;
    return isNew || (status?.moving !== true && !hasUrgentWork(stores, workload));
  },
  watch: (recheck) => [
    ...WORKLOAD_KINDS.map((kind) =>
      workloadStoreOf(stores, kind).onChange(({ object }) => recheck(workloadKey(object))),
    ),
    stores.pods.onChange(({ object }) => recheck(ownerKey(object))),
  ],
});
