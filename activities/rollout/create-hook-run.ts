/**
 * Creates the HookRun of a step hook or a background hook. If it cannot be created, the result is a message with the
 * field path. The rollout treats that as a failed hook, and the workload keeps reconciling.
 */

import { rolloutArguments } from '../../core/hooks/arguments.ts';
import { findBackgroundProblems, isBackgroundRun } from '../../core/hooks/background.ts';
import { BEFORE_CANARY_LABEL } from '../../core/hooks/live-arguments.ts';
import { describeMeasured } from '../../core/hooks/measured.ts';
import { buildHookRun, type HookRunPurpose } from '../../core/hooks/new-hook-run.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { recordedMessage } from '../../core/hooks/recorded-status.ts';
import { describeProblems, validateHookTemplate } from '../../core/hooks/validation.ts';
import type { Finished } from '../../core/rollout/messages.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { formatStatusMessage } from '../../core/util/status-message.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { type EventRecorder, recordWarning } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { hookRuns, hookTemplates } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';
import { readPodLabel, type StepOwner } from './read-canary.ts';
import type { RolloutHookRequest, StepHookResult } from './types.ts';

/** Ties a HookRun to one rollout, so that the result of an earlier rollout is not reused. */
export const ROLLOUT_NUMBER_LABEL = 'holdfast.dev/rollout-number';
/** If the name is taken, the suffixes `.1`, `.2` and so on are tried. */
const MAX_SUFFIX = 100;

export interface StepHookPorts extends Ports {
  recorder: Pick<EventRecorder, 'record'>;
}

type Blocked = Extract<StepHookResult, { blocked: string }>;

export const blocked = (reason: string, message: string): Blocked => ({
  blocked: reason,
  message: formatStatusMessage(message),
});

export interface CreateRunParams {
  workload: StepOwner;
  hook: HookStep;
  /** The field path of `hook`. */
  path: string;
  purpose: HookRunPurpose;
  request: RolloutHookRequest;
  signal: AbortSignal;
}

/**
 * Idempotent: an existing HookRun for the same rollout, hook and attempt is found by its name and label.
 * @throws ApiError (retryable).
 */
export async function createHookRun(ports: StepHookPorts, params: CreateRunParams): Promise<StepHookResult> {
  const { workload, hook, path, purpose, request } = params;
  const template = await readTemplate(ports, params);
  if ('blocked' in template) return template;
  const { key, revision, stableRevision } = request;
  const [canary, stable] = await Promise.all([
    readPodLabel(ports, key, revision),
    readPodLabel(ports, key, stableRevision),
  ]);
  const defaults = rolloutArguments(key, { canary, stable });
  const built = buildHookRun({ template, step: hook, owner: workload, purpose, defaults });
  if ('unresolved' in built) return blocked('HookArgumentUnresolved', `${path}.args: ${built.message}`);
  const wanted = withRolloutLabels(built.hookRun, request);
  for (let suffix = 0; suffix <= MAX_SUFFIX; suffix += 1) {
    const found = await createOrFind(ports, withNameSuffix(wanted, suffix), params);
    if (found === null) continue;
    if (built.dropped.length > 0) warnDroppedArgs(ports, workload, template, built.dropped);
    return toResult(found);
  }
  return blocked('HookRunNameTaken', `No unused name found for HookRun ${wanted.metadata.name}`);
}

async function readTemplate(
  { client }: StepHookPorts,
  { hook: { templateName: name }, path, purpose, request }: CreateRunParams,
): Promise<HookTemplate | Blocked> {
  const template = await findObject(client, hookTemplates, { namespace: request.key.namespace, name });
  const subject = `${path}.templateName names HookTemplate ${name}`;
  if (template === undefined) return blocked('HookTemplateMissing', `${subject}, which does not exist`);
  const problems = validateHookTemplate(template.spec);
  if (problems.length === 0 && purpose.type === 'background') problems.push(...findBackgroundProblems(template.spec));
  if (problems.length === 0) return template;
  return blocked('HookTemplateInvalid', `${subject}, which cannot be run: ${describeProblems(problems)}`);
}

function withRolloutLabels(run: HookRun, { number, isBeforeCanary }: RolloutHookRequest): HookRun {
  const own = { [ROLLOUT_NUMBER_LABEL]: String(number), ...(isBeforeCanary && { [BEFORE_CANARY_LABEL]: 'true' }) };
  return { ...run, metadata: { ...run.metadata, labels: { ...run.metadata.labels, ...own } } };
}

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
    return isControlledBy(found, workload.metadata) && isReusable(found, wanted) ? found : null;
  }
}

/** A HookRun is reusable if this rollout created it, or if it is still running with an identical spec. */
function isReusable(found: HookRun, wanted: HookRun): boolean {
  if (found.metadata.deletionTimestamp !== undefined) return false;
  // A lost workflow run may have ended it, which is no failure.
  if (isBackgroundRun(found) && found.spec.terminate === true) return false;
  const numberOf = ({ metadata: { labels } }: HookRun) => labels?.[ROLLOUT_NUMBER_LABEL];
  if (numberOf(found) === numberOf(wanted)) return true;
  return !isTerminal(found.status?.phase) && canonicalJson(found.spec) === canonicalJson(wanted.spec);
}

function toResult(run: HookRun): StepHookResult {
  const phase = run.status?.phase;
  return { hookRun: run.metadata.name, ...(phase && { phase }), ...explainResult(run) };
}

/** Only a finished run has a message. A background hook that passes is still measuring when its rollout ends. */
export function explainResult(run: HookRun): Pick<Finished, 'message' | 'measured'> {
  const message = isTerminal(run.status?.phase) ? recordedMessage(run) : '';
  const measured = describeMeasured(run);
  return { ...(message !== '' && { message: formatStatusMessage(message) }), ...(measured.length > 0 && { measured }) };
}

/** Warns about step arguments that are ignored because the HookTemplate does not declare them. */
function warnDroppedArgs(
  { recorder }: StepHookPorts,
  workload: StepOwner,
  template: HookTemplate,
  dropped: string[],
): void {
  const message = formatStatusMessage(
    `HookTemplate ${template.metadata.name} does not declare ${dropped.join(', ')}: ignored`,
  );
  recordWarning(recorder, workload, 'CreateHookRun', { reason: 'HookArgumentDropped', message });
}
