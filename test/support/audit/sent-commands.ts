/** Commands sent to workflows do not appear in the audit log, so tests record them for the checker. */

export interface SentCommand {
  /** `<namespace>/<name>` of the workload. */
  workload: string;
  verb: string;
  /** The target pod. Undefined means all pods. */
  pod?: string;
  /** The times just before sending and just after the response. */
  fromMs: number;
  toMs: number;
}

interface HookFailure {
  /** `workload` and `pod` are both `<namespace>/<name>`. */
  workload: string;
  pod: string;
  failedMs: number;
  /** Time of the write being checked. */
  atMs: number;
  graceMs: number;
}

/** Whether a matching command was sent after the hook failed and before the write. */
export function wasCommandSent(
  commands: readonly SentCommand[],
  verbs: readonly string[],
  { workload, pod, failedMs, atMs, graceMs }: HookFailure,
): boolean {
  const name = pod.slice(pod.indexOf('/') + 1);
  return commands.some(
    (command) =>
      verbs.includes(command.verb) &&
      command.workload === workload &&
      (command.pod === undefined || command.pod === name) &&
      command.fromMs <= atMs &&
      failedMs <= command.toMs + graceMs,
  );
}
