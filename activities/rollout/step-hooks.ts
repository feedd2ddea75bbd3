/** Implements the activities that create, read and terminate the HookRuns of step hooks and background hooks. */

import { describeInternalError, internalErrorLogFields } from '../../core/hooks/internal-error.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import type { Finished } from '../../core/rollout/messages.ts';
import { hashHook } from '../../core/rollout/safeguards.ts';
import { hashSteps } from '../../core/rollout/steps-hash.ts';
import { ROLLOUT_TARGETS } from '../../core/rollout/target.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { hookRuns } from '../../kubernetes/resource-types.ts';
import type { Attempt } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import { assertRolloutIsCurrent, isRolloutOver, RolloutBehindError } from './behind.ts';
import { blocked, type CreateRunParams, createHookRun, explainResult, type StepHookPorts } from './create-hook-run.ts';
import { type OwnedCanary, readCanary } from './read-canary.ts';
import type { BackgroundHookRequest, StepHookRequest, StepHookResult } from './types.ts';

/** How many activity attempts to wait for the rollout to receive an edit. */
const MAX_STALE_SPEC_ATTEMPTS = 4;

/** Retryable: the spec was edited, and the rollout has not received the change yet. */
class StaleSpecError extends Error {}

interface HookSource extends Pick<CreateRunParams, 'path' | 'purpose' | 'request'> {
  /** The field path of what the rollout has a hash of. */
  hashedPath: string;
  /** Returns undefined if the spec no longer has that hash. */
  find(canary: OwnedCanary['canary']): HookStep | undefined;
}

/** Idempotent. @throws ApiError, StaleSpecError or RolloutBehindError, all retryable. */
export function createStepHookRun(
  ports: StepHookPorts,
  request: StepHookRequest,
  attempt: Attempt,
): Promise<StepHookResult> {
  const { key, revision, stepIndex, stepsHash } = request;
  const hashedPath = ROLLOUT_TARGETS[key.kind].paths.steps;
  return createFromSpec(ports, attempt, {
    request,
    hashedPath,
    path: `${hashedPath}[${stepIndex}].hook`,
    purpose: { type: 'canary', revision, stepIndex, attempt: request.attempt },
    find: ({ steps = [], traffic }) =>
      hashSteps(steps, { traffic }) === stepsHash ? steps[stepIndex]?.hook : undefined,
  });
}

/** Idempotent. @throws ApiError, StaleSpecError or RolloutBehindError, all retryable. */
export function createBackgroundHookRun(
  ports: StepHookPorts,
  request: BackgroundHookRequest,
  attempt: Attempt,
): Promise<StepHookResult> {
  const path = ROLLOUT_TARGETS[request.key.kind].paths.backgroundHook;
  return createFromSpec(ports, attempt, {
    request,
    hashedPath: path,
    path,
    purpose: { type: 'background', revision: request.revision, attempt: request.attempt },
    find: ({ backgroundHook: hook }) => (hook && hashHook(hook) === request.hookHash ? hook : undefined),
  });
}

async function createFromSpec(ports: StepHookPorts, attempt: Attempt, source: HookSource): Promise<StepHookResult> {
  const { request, path, purpose } = source;
  try {
    const { workload, canary } = await readCanary(ports, request.key);
    if (workload?.metadata.uid !== request.uid) return blocked('WorkloadGone', 'The workload is gone');
    if (isRolloutOver(request, workload)) return blocked('RolloutOver', 'The rollout has ended');
    assertRolloutIsCurrent(ports, request, workload);
    const hook = source.find(canary);
    if (hook === undefined) return handleStaleSpec(source, attempt);
    return await createHookRun(ports, { workload, hook, path, purpose, request, signal: attempt.signal });
  } catch (error) {
    const isRetryable = isApiError(error) || error instanceof StaleSpecError || error instanceof RolloutBehindError;
    if (attempt.signal.aborted || isRetryable) throw error;
    // An internal error would recur on every retry and leave the rollout waiting with no explanation.
    const { namespace, name } = request.key;
    ports.log.warn({ ...internalErrorLogFields(error), namespace, name }, 'failed to create the HookRun of a rollout');
    return blocked('HookRunNotCreated', `${path}: its HookRun could not be created: ${describeInternalError(error)}`);
  }
}

/** The rollout normally receives the edit soon, so retry first and report only if it does not. */
function handleStaleSpec({ hashedPath }: HookSource, { number }: Attempt): StepHookResult {
  const message = `${hashedPath} was changed, and the rollout has not received the change yet`;
  if (number < MAX_STALE_SPEC_ATTEMPTS) throw new StaleSpecError(message);
  return blocked('StepsChanged', message);
}

/** Reads from the API server. The phase is `Gone` if the HookRun was deleted. @throws ApiError (retryable). */
export async function readHookResult(
  { client }: Pick<Ports, 'client'>,
  { namespace, hookRun: name }: { namespace: string; hookRun: string },
  signal: AbortSignal,
): Promise<Omit<Finished, 'hookRun'>> {
  return toHookResult(await findObject(client, hookRuns, { namespace, name }, { signal }));
}

export function toHookResult(run: HookRun | undefined): Omit<Finished, 'hookRun'> {
  if (run === undefined || run.metadata.deletionTimestamp !== undefined)
    return { phase: 'Gone', message: 'it was deleted before it finished' };
  return { phase: run.status?.phase ?? 'Pending', ...explainResult(run) };
}

/** Terminates a HookRun that is no longer needed, unless it has finished or is gone. @throws ApiError (retryable). */
export async function cancelStepHookRun(
  { client }: Pick<Ports, 'client'>,
  { namespace, hookRun: name }: { namespace: string; hookRun: string },
  { signal }: Pick<Attempt, 'signal'>,
): Promise<void> {
  try {
    const run = await client.get(hookRuns, { namespace, name }, { signal });
    if (isTerminal(run.status?.phase) || run.spec.terminate === true) return;
    const patch = mergePatch({ uid: run.metadata.uid }, { spec: { terminate: true } });
    await client.patch(hookRuns, { namespace, name }, patch, { signal });
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
  }
}
