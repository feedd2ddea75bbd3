/** Deletes the active Jobs of a finished HookRun. A rejected delete is reported and does not block the result. */
import { describeInternalError, internalErrorLogFields } from '../../core/hooks/internal-error.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { referenceTo } from '../../kubernetes/event-format.ts';
import type { EventRecorder } from '../../kubernetes/event-recorder.ts';
import type { Logger } from '../ports.ts';
import { deleteActiveJobs } from './providers/job.ts';
import type { ProviderPorts } from './providers/types.ts';

export interface LeftoverPorts {
  client: ProviderPorts['client'];
  recorder: Pick<EventRecorder, 'record'>;
  log: Pick<Logger, 'warn'>;
  /** Epoch milliseconds. */
  nowMs: () => number;
}

/** Retrying does not fix these. Causes include restricted RBAC, an admission webhook or a missing Job API. */
const PERMANENT_ERRORS = ['forbidden', 'invalid', 'badRequest', 'notFound', 'other'] as const;
/** How long transient errors may delay the result. An unavailable webhook may never recover. */
const RETRY_WINDOW_MS = 60_000;

/** @throws ApiError for a transient error within RETRY_WINDOW_MS, so that the activity is retried. */
export async function deleteLeftoverJobs(ports: LeftoverPorts, run: HookRun, signal: AbortSignal): Promise<void> {
  const { namespace = '', name, uid = '' } = run.metadata;
  try {
    await deleteActiveJobs(ports.client, { namespace, uid }, signal);
  } catch (error) {
    signal.throwIfAborted();
    if (isApiError(error) && !isApiError(error, ...PERMANENT_ERRORS) && isRecent(run, ports.nowMs())) throw error;
    const errorFields = isApiError(error) ? { err: error } : internalErrorLogFields(error);
    ports.log.warn({ ...errorFields, namespace, hookRun: name }, 'failed to delete the Jobs of a finished HookRun');
    ports.recorder.record(
      buildCleanupFailedEvent(run, isApiError(error) ? error.message : describeInternalError(error)),
    );
  }
}

/** A missing `finishedAt` counts as recent: the run was read before this attempt finished it. */
function isRecent({ status }: HookRun, nowMs: number): boolean {
  return !(nowMs - Date.parse(status?.finishedAt ?? '') >= RETRY_WINDOW_MS);
}

function buildCleanupFailedEvent(run: HookRun, message: string) {
  const note = `Failed to delete active Jobs, which will be garbage collected with the HookRun: ${message}`;
  return { regarding: referenceTo(run), type: 'Warning', reason: 'JobsNotEnded', action: 'EndJobs', note } as const;
}
