/** Writes and reads a rollout's result as an annotation on its ControllerRevision. */

import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { isFields, itemsOf, parseObject } from '../util/plain-json.ts';
import { truncateToBytes, utf8ByteLength } from '../util/status-message.ts';
import { EARLIER_ROLLOUTS_ANNOTATION, ROLLOUT_SUMMARY_ANNOTATION } from '../well-known-keys.ts';
import type { RolloutResult, StepLogEntry } from './types.ts';

/** An object's annotations share 256 KiB, and a workload keeps many revisions. */
const MAX_SUMMARY_BYTES = 8 * 1024;
const MAX_TEXT_BYTES = 200;

/** Drops entries from the middle of a long step log until the JSON fits. `left` is the number of dropped entries. */
export function summaryText(result: RolloutResult): string {
  const whole = JSON.stringify(result);
  if (utf8ByteLength(whole) <= MAX_SUMMARY_BYTES) return whole;
  const steps = result.steps.map(truncateEntry);
  for (let kept = steps.length; kept > 0; kept -= 1) {
    const text = JSON.stringify({ ...result, steps: firstAndLast(steps, kept), left: steps.length - kept });
    if (utf8ByteLength(text) <= MAX_SUMMARY_BYTES) return text;
  }
  return JSON.stringify({ ...result, steps: [], left: steps.length });
}

const truncateEntry = (entry: StepLogEntry): StepLogEntry => ({
  ...entry,
  what: truncateToBytes(entry.what, MAX_TEXT_BYTES),
  ...(entry.by === undefined ? {} : { by: truncateToBytes(entry.by, MAX_TEXT_BYTES) }),
  ...(entry.reason === undefined ? {} : { reason: truncateToBytes(entry.reason, MAX_TEXT_BYTES) }),
});

const firstAndLast = <T>(list: T[], kept: number): T[] => [
  ...list.slice(0, Math.floor(kept / 2)),
  ...list.slice(list.length - Math.ceil(kept / 2)),
];

/** Undefined if the annotation is absent or malformed. */
export const readSummary = ({ metadata }: ControllerRevision): RolloutResult | undefined =>
  parseObject(metadata.annotations?.[ROLLOUT_SUMMARY_ANNOTATION]) as RolloutResult | undefined;

/** Those of the last rollouts to this revision, newest first. */
export function readSummaries(revision: ControllerRevision): RolloutResult[] {
  const earlier = parseObject(revision.metadata.annotations?.[EARLIER_ROLLOUTS_ANNOTATION])?.rollouts;
  return [readSummary(revision), ...itemsOf(earlier)].filter(isFields) as unknown as RolloutResult[];
}
