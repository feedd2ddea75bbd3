/**
 * Tells where the notes of a history begin. A run with the format memo has them from its start, and an earlier run from
 * its patch marker on. Releases before 0.6.0 wrote none, so the audit describes their commands from the signals and updates.
 */
import { type Fields, fieldsOf } from '../../core/util/plain-json.ts';
import { hasFormat } from '../../workflows/old-formats.ts';
import { decode, readInput } from './event-facts.ts';
import type { HistoryEvent } from './types.ts';

/** The ID of that marker. */
export const NOTES_PATCH = '0.6.0';

/** A rollout of this workflow version or a later one has notes from its start, and no marker. */
const NOTES_ROLLOUT_VERSION = 10;

export function beginsNotes(event: HistoryEvent): boolean {
  const patch = event.markerRecordedEventAttributes?.details?.['patch-data']?.payloads?.[0];
  if (patch) return fieldsOf(decode(patch)).id === NOTES_PATCH;
  const started = event.workflowExecutionStartedEventAttributes;
  if (hasFormat(started?.memo?.fields ?? undefined)) return true;
  return Boolean(started) && Number(fieldsOf(readInput(event).start).rulesVersion) >= NOTES_ROLLOUT_VERSION;
}

/** The occasion of a hook from 0.10 or earlier has its pod only at the end of its subject. */
export const readOldHookPod = ({ subject }: Fields): string | undefined =>
  typeof subject === 'string' ? / pod `([^`]+)`$/.exec(subject)?.[1] : undefined;
