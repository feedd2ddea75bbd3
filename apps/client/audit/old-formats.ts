/**
 * Tells where the notes of a history begin. Releases before 0.6.0 wrote none, so the audit describes their commands from
 * the signals and updates. A run that was open at that upgrade has notes from its patch marker on.
 */
import { NOTES_PATCH } from '../../../core/audit/old-formats.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { decode } from './event-facts.ts';
import type { HistoryEvent } from './types.ts';

/** A rollout of this workflow version or a later one has notes from its start, and no marker. */
const NOTES_ROLLOUT_VERSION = 10;

export function beginsNotes(event: HistoryEvent): boolean {
  const patch = event.markerRecordedEventAttributes?.details?.['patch-data']?.payloads?.[0];
  if (patch) return fieldsOf(decode(patch)).id === NOTES_PATCH;
  const input = event.workflowExecutionStartedEventAttributes?.input?.payloads?.[0];
  return input !== undefined && Number(fieldsOf(fieldsOf(decode(input)).start).rulesVersion) >= NOTES_ROLLOUT_VERSION;
}
