/** Turns the status of a VM into text that is safe to show. */

interface Phase {
  phase?: string;
  reason?: string;
  message?: string;
}

/** Reasons and messages come from the VM's pod, which must not be able to send escape sequences to a terminal. */
export const printable = (text = ''): string => text.replace(/[\p{Cc}\p{Bidi_Control}]+/gu, ' ').trim();

/** `Failed (CrashLoop): qemu exited with code 1` */
export function describePhase({ phase = 'Pending', reason, message }: Phase = {}): string {
  return printable(`${phase}${reason && reason !== phase ? ` (${reason})` : ''}${message ? `: ${message}` : ''}`);
}

/** `the disk of the target is full (TargetDiskFull)`. Empty if there is neither a reason nor a message. */
export function describeCause({ reason, message }: { reason?: string; message?: string }): string {
  return printable(reason && message ? `${message} (${reason})` : (message ?? reason));
}
