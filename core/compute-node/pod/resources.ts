/** The requests and limits of the containers of a VM's pod. The requests add up to what placement reserved. */
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { LimitRange } from '../../../crds/limit-range.ts';
import { type Bounds, boundsOf, fitLimit } from '../../pods/limit-ranges.ts';
import { DEVICES_RESOURCE } from '../names.ts';
import { AGENT_MEMORY_MIB } from '../overhead.ts';

export interface ResourceInput {
  placement: Placement;
  limitRanges: readonly LimitRange[];
}

/** `wanted` leaves room for console sessions. `needed` is enough to import an image that was compressed with xz -9. */
const AGENT_MEMORY_LIMIT_MIB = { wanted: 256, needed: 144 };

/** Enough weight for the agent to answer probes while the guest uses all of the pod's CPU time. */
const agentCpuMillis = ({ cpuMillis }: Placement, { minRequest }: Bounds): number =>
  Math.max(Math.min(100, Math.floor(cpuMillis / 4)), Math.min(minRequest, Math.floor(cpuMillis / 2)));

/** For a LimitRange, the agent can take up to 48 MiB of qemu's overhead, which is the margin in it. */
function agentMemoryMiB({ minRequest, maxRatio }: Bounds): number {
  const { needed } = AGENT_MEMORY_LIMIT_MIB;
  return Math.max(AGENT_MEMORY_MIB, Math.ceil(needed / maxRatio), Math.min(minRequest, needed));
}

/** Init containers use these too. They run before the agent, so they add nothing to the pod's requests. */
export function agentResources({ placement, limitRanges }: ResourceInput): object {
  const [cpu, memory] = [boundsOf(limitRanges, 'cpu'), boundsOf(limitRanges, 'memory')];
  const [cpuMillis, memoryMiB] = [agentCpuMillis(placement, cpu), agentMemoryMiB(memory)];
  return {
    requests: { cpu: `${cpuMillis}m`, memory: `${memoryMiB}Mi` },
    limits: {
      cpu: `${fitLimit(cpuMillis, { wanted: 1000, needed: cpuMillis }, cpu)}m`,
      memory: `${fitLimit(memoryMiB, AGENT_MEMORY_LIMIT_MIB, memory)}Mi`,
    },
  };
}

export function qemuResources({ placement, limitRanges }: ResourceInput, vcpus: number, needsDevices: boolean): object {
  const cpu = boundsOf(limitRanges, 'cpu');
  const cpuMillis = placement.cpuMillis - agentCpuMillis(placement, cpu);
  // Without a CPU limit, the default of a LimitRange would throttle the guest. The extra CPU is for qemu's I/O.
  const cpuLimit = { wanted: (vcpus + 1) * 1000, needed: vcpus * 1000 };
  const limits = {
    cpu: `${fitLimit(cpuMillis, cpuLimit, cpu)}m`,
    memory: `${placement.memoryMiB - agentMemoryMiB(boundsOf(limitRanges, 'memory'))}Mi`,
    ...(needsDevices && { [DEVICES_RESOURCE]: '1' }),
  };
  return { requests: { ...limits, cpu: `${cpuMillis}m` }, limits };
}
