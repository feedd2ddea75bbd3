/** Work queue keys. The key of a workload is the ID of its workflow. */
import { ownerKeyOf, WORKLOAD_KINDS } from '../../activities/workload/kinds.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { workloadId } from '../../workflows/ids.ts';
import { WorkflowIds } from '../dispatch/workflow-ids.ts';

export const WORKLOAD_IDS = new WorkflowIds(WORKLOAD_KINDS, workloadId);

export const workloadKey = ({ kind, metadata }: Pick<GameWorkload, 'kind' | 'metadata'>): string =>
  workloadId({ kind, namespace: metadata.namespace ?? '', name: metadata.name });

export function ownerKey(object: KubernetesObject): string | undefined {
  const owner = ownerKeyOf(object);
  return owner === undefined ? undefined : workloadId(owner);
}
