/** Explains the end of a container that did not exit by itself. */

/** Higher codes stand for a signal, and 255 for a container that the runtime did not find after a reboot. */
const MAX_OWN_EXIT_CODE = 128;

/** The termination message of a killed container is only the end of its log, and does not tell the cause. */
export function describeKill(
  name: string,
  { exitCode = 0, reason }: { exitCode?: number; reason?: string },
): string | undefined {
  if (reason === 'OOMKilled') return `Container ${name} was killed for lack of memory`;
  if (exitCode <= MAX_OWN_EXIT_CODE) return undefined;
  return `Container ${name} was ended by a signal or a restart of its node (exit code ${exitCode})`;
}
