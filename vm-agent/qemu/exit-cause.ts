/** Finds out why qemu exited, from the QMP events and error messages that the launcher kept. */
import { diskField } from '../disk/data-disks.ts';
import type { Cause } from '../failure.ts';
import { dataDiskOfNode } from './data-disks.ts';

export const CONTAINER_STOPPED: Cause = { reason: 'ContainerStopped' };

const SHUTDOWN_CAUSES: ReadonlyMap<string, Cause> = new Map([
  ['guest-shutdown', { reason: 'GuestShutdown' }],
  ['guest-reset', { reason: 'GuestReboot' }],
  ['guest-panic', { reason: 'GuestPanicked', message: 'The guest kernel panicked.' }],
  // When a node shuts down, its init system can send SIGTERM to qemu before the launcher gets one.
  ['host-signal', CONTAINER_STOPPED],
]);

export function exitCause(output: string): Cause {
  const lines = output.split('\n').map((line) => line.trim());
  if (lines.includes('container stopped')) return CONTAINER_STOPPED;
  const event = lines.find((line) => line.includes('"SHUTDOWN"')) ?? '';
  const cause = SHUTDOWN_CAUSES.get(/"reason": *"([\w-]+)"/.exec(event)?.[1] ?? '');
  if (cause) return cause;
  const errors = lines.filter((line) => line !== '' && !line.startsWith('{'));
  const details = errors.slice(-4).join('; ');
  if (/host NUMA nodes|taskset: /.test(details))
    return { reason: 'NumaNoFit', message: `spec.numa cannot be applied on this node: ${details}` };
  if (/unable to find CPU model|doesn't support requested features|CPU model '.*' requires/.test(details))
    return { reason: 'CpuModelUnsupported', message: `spec.cpuModel cannot be used on this node: ${details}` };
  return findDiskCause(errors) ?? { reason: 'Crashed', message: `qemu ended: ${details}` };
}

/** qemu begins an error about an argument with that argument. */
const DISK_ERROR = /: -(?:blockdev \{"node-name":"([\w-]+)".*\}|device virtio-blk-pci,\S*drive=([\w-]+)\S*): (.+)/;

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
