/** Turns the controller's verdict into the status of a row. Otherwise only an outage or a stale status makes a row need attention. */

import type { Cause } from '../../../core/cause.ts';
import { isFailure, readAttention } from '../../../core/outcome/attention.ts';
import { toSummary } from '../../../core/outcome/waiting.ts';
import { factsOf } from '../../../core/reasons.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { printable } from '../../../core/util/printable.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { type Badge, type Row, type Status, TONES } from './types.ts';

/** `HookFailed` becomes `Hook failed`. */
export const toWords = (reason: string): string =>
  reason.replace(/(?<=[a-z])[A-Z](?=[a-z])/g, (letter) => ` ${letter.toLowerCase()}`);

/** When the condition of this type last changed, if it has this status. */
export const findSince = (conditions: readonly Condition[] = [], type: string, status: string): string | undefined =>
  findCondition(conditions, type, status)?.lastTransitionTime ?? undefined;

/** `fallback` applies if the conditions have no verdict. */
export function readVerdict(conditions: readonly Condition[] | undefined, fallback?: Cause): Status | undefined {
  const attention: (Cause & { since?: string }) | undefined = readAttention(conditions) ?? fallback;
  if (attention === undefined) return undefined;
  const reason = printable(attention.reason);
  return {
    tone: isFailure(attention) ? 'failed' : 'waiting',
    label: factsOf(reason).label ?? toWords(reason),
    reason,
    message: printable(toSummary(attention.message)),
    since: attention.since ?? findSince(conditions, 'Stalled', 'True') ?? findSince(conditions, 'Paused', 'True'),
  };
}

/** The verdict, if it is a failure that has not stalled the object. No other condition then reports it. */
export function readTrouble(conditions: readonly Condition[] | undefined): Cause | undefined {
  const attention = readAttention(conditions);
  return attention && isFailure(attention) && !findCondition(conditions, 'Stalled', 'True') ? attention : undefined;
}

/** A line for the page of one object. Empty without trouble. */
export function describeTrouble(conditions: readonly Condition[] | undefined): string {
  const trouble = readTrouble(conditions);
  return trouble ? printable(`Needs attention: ${toSummary(trouble.message)} (${trouble.reason})`) : '';
}

export const needsAttention = ({ tone }: Badge): boolean => tone === 'failed' || tone === 'waiting';

export const urgencyOf = ({ tone }: Badge): number => TONES.indexOf(tone);

let collator: Intl.Collator | undefined;
/** Made on first use, because it takes a twentieth of a short command's time. */
function compare(a: string, b: string): number {
  collator ??= new Intl.Collator('en', { numeric: true });
  return collator.compare(a, b);
}

export const troubleFirst = (a: Row, b: Row): number =>
  urgencyOf(a.status) - urgencyOf(b.status) ||
  Number(b.kind === 'Release') - Number(a.kind === 'Release') ||
  compare(a.namespace, b.namespace) ||
  compare(a.name, b.name);
