/**
 * API servers before 1.33 validate the whole object on a status write. An object that was stored under a less strict CRD
 * then gets no status at all, and an event is the only place left to name the invalid field.
 */
import { isApiError } from '../kubernetes/errors.ts';
import { referenceTo } from '../kubernetes/event-format.ts';
import type { EventRecorder } from '../kubernetes/event-recorder.ts';
import type { TimedWrite } from './metrics/write-timer.ts';

/** Records a Warning event if `write` is a status write that failed validation. */
export function reportRejectedStatus(recorder: Pick<EventRecorder, 'record'>, write: TimedWrite): void {
  if (write.verb !== 'replaceStatus' || !isApiError(write.error, 'invalid')) return;
  const { apiVersion = '', kind = '', metadata } = write.object;
  recorder.record({
    regarding: referenceTo({ apiVersion, kind, metadata }),
    type: 'Warning',
    reason: 'StatusWriteRejected',
    action: 'Report',
    note: `The status is out of date, because the API server rejects the object until this is fixed: ${write.error.message}`,
  });
}
