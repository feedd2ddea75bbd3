/** Implements `listNewPods`. No cache has the pods of Deployments. */
import { findNewPods } from '../../core/deployment/new-pods.ts';
import { toPodChange } from '../../core/rollout/pod-changes.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods, replicaSets } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';
import type { NewPods, NewPodsRequest } from './types.ts';

const withoutBody = ({ metadata: { name, creationTimestamp } }: Pod): Pod =>
  ({ metadata: { name, creationTimestamp } }) as Pod;

/** @throws ApiError. */
export async function listNewPods(
  { client }: Pick<Ports, 'client'>,
  { namespace, revision, step, since }: NewPodsRequest,
  signal: AbortSignal,
): Promise<NewPods> {
  const set = await findObject(client, replicaSets, { namespace, name: revision }, { signal });
  const selection = set && { namespace, labelSelector: formatLabelSelector(set.spec.selector) };
  const list = selection && (await client.list(pods, { ...selection, mapItem: withoutBody, mayBeStale: true, signal }));
  const { names, cursor } = findNewPods(list?.items.map(({ metadata }) => metadata) ?? [], since);
  return { pods: toPodChange(step, 'created', names), cursor };
}
