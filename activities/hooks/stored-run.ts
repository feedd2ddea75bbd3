/**
 * Reads a HookRun and updates its status with optimistic concurrency. A status never overwrites a more advanced one,
 * regardless of which worker wrote it.
 */
import { keptMeasurementsOf } from '../../core/hooks/kept-measurements.ts';
import { describeOccasion } from '../../core/hooks/occasion.ts';
import { beginRun, isNewerRunStatus, mergeHeartbeatStatus } from '../../core/hooks/run-status.ts';
import type { HookRun, HookRunStatus } from '../../crds/hook-run.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { hookRuns, type ResourceType } from '../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import type { HookRunGone, HookRunRequest } from './types.ts';

export type HookRunClient = Pick<KubernetesClient, 'get' | 'replaceStatus'>;

const HOOK_RUNS = hookRuns as ResourceType<HookRun>;
const MAX_WRITE_ATTEMPTS = 4;

/** The requested run, or else the UID of another run with its name. A terminating run counts as absent. */
export type FoundRun = { run: HookRun } | Omit<HookRunGone, 'phase'>;

/** @throws ApiError for any error except NotFound. */
export async function findRun(
  client: HookRunClient,
  { namespace, name, uid }: HookRunRequest,
  signal?: AbortSignal,
): Promise<FoundRun> {
  const run = await findObject(client, HOOK_RUNS, { namespace, name }, { signal });
  if (run === undefined || run.metadata.deletionTimestamp !== undefined) return { liveUid: undefined };
  return run.metadata.uid === uid ? { run } : { liveUid: run.metadata.uid, occasion: describeOccasion(run) };
}

/** The run after a write. `won` is false if another writer's more advanced status was kept. */
export interface WrittenRun {
  run: HookRun;
  won: boolean;
}

/**
 * Writes `status` and returns the current run, whose spec may have changed. Returns undefined if the run is gone.
 * @throws ApiError if the outcome is unknown. The caller's retry starts with a fresh read.
 */
export async function writeStatus(
  client: HookRunClient,
  run: HookRun,
  status: HookRunStatus,
  signal?: AbortSignal,
): Promise<WrittenRun | undefined> {
  return await retryOnConflict(async (attempt) => {
    const found = attempt === 1 ? { run } : await findRun(client, toRequest(run), signal);
    if (!('run' in found)) return undefined;
    if (attempt > 1 && !isNewerRunStatus(status, found.run.status)) return { run: found.run, won: false };
    try {
      return { run: await client.replaceStatus(HOOK_RUNS, { ...found.run, status }, { signal }), won: true };
    } catch (error) {
      if (isApiError(error, 'notFound')) return undefined;
      throw error;
    }
  }, MAX_WRITE_ATTEMPTS);
}

/** Resumes from the stored status or the previous attempt's last heartbeat, whichever is more advanced. */
export function resumeStatus(run: HookRun, lastHeartbeat: HookRunStatus | undefined, nowMs: number): HookRunStatus {
  return mergeHeartbeatStatus(beginRun(run.status, nowMs), lastHeartbeat, keptMeasurementsOf(run));
}

function toRequest({ metadata }: HookRun): HookRunRequest {
  return { namespace: metadata.namespace ?? '', name: metadata.name, uid: metadata.uid ?? '' };
}
