/** Finds out why qemu exited, from the QMP events and error messages that the launcher kept. */
import type { Cause } from '../failure.ts';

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
  return { reason: 'Crashed', message: `qemu ended: ${details}` };
}
