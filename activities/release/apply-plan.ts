/** Performs a Release's plan. */
import pLimit from 'p-limit';
import { UserFacingError } from '../../core/errors.ts';
import { toCreateFailure } from '../../core/release/member-commands.ts';
import type { ReleasePlan } from '../../core/release/planner.ts';
import type { MemberCommand } from '../../core/release/types.ts';
import type { Release } from '../../crds/release/release.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { referenceTo } from '../../kubernetes/event-format.ts';
import { hookRuns, releases } from '../../kubernetes/resource-types.ts';
import { hookRunType } from '../ports.ts';
import { cancelStepHookRun } from '../rollout/step-hooks.ts';
import type { MemberCluster } from './clusters/types.ts';
import { connect, keyOf, type ReleasePorts } from './ports.ts';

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
  for (const { type, reason, message: note } of events)
    recorder.record({ regarding: referenceTo(release), type, reason, action: 'Release', note });
  return stored;
}

/** Returns the stored Release. @throws ApiError (retryable). */
export async function performActions(
  ports: ReleasePorts,
  release: Release,
  plan: ReleasePlan,
  signal: AbortSignal,
): Promise<Release> {
  const clusters = connect(ports, keyOf(release).namespace, release.spec.clusters);
  const [failure] = await sendCommands(clusters, plan.commands, signal);
  await changeHookRuns(ports, plan.hookRuns, signal);
  if (failure === undefined) return release;
  const commandFailure = toCreateFailure(failure.command, failure.cause, ports.nowMs());
  const status = { ...release.status, commandFailure };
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

async function changeHookRuns(
  ports: ReleasePorts,
  { create, terminate, remove }: ReleasePlan['hookRuns'],
  signal: AbortSignal,
): Promise<void> {
  const { client, stores } = ports;
  for (const run of create) {
    await client.create(hookRunType, run, { signal }).catch(ignore('alreadyExists'));
    const isCached = (): boolean => stores.hookRuns.get(run.metadata) !== undefined;
    await stores.hookRuns.waitFor(isCached, { timeoutMs: CACHE_TIMEOUT_MS, signal });
  }
  for (const { metadata } of terminate)
    await cancelStepHookRun(ports, { namespace: metadata.namespace ?? '', hookRun: metadata.name }, { signal });
  for (const { metadata } of remove)
    await client.delete(hookRuns, metadata, { uid: metadata.uid, signal }).catch(ignore('notFound'));
}

const ignore =
  (kind: 'alreadyExists' | 'notFound') =>
  (error: unknown): void => {
    if (!isApiError(error, kind)) throw error;
  };
