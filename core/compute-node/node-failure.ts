/** Why a node agent is not ready, for the owners of VMs and for `holdfast doctor`. */

import type { Pod } from '../../crds/kubernetes.ts';
import { describeKill } from '../pods/container-kill.ts';
import { isReady, isTerminating } from '../pods/predicates.ts';
import { truncateText } from '../util/truncate.ts';
import { ownVmPod } from './pod/own-pod.ts';
import type { NodeRuntime } from './protocol.ts';

/** A node agent whose container has failed, or that is outdated. Its qemu image can still delete disks. */
export interface FailedNodeAgent extends Pick<NodeRuntime, 'vmImage' | 'imagePullSecrets'> {
  message: string;
  isOutdated?: boolean;
}

/** Leaves room in a placement message for several clusters. */
export const MAX_FAILURE_LENGTH = 240;

/**
 * What killed the container that failed, or its last line of output. It stays the same while the kubelet repeats the
 * container, so it causes no further status writes.
 */
export function nodeAgentFailure(pod: Pod): string | undefined {
  const own = ownVmPod(pod);
  if (isReady(own) || isTerminating(pod)) return undefined;
  const { initContainerStatuses = [], containerStatuses = [] } = own.status ?? {};
  for (const { name, state, lastState } of [...initContainerStatuses, ...containerStatuses]) {
    const { exitCode = 0, message = '', reason } = state?.terminated ?? lastState?.terminated ?? {};
    if (exitCode === 0) continue;
    const cause = describeKill(name, { exitCode, reason }) ?? message.trim().split('\n').at(-1);
    return truncateText(cause || `Container ${name} failed: ${reason}`, MAX_FAILURE_LENGTH);
  }
  return undefined;
}
