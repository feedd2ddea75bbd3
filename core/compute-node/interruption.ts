/** Keeps `status.lastInterruption`, so that each one gets a Warning, however soon the next boot follows. */
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Interruption } from '../../crds/compute/compute-node-status.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { isTerminating } from '../pods/predicates.ts';
import { OUT_OF_MEMORY, POWER_LOST } from './interruption-causes.ts';
import { VM_CONTAINER } from './names.ts';
import type { Instance } from './observation.ts';

export function latestInterruption(
  stored: Interruption | undefined,
  { pod, agent }: Pick<Instance, 'pod' | 'agent'>,
): Interruption | undefined {
  return [stored, agent?.lastInterruption, pod && findOomKill(pod)]
    .filter((each) => each !== undefined)
    .sort((a, b) => Date.parse(b.time) - Date.parse(a.time))[0];
}

/** On cgroup v2 the kernel kills the whole container, so the agent cannot learn the cause. */
function findOomKill(pod: Pod): Interruption | undefined {
  const { state, lastState } = containerStatusOf(pod, VM_CONTAINER) ?? {};
  const { reason, exitCode, finishedAt } = state?.terminated ?? lastState?.terminated ?? {};
  // A container that outlived the kill of its qemu can have this reason when it later exits by itself.
  return reason === 'OOMKilled' && exitCode !== 0 && finishedAt ? { time: finishedAt, ...OUT_OF_MEMORY } : undefined;
}

/** `vm` is as it was before the status got `interruption`. */
export function deservesInterruptionEvent(vm: ComputeNode, interruption: Interruption): boolean {
  const { lastInterruption, power } = vm.status ?? {};
  if (interruption.time === lastInterruption?.time || isTerminating(vm)) return false;
  // A hard restart that replaces the pod cuts the power on purpose, without the agent.
  const isRequested = power?.restart?.result === 'Pending' && power.restart.mode === 'Hard';
  return !isRequested || interruption.reason !== POWER_LOST.reason;
}
