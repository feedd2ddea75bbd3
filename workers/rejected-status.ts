/**
 * API servers before 1.33 validate the whole object on a status write. An object that was stored under a less strict CRD
 * then gets no status at all, and an event is the only place left to name the invalid field.
 */

import type { RecorderPorts } from '../activities/ports.ts';
import { isApiError } from '../kubernetes/errors.ts';
import { type EventRecorder, recordWarning } from '../kubernetes/event-recorder.ts';
import { type TimedWrite, withWriteTimer } from './metrics/write-timer.ts';

/** Returns `ports` with a client that records a Warning event for each status write that fails validation. */
export function withRejectedStatusEvents<P extends Pick<RecorderPorts, 'client' | 'recorder'>>(ports: P): P {
  return { ...ports, client: withWriteTimer(ports.client, [(write) => reportRejectedStatus(ports.recorder, write)]) };
}

function reportRejectedStatus(recorder: Pick<EventRecorder, 'record'>, write: TimedWrite): void {
  if (write.verb !== 'replaceStatus' || !isApiError(write.error, 'invalid')) return;
  const { apiVersion = '', kind = '', metadata } = write.object;
  recordWarning(recorder, { apiVersion, kind, metadata }, 'Report', {
    reason: 'StatusWriteRejected',
    message: `The status is out of date, because the API server rejects the object until this is fixed: ${write.error.message}`,
  });
}
