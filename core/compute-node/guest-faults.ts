/**
 * Why a guest that qemu runs is not working. The agent gives these as the reason of the state `running`, so the VM is not
 * Ready but can still be moved and backed up. See docs/adr/0025-vm-pod.md.
 */

export const GUEST_HUNG = {
  reason: 'GuestHung',
  message:
    'No vCPU of the guest takes interrupts, as after a kernel panic or a halt. Check its console, and restart it',
};

const WITHOUT_VIRTIO = 'A guest without virtio drivers needs spec.diskBus: SATA and spec.network.model: E1000';

export const HUNG_AT_BOOT = {
  reason: GUEST_HUNG.reason,
  message: `The guest has halted or panicked before it started a driver for its network card. Check its console. ${WITHOUT_VIRTIO}`,
};

export const GUEST_NOT_BOOTED = {
  reason: 'GuestNotBooted',
  message: `The guest has not started a driver for its network card. Check its console for a disk that does not boot, or a boot loader that waits. ${WITHOUT_VIRTIO}`,
};

export const NO_UEFI_LOADER = {
  reason: GUEST_NOT_BOOTED.reason,
  message:
    'UEFI found no boot loader that it could start, and waits in its shell. Start one from the console, or put it at \\EFI\\BOOT\\BOOTX64.EFI in the EFI system partition',
};

const BOOT_CD = 'holdfast vm restart --hard --cd';

export const NOT_BOOTED_BESIDE_CD = {
  reason: GUEST_NOT_BOOTED.reason,
  message: `The guest was started from its disk, but has not started a driver for its network card. Check its screen with holdfast vm vnc. If an installation was interrupted, boot the CD once with ${BOOT_CD}`,
};

export const BIOS_REFUSES_CD = {
  reason: GUEST_NOT_BOOTED.reason,
  message:
    'The BIOS could start neither the disk nor the CD. Check that spec.cdrom is bootable. If it is only for UEFI, create the VM with spec.firmware: UEFI. If the CD came after the boot, restart the VM',
};

export const UEFI_REFUSES_CD = {
  reason: GUEST_NOT_BOOTED.reason,
  message: `UEFI found no boot loader on the disk or the CD, and waits in its shell. If spec.cdrom is only for a BIOS, create the VM with spec.firmware: BIOS. If the CD came after the boot, run ${BOOT_CD}`,
};

/** Nobody would notice this guest otherwise, because one that runs from its CD is ready and is not probed. */
export const DISK_NO_LONGER_BOOTS = {
  reason: GUEST_NOT_BOOTED.reason,
  message: `The root disk no longer boots, so the firmware has started the CD. Check the screen with holdfast vm vnc. To install again, run ${BOOT_CD}`,
};

export const GUEST_NETWORK_DOWN = {
  reason: 'GuestNetworkDown',
  message: 'The guest has not brought its network interface up. Check its console for an emergency shell',
};

export const GUEST_FROZEN = {
  reason: 'GuestFrozen',
  message:
    "A backup has frozen the guest's file systems, and qemu-guest-agent does not confirm their thaw. Restart the VM with --hard. Later backups take no freeze until you allow it, and spec.freeze.enabled: false turns it off for good",
};

export const REBOOT_LOOP = {
  reason: 'RebootLoop',
  message: 'The guest keeps rebooting soon after it starts. Check its console',
};

export const QEMU_UNRESPONSIVE = {
  reason: 'QemuUnresponsive',
  message: "qemu does not confirm that the guest runs. Check the node and the VM's storage, or restart it with --hard",
};

/** Lasts from the restart until the guest passes again. */
export const LIVENESS_PROBE_FAILED = {
  reason: 'LivenessProbeFailed',
  message: 'The guest does not pass spec.livenessProbe, so Holdfast restarts it.',
};

export const PROBE_FAILED_BESIDE_CD = {
  reason: LIVENESS_PROBE_FAILED.reason,
  message: `${LIVENESS_PROBE_FAILED.message} If an installation was interrupted, boot the CD once with ${BOOT_CD}`,
};

const REASONS: ReadonlySet<string> = new Set(
  [
    GUEST_HUNG,
    GUEST_FROZEN,
    GUEST_NOT_BOOTED,
    GUEST_NETWORK_DOWN,
    REBOOT_LOOP,
    QEMU_UNRESPONSIVE,
    LIVENESS_PROBE_FAILED,
  ].map(({ reason }) => reason),
);

export const isGuestFault = (reason = ''): boolean => REASONS.has(reason);
