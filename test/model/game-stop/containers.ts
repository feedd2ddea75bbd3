/** What the containers of a pod really do, which its status may not show yet. */
import type { ContainerStatus, Pod } from '../../../crds/kubernetes.ts';

/** `unreported` is what the kubelet knows, and the API server does not. No code of the product reads it. */
export type NodePod = Pod & { unreported?: ContainerStatus[] };

export const actualStatusOf = (pod: NodePod, name: string) =>
  (pod.unreported ?? pod.status?.containerStatuses)?.find((each) => each.name === name);

/** A process whose image has been replaced is as good as stopped. */
export function isUp(pod: Pod, name: string): boolean {
  const status = actualStatusOf(pod, name);
  const image = pod.spec.containers.find((each) => each.name === name)?.image;
  return status?.state?.running !== undefined && status.image === image;
}

export const hasEnded = ({ status }: Pod): boolean => status?.phase === 'Succeeded' || status?.phase === 'Failed';
