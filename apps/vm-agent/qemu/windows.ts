/** The virtual hardware that only a Windows guest has, as qemu arguments. */
import { AgentError } from '../../agent-common/failure.ts';

/**
 * What qemu recommends, as far as Linux 5.0 has it on any CPU. The list is the same on every node, so that a guest can move
 * live. `hv-crash` would prevent memory dumps, and `hv-reenlightenment` needs TSC scaling for a migration. Only KVM has them.
 */
export const ENLIGHTENMENTS =
  'hv-relaxed,hv-vapic,hv-spinlocks=0xfff,hv-vpindex,hv-runtime,hv-time,hv-synic,hv-stimer,hv-stimer-direct,hv-tlbflush,hv-ipi,hv-frequencies';

/** In the slot of the virtio tablet, for which Windows has no driver. */
const USB_CONTROLLER = 'qemu-xhci,id=usb,addr=6';

/**
 * cloudbase-init looks for vfat only on disks, not on CDs. Of the disks that need no extra driver, only one on USB can be
 * read-only.
 */
const CONFIG_DRIVE = 'usb-storage,bus=usb.0,port=2,serial=CONFIG,drive=config';

/** In a live migration, the source's clock replaces this one. */
export const windowsArguments = (timeZone: string | undefined, nowMs: number): string[] =>
  [
    // Windows counts the ticks of the clock, so those that it has missed are delivered later.
    ['-rtc', `base=${timeZone === undefined ? 'utc' : localTime(timeZone, nowMs)},driftfix=slew`],
    ['-machine', 'hpet=off'],
    ['-device', USB_CONTROLLER, '-device', 'usb-tablet,bus=usb.0,port=1', '-device', CONFIG_DRIVE],
  ].flat();

export const guestOSOf = (qemuArguments: readonly string[]): 'Windows' | undefined =>
  qemuArguments.includes(USB_CONTROLLER) ? 'Windows' : undefined;

/** qemu's own `localtime` is that of its container, which has no time zones. */
function localTime(timeZone: string, nowMs: number): string {
  try {
    // Swedish dates are those of ISO 8601.
    return new Date(nowMs).toLocaleString('sv', { timeZone }).replace(' ', 'T');
  } catch {
    throw new AgentError('StartFailed', `spec.timeZone: the agent does not know the time zone ${timeZone}`);
  }
}
