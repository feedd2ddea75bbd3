/**
 * Tells where the notes of a history begin. A run with the format memo has them from its start, and an earlier run from
 * its patch marker on. Releases before 0.6.0 wrote none, so the audit describes their commands from the signals and updates.
 */
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { hasFormat } from '../../../workflows/old-formats.ts';
import { decode } from './event-facts.ts';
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
  const input = started?.input?.payloads?.[0];
  return input !== undefined && Number(fieldsOf(fieldsOf(decode(input)).start).rulesVersion) >= NOTES_ROLLOUT_VERSION;
}
