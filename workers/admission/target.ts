import type { Ports } from '../../activities/ports.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { nodes, pods } from '../../kubernetes/resource-types.ts';
import type { Target } from './plugin.ts';

/** Each review begins with this read, so the clock has the API server's time before any decision. @throws ApiError */
export async function readPodAndNode(
  { client }: Pick<Ports, 'client'>,
  { namespace, name, uid }: Target,
  signal: AbortSignal,
): Promise<{ pod?: Pod; node?: Node }> {
  const pod = await findObject(client, pods, { namespace, name }, { signal });
  // An eviction that is meant for an earlier pod of this name will fail, and must not drain this one.
  if (pod === undefined || (uid !== undefined && uid !== pod.metadata.uid)) return {};
  const { nodeName } = pod.spec;
  return { pod, node: nodeName ? await findObject(client, nodes, { name: nodeName }, { signal }) : undefined };
}
