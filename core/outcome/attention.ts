/**
 * The one verdict on whether an object needs attention. Each controller writes it as a condition, and the dashboard, the
 * CLI, Notifiers and Argo CD only read it. See docs/adr/0042-one-verdict.md.
 */
import type { Condition } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { factsOf, type Reason } from '../reasons.ts';
import { findCondition } from '../util/conditions.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import type { RolloutOutcome } from './outcome.ts';

export const NEEDS_ATTENTION = 'NeedsAttention';

export const isFailure = ({ reason }: Pick<Cause, 'reason'>): boolean => factsOf(reason).needs !== 'decision';

export function readAttention(conditions: readonly Condition[] = []): (Cause & { since?: string }) | undefined {
  const { reason, message = '', lastTransitionTime } = findCondition(conditions, NEEDS_ATTENTION, 'True') ?? {};
  return reason === undefined ? undefined : { reason, message, since: lastTransitionTime ?? undefined };
}

/**
 * `trouble` is what Holdfast keeps waiting for, although it is unlikely to end by itself. It comes before a pause, because
 * nobody should resume a canary whose pods fail.
 */
export function chooseAttention(
  { state, reason, message }: Pick<RolloutOutcome, 'state' | 'reason' | 'message'>,
  trouble?: Cause<Reason>,
): Cause | undefined {
  if (state === 'failed') return { reason, message };
  return trouble ?? (state === 'paused' && !isFailure({ reason }) ? { reason, message } : undefined);
}

/** `message` is without the ways to continue. A new reason is a new verdict, so it also renews `lastTransitionTime`. */
export function toAttentionCondition(
  { reason, message }: Cause,
  previous: readonly Condition[] | undefined,
  nowMs: number,
): Condition {
  const stored = readAttention(previous);
  const lastTransitionTime = (stored?.reason === reason && stored.since) || formatRfc3339(nowMs);
  return { type: NEEDS_ATTENTION, status: 'True', reason, message: formatStatusMessage(message), lastTransitionTime };
}

export const withoutAttention = <C extends Condition>(conditions: readonly C[] = []): C[] =>
  conditions.filter(({ type }) => type !== NEEDS_ATTENTION);
