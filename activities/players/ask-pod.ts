/** Decides where a pod's game is reached: only at the pod's own address, and at a declared port. */
import { containerStatusOf } from '../../core/pods/containers.ts';
import { findPodPort } from '../../core/pods/declared-ports.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { IntOrString, Pod, PodSpec } from '../../crds/kubernetes.ts';
import type { GameAddress, PlayerAnswer, QueryPlayers } from './types.ts';

export async function askPod(query: QueryPlayers, pod: Pod, { spec }: GameWorkload): Promise<PlayerAnswer> {
  if (spec.players === undefined) return { problem: 'its workload has no spec.players' };
  const address = locateGame(pod, 'spec.players.port', spec.players.port, spec.template.spec);
  return 'problem' in address ? address : await query({ ...spec.players, ...address, pod: pod.metadata });
}

/** `field` is where the user has set `port`. */
export function locateGame(
  pod: Pod,
  field: string,
  port: IntOrString,
  template: PodSpec | undefined,
): GameAddress | { problem: string } {
  const declared = findPodPort(pod, port, template);
  if (declared === undefined) return { problem: `${field} is ${port}, which no container declares` };
  // The address of a pod that has ended may belong to another pod by now.
  const hasEnded = pod.status?.phase === 'Failed' || pod.status?.phase === 'Succeeded';
  const status = containerStatusOf(pod, declared.container);
  if (hasEnded || status?.state?.running === undefined) {
    return { problem: `container ${declared.container} is not running` };
  }
  const host = pod.status?.podIP;
  return host
    ? { host, port: declared.number, containerID: status.containerID }
    : { problem: 'the pod has no IP address' };
}
