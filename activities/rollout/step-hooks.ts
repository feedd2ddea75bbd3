/**
 * Implements `createStepHookRun` and `cancelStepHookRun` for canary steps. If the HookRun cannot be created, the result
 * is a message with the field path. The rollout pauses with that message, and the workload keeps reconciling.
 */

import { describeInternalError, internalErrorLogFields } from '../../core/hooks/internal-error.ts';
import { buildHookRun } from '../../core/hooks/new-hook-run.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { describeProblems, validateHookTemplate } from '../../core/hooks/validation.ts';
import { hashSteps } from '../../core/rollout/steps-hash.ts';
import { ROLLOUT_TARGETS } from '../../core/rollout/target.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { formatStatusMessage } from '../../core/workload/status/message.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { referenceTo } from '../../kubernetes/event-format.ts';
import type { EventRecorder } from '../../kubernetes/event-recorder.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { hookRuns, hookTemplates } from '../../kubernetes/resource-types.ts';
import type { Attempt } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import { readSteps, type StepOwner } from './read-steps.ts';
import type { RolloutKey, StepHookRequest, StepHookResult } from './types.ts';

/** Ties a HookRun to one rollout, so that the result of an earlier rollout is not reused. */
export const ROLLOUT_NUMBER_LABEL = 'holdfast.dev/rollout-number';
/** How many activity attempts to wait for the rollout to receive edited steps. */
const MAX_STALE_STEPS_ATTEMPTS = 4;
/** If the name is taken, the suffixes `.1`, `.2` and so on are tried. */
const MAX_SUFFIX = 100;

export interface StepHookPorts extends Ports {
  recorder: Pick<EventRecorder, 'record'>;
}

/** Retryable: the steps were edited, and the rollout has not received the change yet. */
class StaleStepsError extends Error {}

type Blocked = Extract<StepHookResult, { blocked: string }>;

const blocked = (reason: string, message: string): Blocked => ({
  blocked: reason,
  message: formatStatusMessage(message),
});

/**
 * Idempotent: an existing HookRun for the same rollout, step and attempt is found by its name and label.
 * @throws ApiError or StaleStepsError, both retryable.
 */
export async function createStepHookRun(
  ports: StepHookPorts,
  request: StepHookRequest,
  attempt: Attempt,
): Promise<StepHookResult> {
  try {
    return await createOnce(ports, request, attempt);
  } catch (error) {
    if (attempt.signal.aborted || isApiError(error) || error instanceof StaleStepsError) throw error;
    // An internal error would recur on every retry and leave the rollout waiting with no explanation.
    const { namespace, name } = request.key;
    ports.log.warn({ ...internalErrorLogFields(error), namespace, name }, 'failed to create the HookRun of a step');
    const path = hookPathOf(request);
    return blocked('HookRunNotCreated', `${path}: its HookRun could not be created: ${describeInternalError(error)}`);
  }
}

async function createOnce(ports: StepHookPorts, request: StepHookRequest, attempt: Attempt): Promise<StepHookResult> {
  const { workload, steps } = await readSteps(ports, request.key);
  if (workload?.metadata.uid !== request.uid) return blocked('WorkloadGone', 'The workload is gone');
  const step = hashSteps(steps) === request.stepsHash ? steps[request.stepIndex]?.hook : undefined;
  if (step === undefined) return await handleStaleSteps(request, attempt);
  const template = await readTemplate(ports, step, request);
  if ('blocked' in template) return template;
  return await createRun(ports, { workload, template, step, request, signal: attempt.signal });
}

const stepsPathOf = ({ kind }: RolloutKey): string => ROLLOUT_TARGETS[kind].paths.steps;

const hookPathOf = ({ key, stepIndex }: StepHookRequest): string => `${stepsPathOf(key)}[${stepIndex}].hook`;

/** The rollout normally receives the edit soon, so retry first and report only if it does not. */
async function handleStaleSteps({ key }: StepHookRequest, { number }: Attempt): Promise<StepHookResult> {
  const message = `${stepsPathOf(key)} was changed, and the rollout has not received the change yet`;
  if (number < MAX_STALE_STEPS_ATTEMPTS) throw new StaleStepsError(message);
  return blocked('StepsChanged', message);
}

async function readTemplate(
  { client }: StepHookPorts,
  { templateName: name }: HookStep,
  request: StepHookRequest,
): Promise<HookTemplate | Blocked> {
  const { namespace } = request.key;
  const path = `${hookPathOf(request)}.templateName`;
  try {
    const template = await client.get(hookTemplates, { namespace, name });
    const problems = validateHookTemplate(template.spec);
    if (problems.length === 0) return template;
    return blocked(
      'HookTemplateInvalid',
      `${path} names HookTemplate ${name}, which cannot be run: ${describeProblems(problems)}`,
    );
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
    return blocked('HookTemplateMissing', `${path} names HookTemplate ${name}, which does not exist`);
  }
}

interface CreateRunParams {
  workload: StepOwner;
  template: HookTemplate;
  step: HookStep;
  request: StepHookRequest;
  signal: AbortSignal;
}

async function createRun(ports: StepHookPorts, params: CreateRunParams): Promise<StepHookResult> {
  const { workload, template, step, request } = params;
  const { revision, stepIndex, attempt } = request;
  const built = buildHookRun({
    template,
    step,
    owner: workload,
    purpose: { type: 'canary', revision, stepIndex, attempt },
  });
  if ('unresolved' in built) {
    return blocked('HookArgumentUnresolved', `${hookPathOf(request)}.args: ${built.message}`);
  }
  const wanted = withRolloutNumber(built.hookRun, request.number);
  for (let suffix = 0; suffix <= MAX_SUFFIX; suffix += 1) {
    const found = await createOrFind(ports, withNameSuffix(wanted, suffix), params);
    if (found === null) continue;
    if (built.dropped.length > 0) warnDroppedArgs(ports, workload, template, built.dropped);
    return toResult(found);
  }
  return blocked('HookRunNameTaken', `No unused name found for HookRun ${wanted.metadata.name}`);
}

const withRolloutNumber = (run: HookRun, number: number): HookRun => ({
  ...run,
  metadata: { ...run.metadata, labels: { ...run.metadata.labels, [ROLLOUT_NUMBER_LABEL]: String(number) } },
});

const withNameSuffix = (run: HookRun, suffix: number): HookRun =>
  suffix === 0 ? run : { ...run, metadata: { ...run.metadata, name: `${run.metadata.name}.${suffix}` } };

/** Returns null if the name is taken by a HookRun that has another owner or is not reusable. */
async function createOrFind(
  { client }: StepHookPorts,
  wanted: HookRun,
  { workload, signal }: CreateRunParams,
): Promise<HookRun | null> {
  try {
    return await client.create(hookRuns, wanted, { signal });
  } catch (error) {
    if (!isApiError(error, 'alreadyExists')) throw error;
    const found = await client.get(hookRuns, wanted.metadata, { signal });
    return isControlledBy(found, workload.metadata.uid) && isReusable(found, wanted) ? found : null;
  }
}

/** A HookRun is reusable if this rollout created it, or if it is still running with an identical spec. */
function isReusable(found: HookRun, wanted: HookRun): boolean {
  if (found.metadata.deletionTimestamp !== undefined) return false;
  const numberOf = ({ metadata: { labels } }: HookRun) => labels?.[ROLLOUT_NUMBER_LABEL];
  if (numberOf(found) === numberOf(wanted)) return true;
  return !isTerminal(found.status?.phase) && canonicalJson(found.spec) === canonicalJson(wanted.spec);
}

function toResult({ metadata, status }: HookRun): StepHookResult {
  const { phase, message } = status ?? {};
  return {
    hookRun: metadata.name,
    ...(phase === undefined ? {} : { phase }),
    ...(message === undefined ? {} : { message: formatStatusMessage(message) }),
  };
}

/** Warns about step arguments that are ignored because the HookTemplate does not declare them. */
function warnDroppedArgs(
  { recorder }: StepHookPorts,
  workload: StepOwner,
  template: HookTemplate,
  dropped: string[],
): void {
  const note = formatStatusMessage(
    `HookTemplate ${template.metadata.name} does not declare ${dropped.join(', ')}: ignored`,
  );
  const regarding = referenceTo(workload);
  recorder.record({ regarding, type: 'Warning', reason: 'HookArgumentDropped', action: 'CreateHookRun', note });
}

/** Terminates a HookRun that is no longer needed, unless it has finished or is gone. @throws ApiError (retryable). */
export async function cancelStepHookRun(
  { client }: Pick<Ports, 'client'>,
  { namespace, hookRun: name }: { namespace: string; hookRun: string },
  { signal }: Attempt,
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
