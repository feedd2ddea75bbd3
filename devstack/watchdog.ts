/**
 * Kills a stack's servers when their parent process exits. A shell in a separate session reads a pipe that only the
 * parent holds. The kernel closes that pipe when the parent dies, even by SIGKILL.
 */
import { spawn } from 'node:child_process';

const SCRIPT = `
trap '' INT TERM HUP
groups=
while read -r op group; do
  rest=
  for known in $groups; do [ "$known" = "$group" ] || rest="$rest $known"; done
  groups=$rest
  [ "$op" = add ] && groups="$groups $group"
done
for group in $groups; do kill -s KILL -- "-$group" 2>/dev/null; done
`;

export interface Watchdog {
  /** Registers a process group to kill when the parent exits. */
  add(group: number): void;
  /** Unregisters a group that has exited, because its ID may be reused. */
  remove(group: number): void;
  close(): void;
}

/** Starts the watchdog; it ends on `close` or with this process. */
export function startWatchdog(): Watchdog {
  const shell = spawn('/bin/sh', ['-c', SCRIPT], { detached: true, stdio: ['pipe', 'ignore', 'ignore'], cwd: '/' });
  shell.unref();
  const { stdin } = shell;
  stdin.on('error', () => {});
  return {
    add: (group) => void stdin.write(`add ${group}\n`),
    remove: (group) => void (stdin.writable && stdin.write(`remove ${group}\n`)),
    close: () => void stdin.end(),
  };
}
