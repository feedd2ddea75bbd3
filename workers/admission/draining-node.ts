import type { Ports } from '../../activities/ports.ts';
import { isDraining } from '../../core/admission/drains.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { nodes, pods } from '../../kubernetes/resource-types.ts';
import type { Clocks } from './clocks.ts';
import type { Target } from './plugin.ts';

/** Says no more than this, because the cause could show an unknown caller that the pod exists, and where. */
export class NodeUnknownError extends Error {
  constructor(cause: unknown) {
    super('the pod or its node could not be read', { cause });
  }
}

/** Each review begins with this read, so it also learns the API server's time. */
export async function findTargetPod(
  { client, clocks }: Pick<Ports, 'client'> & { clocks: Clocks },
  { namespace, name, uid }: Target,
  signal: AbortSignal,
): Promise<Pod | undefined> {
  const pod = await findObject(client, pods, { namespace, name }, { signal, onServerTime: clocks.onServerTime });
  // An eviction that is meant for an earlier pod of this name will fail, and must not drain this one.
  return uid === undefined || uid === pod?.metadata.uid ? pod : undefined;
}

/** Only someone who may change Nodes can make this find a pod, so it stands in for authentication. @throws NodeUnknownError */
export async function findPodOnDrainingNode(
  ports: Pick<Ports, 'client' | 'log'> & { clocks: Clocks },
  target: Target,
  signal: AbortSignal,
): Promise<{ pod: Pod; node?: Node } | undefined> {
  try {
    const pod = await findTargetPod(ports, target, signal);
    if (!pod?.spec.nodeName) return undefined;
    const node = await findObject(ports.client, nodes, { name: pod.spec.nodeName }, { signal });
    return isDraining(node) ? { pod, node } : undefined;
  } catch (error) {
    ports.log.warn(
      { namespace: target.namespace, problem: formatErrorLine(error) },
      'failed to read a pod or its node',
    );
    throw new NodeUnknownError(error);
  }
}
