/** Work queue keys. The key of an object is the ID of its workflow. */
import { ownerKeyOf, WORKLOAD_KINDS, type WorkloadKind } from '../../activities/workload/kinds.ts';
import { HOOK_RUN } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { hookRunId, workloadId } from '../../workflows/ids.ts';

type QueueKind = WorkloadKind | typeof HOOK_RUN.kind;
const KINDS: readonly QueueKind[] = [...WORKLOAD_KINDS, HOOK_RUN.kind];

interface QueueTarget {
  kind: QueueKind;
  namespace: string;
  name: string;
}

export const workloadKey = ({ kind, metadata: { namespace = '', name } }: Pick<GameWorkload, 'kind' | 'metadata'>) =>
  workloadId({ kind, namespace, name });

export const hookRunKey = ({ namespace = '', name }: { namespace?: string; name: string }): string =>
  hookRunId(namespace, name);

export function ownerKey(object: KubernetesObject): string | undefined {
  const owner = ownerKeyOf(object);
  return owner === undefined ? undefined : workloadId(owner);
}

/** True if `parseQueueKey` accepts the workflow ID. Filters out workflows that Holdfast did not start. */
export const isQueueKey = (id: string): boolean => KEY_PATTERN.test(id);
const KEY_PATTERN = /^(gamedeployment|gamestatefulset|hookrun)\/[^/]+\/[^/]+$/;

/** @throws if the key is invalid, which indicates a bug. */
export function parseQueueKey(key: string): QueueTarget {
  const [prefix, namespace, name] = key.split('/');
  const kind = KINDS.find((each) => each.toLowerCase() === prefix);
  if (kind === undefined || namespace === undefined || name === undefined)
    throw new Error(`${key} is not a work queue key`);
  return { kind, namespace, name };
}
