/** How the workflow of a game workload is started. */
import type { Stores } from '../../activities/ports.ts';
import { type WorkloadKind, workloadStoreOf } from '../../activities/workload/kinds.ts';
import { versionMemo } from '../../workflows/workload/version.ts';
import { buildWake, type Controller } from '../dispatch/controller.ts';
import { hasOrphansToCleanUp } from './orphaned-pods.ts';
import { WORKLOAD_IDS } from './queue-keys.ts';

export const describeWorkloadWorkflow = (stores: Stores): Controller<WorkloadKind>['workflow'] => ({
  type: 'workload',
  childType: 'rollout',
  ids: WORKLOAD_IDS,
  start(key, request) {
    const object = workloadStoreOf(stores, key.kind).get(key);
    if (object === undefined && !hasOrphansToCleanUp(stores, key)) return 'deleted';
    return {
      args: [object === undefined ? { key, isLeftBehind: true } : { key }],
      wake: buildWake(object, request.reason),
      summary: `${key.kind} ${key.namespace}/${key.name}`,
      workload: request.key,
      memo: versionMemo(),
    };
  },
});
