/**
 * Shortens status messages. A message lists every way to continue, for readers of `kubectl describe`. A user interface
 * offers one way instead, once.
 */
import { withoutResumeHint } from '../rollout/view.ts';

const COMMAND_HINT = /; (?:run the hook again|end it now|change the template, or start again) with .*$/s;
const ABORT_HINT = /; retry or change the template to continue\.?$/;
/** The error of `holdfast.dev/write-paused` follows the last way to resume. */
const AFTER_HINT = /(?:\/resume: \S+\/\d+|\.paused: false)\. (.+)$/;

export function withoutHints(message: string): string {
  const cause = withoutResumeHint(message.replace(COMMAND_HINT, '').replace(ABORT_HINT, ''));
  return cause.replace(/ is paused since \S+Z/, ' is paused').replace(/\.$/, '');
}

export const textAfterHints = (message: string): string => AFTER_HINT.exec(message)?.[1] ?? '';

/** Condition reasons that repeat the state of the rollout workflow: it is paused or aborted. */
export const HALTED_ROLLOUT_REASONS: ReadonlySet<string> = new Set([
  'PausedByCanaryPauseStep',
  'PausedByStepBasedHook',
  'PausedByUser',
  'PausedByLostRun',
  'HookFailed',
  'RolloutAborted',
]);
