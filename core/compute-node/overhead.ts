/** The memory that a VM's pod needs besides the guest's. Placement reserves exactly what the pod requests. */
import type { Machine } from '../../crds/compute/allocation.ts';

export const AGENT_MEMORY_MIB = 96;
/** With one vCPU, qemu needs up to about 105 MiB under TCG. A screen of 1920x1080 with a VNC viewer adds about 20. */
const QEMU_MEMORY_MIB = 160;
/** Each further vCPU has a thread, and its own queues in the virtio devices. */
const VCPU_MEMORY_MIB = 8;

/** The page tables grow with the guest. */
export const podMemoryMiB = ({ vcpus, memoryMiB }: Pick<Machine, 'vcpus' | 'memoryMiB'>): number =>
  memoryMiB + Math.ceil(memoryMiB / 100) + (vcpus - 1) * VCPU_MEMORY_MIB + QEMU_MEMORY_MIB + AGENT_MEMORY_MIB;
