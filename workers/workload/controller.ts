/** Every game workload has one workflow, which lives as long as the object. */

import type { Client } from '@temporalio/client';
import type { RecorderPorts } from '../../activities/ports.ts';
import { listCachedWorkloads, type WorkloadKind, workloadStoreOf } from '../../activities/workload/kinds.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { versionMemo } from '../../workflows/workload/version.ts';
import { buildWake, type Controller } from '../dispatch/controller.ts';
import { SpecChangeLimiter } from '../dispatch/spec-change-limiter.ts';
import type { PolicyCheck } from '../policy-check.ts';
import { addWorkloadEventHandlers } from './event-handlers.ts';
import { createLongNameScan, warnAboutLongNames } from './long-names.ts';
import { hasUnreleasedPods } from './orphaned-pods.ts';
import { WORKLOAD_IDS, workloadKey } from './queue-keys.ts';
import { workloadSpecChanges } from './spec-changes.ts';
import { findStaleKeys, isSettledWorkload } from './staleness.ts';
import { reportStuckWorkflows } from './stuck-workflows.ts';

export const isFleet = ({ spec }: GameDeployment): boolean => spec?.fleet !== undefined;

export function createWorkloadController(
  ports: RecorderPorts,
  temporal: Client,
  claimPolicy: Pick<PolicyCheck, 'onChange'>,
): Controller<WorkloadKind> {
  const { stores } = ports;
  const limiter = new SpecChangeLimiter(workloadSpecChanges(stores));
  return {
    workflow: {
      type: 'workload',
      childType: 'rollout',
      ids: WORKLOAD_IDS,
      start(key, request) {
        const object = workloadStoreOf(stores, key.kind).get(key);
        if (object === undefined && !hasUnreleasedPods(stores, key)) return 'deleted';
        return {
          args: [object === undefined ? { key, isLeftBehind: true } : { key }],
          wake: buildWake(object, request.reason),
          summary: `${key.kind} ${key.namespace}/${key.name}`,
          workload: request.key,
          memo: versionMemo(),
        };
      },
    },
    watch: (queue) => [
      limiter.start(({ key, reason }) => queue.enqueue(key, reason, 'object')),
      ...addWorkloadEventHandlers(stores, queue, (workload) => isSettledWorkload(ports, workload)),
      ...warnAboutLongNames(ports),
      claimPolicy.onChange(() => {
        for (const fleet of stores.gameDeployments.list().filter(isFleet))
          queue.enqueue(workloadKey(fleet), 'claim-policy', 'object');
      }),
    ],
    expectedIds: () => listCachedWorkloads(stores).map(workloadKey),
    scans: [
      { find: () => findStaleKeys(ports) },
      createLongNameScan(ports, temporal),
      {
        find: () => reportStuckWorkflows({ ...ports, temporal }),
        failureMessage: 'failed to scan for stuck workflows',
      },
    ],
    admit: (request) => limiter.admit(request),
  };
}
