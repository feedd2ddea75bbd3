/** Performs a Release's plan. */
import pLimit from 'p-limit';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { annotateReleaseEvent } from '../../core/notifier/event-facts.ts';
import { toCreateFailure } from '../../core/release/member-commands.ts';
import type { ReleasePlan } from '../../core/release/planner.ts';
import type { MemberCommand } from '../../core/release/types.ts';
import { truncateText } from '../../core/util/truncate.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Release } from '../../crds/release/release.ts';
import { type ApiError, isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { hookRuns, releases } from '../../kubernetes/resource-types.ts';
import { hookRunType } from '../ports.ts';
import { cancelStepHookRun } from '../rollout/step-hooks.ts';
import type { MemberCluster } from './clusters/types.ts';
import { connectRelease, type ReleasePorts } from './ports.ts';

const CONCURRENT_COMMANDS = 10;
const CACHE_TIMEOUT_MS = 2_000;

/**
 * Stores the status before anything else, on condition that the Release has not changed since it was read. So an
 * attempt that another one has overtaken admits nothing. Returns the stored Release. @throws ApiError (retryable).
 */
export async function storeStatus(
  { client, recorder }: ReleasePorts,
  release: Release,
  { status, isChanged, events }: Pick<ReleasePlan, 'status' | 'isChanged' | 'events'>,
  signal: AbortSignal,
): Promise<Release> {
  if (!isChanged) return release;
  const stored = await client.replaceStatus(releases, { ...release, status }, { signal });
  for (const event of events)
    recordEvent(recorder, release, 'Release', { ...event, annotations: annotateReleaseEvent(status, event) });
  return stored;
}

/** Returns the stored Release. @throws ApiError (retryable). */
export async function performActions(
  ports: ReleasePorts,
  release: Release,
  plan: ReleasePlan,
  signal: AbortSignal,
): Promise<Release> {
  const clusters = connectRelease(ports, release);
  const [failure] = await sendCommands(clusters, plan.commands, signal);
  const refusal = await createHookRuns(ports, plan.hookRuns.create, signal);
  await endHookRuns(ports, plan.hookRuns, signal);
  if (failure === undefined && refusal === undefined) return release;
  const status = structuredClone(release.status ?? {});
  if (failure) status.commandFailure = toCreateFailure(failure.command, failure.cause, ports.nowMs());
  const stage = status.stages?.find(({ name }) => name === status.currentStage);
  if (stage && refusal) stage.hookFailure = refusal;
  return await storeStatus(ports, release, { status, isChanged: true, events: [] }, signal);
}

/** Returns those that could not be created. One cluster's failure does not keep an abort from the others. */
export async function sendCommands(
  clusters: Map<string, MemberCluster>,
  commands: MemberCommand[],
  signal: AbortSignal,
): Promise<{ command: MemberCommand; cause: string }[]> {
  const results = await pLimit(CONCURRENT_COMMANDS).map(commands, async (command) => {
    try {
      await clusters.get(command.cluster)?.send(command, signal);
      return [];
    } catch (error) {
      if (!(error instanceof UserFacingError)) throw error;
      return [{ command, cause: error.message }];
    }
  });
  return results.flat();
}

/** Retrying what a quota or a policy refuses would keep the workflow from taking commands. */
const isRefusal = (error: unknown): error is ApiError => isApiError(error, 'forbidden', 'invalid', 'badRequest');

/** Returns why one was refused. */
async function createHookRuns(
  { client, stores }: ReleasePorts,
  runs: HookRun[],
  signal: AbortSignal,
): Promise<string | undefined> {
  for (const run of runs) {
    try {
      await client.create(hookRunType, run, { signal });
    } catch (error) {
      if (isRefusal(error)) return truncateText(`its HookRun could not be created: ${formatErrorLine(error)}`, 500);
      if (!isApiError(error, 'alreadyExists')) throw error;
    }
    const isCached = (): boolean => stores.hookRuns.get(run.metadata) !== undefined;
    await stores.hookRuns.waitFor(isCached, { timeoutMs: CACHE_TIMEOUT_MS, signal });
  }
  return undefined;
}

async function endHookRuns(
  ports: ReleasePorts,
  { terminate, remove }: ReleasePlan['hookRuns'],
  signal: AbortSignal,
): Promise<void> {
  const onError = (error: unknown): void => {
    if (isRefusal(error)) ports.log.warn({ problem: formatErrorLine(error) }, "failed to end a Release's HookRun");
    else if (!isApiError(error, 'notFound')) throw error;
  };
  for (const {
    metadata: { namespace = '', name: hookRun },
  } of terminate)
    await cancelStepHookRun(ports, { namespace, hookRun }, { signal }).catch(onError);
  for (const { metadata } of remove)
    await ports.client.delete(hookRuns, metadata, { uid: metadata.uid, signal }).catch(onError);
}
