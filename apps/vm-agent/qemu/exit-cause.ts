/** Finds out why qemu exited, from the QMP events and error messages that the launcher kept. */
import {
  GUEST_PANICKED,
  GUEST_PANICKED_WITH_KDUMP,
  OUT_OF_MEMORY,
  POWER_LOST,
  WATCHDOG_EXPIRED,
} from '../../../core/compute-node/interruption-causes.ts';
import type { Cause } from '../../agent-common/failure.ts';
import { diskField } from '../disk/data-disks.ts';
import type { ExitCause } from '../power/types.ts';
import { hasSignalledCrashKernel, showsCrashKernel } from './crash-kernel.ts';
import { dataDiskOfNode } from './data-disks.ts';

const MAX_MESSAGE_LENGTH = 1000;

export const CONTAINER_STOPPED: Cause = { reason: 'ContainerStopped' };

/** Only the pod's status tells whether memory was the cause, and some container runtimes miss it. */
export const CONTAINER_KILLED: Cause = {
  reason: 'Crashed',
  message: 'qemu ended: its container was killed, which usually means that it ran out of memory',
};

const SHUTDOWN_CAUSES: ReadonlyMap<string, ExitCause> = new Map([
  ['guest-shutdown', { reason: 'GuestShutdown' }],
  ['guest-reset', { reason: 'GuestReboot' }],
  ['guest-panic', { ...GUEST_PANICKED, interruption: GUEST_PANICKED }],
]);

/**
 * A panic under kdump is only reported. The guest has chosen what follows the dump, and its unprivileged users may be
 * able to write to the console, so no policy depends on it.
 */
export function exitCause(output: string, consoleLog?: Buffer): ExitCause {
  const cause = readCause(output);
  const hasRunCrashKernel = hasSignalledCrashKernel(output) || (consoleLog && showsCrashKernel(consoleLog));
  return hasRunCrashKernel ? { interruption: GUEST_PANICKED_WITH_KDUMP, ...cause } : cause;
}

function readCause(output: string): ExitCause {
  const lines = output.split('\n').map((line) => line.trim());
  const event = lines.find((line) => line.includes('"SHUTDOWN"')) ?? '';
  const shutdownReason = /"reason": *"([\w-]+)"/.exec(event)?.[1] ?? '';
  // The kubelet signals only the launcher. A signal to qemu comes from the init system of a node that shuts down.
  if (shutdownReason === 'host-signal') return { ...CONTAINER_STOPPED, interruption: POWER_LOST };
  if (lines.includes('container stopped')) return CONTAINER_STOPPED;
  if (lines.includes('its container was killed')) return CONTAINER_KILLED;
  if (lines.includes('out of memory'))
    return { reason: 'Crashed', message: OUT_OF_MEMORY.message, interruption: OUT_OF_MEMORY };
  // The reset that follows looks like a reboot. While a migration throttles the guest, an expiry has the action `none`.
  if (lines.some((line) => /"WATCHDOG".*"action": *"reset"/.test(line)))
    return { ...WATCHDOG_EXPIRED, interruption: WATCHDOG_EXPIRED };
  const cause = SHUTDOWN_CAUSES.get(shutdownReason);
  if (cause) return cause;
  const errors = lines.filter((line) => line !== '' && !line.startsWith('{'));
  const details = errors.slice(-4).join('; ');
  if (/host NUMA nodes|taskset: /.test(details))
    return { reason: 'NumaNoFit', message: `spec.numa cannot be applied on this node: ${details}` };
  if (/unable to find CPU model|doesn't support requested features|CPU model '.*' requires/.test(details))
    return { reason: 'CpuModelUnsupported', message: `spec.cpuModel cannot be used on this node: ${details}` };
  if (/Hyper-V .* is not supported by kernel|kernel doesn't allow setting HyperV/.test(details))
    return { reason: 'CpuModelUnsupported', message: `spec.guestOS cannot be used on this node: ${details}` };
  const crash = { reason: 'Crashed', message: `qemu ended: ${details}`.slice(0, MAX_MESSAGE_LENGTH) };
  return findDiskCause(errors) ?? { ...crash, interruption: crash };
}

/** qemu begins an error about an argument with that argument. */
const DISK_ERROR =
  /: -(?:blockdev \{"node-name":"([\w-]+)".*\}|device (?:virtio-blk-pci|ide-hd),\S*drive=([\w-]+)\S*): (.+)/;

function findDiskCause(errors: readonly string[]): Cause | undefined {
  const [, blockNode, deviceNode, problem = ''] = DISK_ERROR.exec(errors.join('\n')) ?? [];
  const node = blockNode ?? deviceNode;
  const dataDisk = dataDiskOfNode(node);
  if (node !== 'root' && dataDisk === undefined) return undefined;
  const field = diskField(dataDisk);
  if (/^Failed to (get .* lock|lock byte)/.test(problem))
    return { reason: 'DiskLocked', message: `Another VM or program is using the disk of ${field}` };
  // The agent has opened each disk file itself, so this is a block device.
  const advice = problem.endsWith('Permission denied')
    ? '. Enable device_ownership_from_security_context in the container runtime of the node'
    : '';
  return { reason: 'StartFailed', message: `${field}: ${problem}${advice}` };
}
