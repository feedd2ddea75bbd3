/** Checks a NUMA placement against the node, whose topology can change after the VM was placed. */
import type { NumaNode, VmDefinition } from '../../../core/compute-node/protocol.ts';
import { AgentError } from '../../agent-common/failure.ts';
import { readSharedTopology, readTopology } from '../node/topology.ts';

/** The host CPUs for qemu, or none for no restriction. The kernel narrows them to the container's cpuset. */
export function hostCpus(definition: VmDefinition): number[] {
  const { numa, vcpus } = definition;
  if (!numa) return definition.preferredNumaNode === undefined ? [] : preferredCpus(definition, readSharedTopology());
  const cpus = readTopology().find(({ id }) => id === numa.node)?.cpus ?? [];
  if (cpus.length === 0) throw new AgentError('NumaNoFit', `spec.numa: the node has no CPUs in NUMA node ${numa.node}`);
  const { pinnedCPUs } = numa;
  if (pinnedCPUs && (pinnedCPUs.length !== vcpus || pinnedCPUs.some((cpu) => !cpus.includes(cpu))))
    throw new AgentError(
      'NumaNoFit',
      `spec.numa.pinCPUs: cannot pin ${vcpus} vCPUs to CPUs ${pinnedCPUs} of NUMA node ${numa.node}`,
    );
  return pinnedCPUs ?? cpus;
}

/**
 * Linux takes a page from the NUMA node of the thread that first touches it, and from another once that is full. So the
 * CPUs alone keep the guest's memory local, without the capability that mbind needs or its risk of an OOM kill.
 */
export function preferredCpus({ preferredNumaNode, vcpus }: VmDefinition, topology: readonly NumaNode[]): number[] {
  const cpus = topology.find(({ id }) => id === preferredNumaNode)?.cpus ?? [];
  return cpus.length >= vcpus ? cpus : [];
}
