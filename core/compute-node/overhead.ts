/** The memory that a VM's pod needs besides the guest's. Placement reserves exactly what the pod requests. */

export const AGENT_MEMORY_MIB = 96;

/** qemu needs up to about 105 MiB with TCG, and its page tables grow with the guest. */
export const qemuMemoryMiB = (guestMiB: number): number => guestMiB + 160 + Math.ceil(guestMiB / 100);

export const podMemoryMiB = (guestMiB: number): number => qemuMemoryMiB(guestMiB) + AGENT_MEMORY_MIB;
