import { findCondition } from '../../core/util/conditions.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import { type Badge, TONES, type Tone } from '../protocol/pages.ts';

/** The phases and outcomes of hooks, rollouts, releases, moves and backups. Any other is in progress. */
const TONE_BY_PHASE: Readonly<Record<string, Tone>> = {
  Successful: 'healthy',
  Completed: 'healthy',
  Failed: 'failed',
  Error: 'failed',
  Inconclusive: 'failed',
  Aborted: 'failed',
  Halted: 'failed',
  Lost: 'failed',
  Unknown: 'failed',
  Blocked: 'waiting',
  Paused: 'waiting',
  Pending: 'queued',
  Terminated: 'idle',
  Skipped: 'idle',
  Superseded: 'idle',
  RolledBack: 'idle',
};

export const badgeOf = (phase: string): Badge => ({
  tone: TONE_BY_PHASE[phase] ?? 'progressing',
  label: toWords(phase),
});

/** `HookFailed` becomes `Hook failed`. */
export const toWords = (reason: string): string =>
  reason.replace(/(?<=[a-z])[A-Z](?=[a-z])/g, (letter) => ` ${letter.toLowerCase()}`);

export const urgencyOf = ({ tone }: Badge): number => TONES.indexOf(tone);

/** When the condition of this type last changed, if it has this status. */
export const findSince = (conditions: readonly Condition[] = [], type: string, status: string): string | undefined =>
  findCondition(conditions, type, status)?.lastTransitionTime ?? undefined;
