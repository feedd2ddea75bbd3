/** Runs the hook of a stage as a HookRun that the Release owns. */
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import { releaseArguments } from '../hooks/arguments.ts';
import { buildHookRun } from '../hooks/new-hook-run.ts';
import { isTerminal } from '../hooks/phases.ts';
import { recordedMessage } from '../hooks/recorded-status.ts';
import { describeProblems, validateHookTemplate } from '../hooks/validation.ts';
import { describeHookFailure } from '../rollout/hook-step.ts';
import { shortHash } from '../util/hash.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import { ATTEMPT_LABEL } from '../well-known-keys.ts';
import { type Draft, reopenStage, type StageDraft, skipKey, skipsChecks, timeOf, type Wait } from './draft.ts';

/** Enough for every stage of the last version. */
const KEPT_HOOK_RUNS = 40;

export const hookOf = (draft: Draft, { spec }: StageDraft): HookStep | undefined =>
  skipsChecks(draft) || draft.skipped.has(skipKey('hook', spec.name)) ? undefined : (spec.hook ?? undefined);

/** Returns why the stage's HookRun could not be created, if the stage still needs one. */
export function findHookProblem(draft: Draft, stage: StageDraft): string | undefined {
  const hook = hookOf(draft, stage);
  const { phase } = stage.status;
  if (hook === undefined || phase === 'Pause' || phase === 'Confirming' || findRun(draft, stage)) return undefined;
  const built = build(draft, stage, hook, '');
  return typeof built === 'string' ? built : undefined;
}

function build(draft: Draft, { index, spec }: StageDraft, step: HookStep, name: string): HookRun | string {
  const { release: owner, status } = draft;
  const field = `spec.stages[${index}].hook`;
  const subject = `${field}.templateName names HookTemplate ${step.templateName}`;
  const template = draft.findHookTemplate(step.templateName);
  if (template === undefined) return `${subject}, which does not exist`;
  const problems = validateHookTemplate(template.spec);
  if (problems.length > 0) return `${subject}, which cannot be run: ${describeProblems(problems)}`;
  const defaults = releaseArguments({
    ReleaseName: owner.metadata.name,
    ReleaseVersion: owner.spec.version,
    StageName: spec.name,
  });
  const purpose = { type: 'release', name, attempt: status.hookRuns ?? 0 } as const;
  const cause = `stage ${spec.name} of version ${owner.spec.version}`;
  const built = buildHookRun({ template, step, owner, purpose, cause, defaults });
  return 'unresolved' in built ? `${field}.args: ${built.message}` : built.hookRun;
}

const findRun = ({ hookRuns }: Draft, { status }: StageDraft): HookRun | undefined =>
  hookRuns.find(({ metadata }) => metadata.name === status.hookRun);

/** Stores the result in the stage's status, where it outlasts the HookRun. */
export function recordHookResult(draft: Draft, stage: StageDraft): void {
  const { status } = stage;
  const run = findRun(draft, stage);
  const phase = run?.status?.phase ?? 'Pending';
  // Also in the pause, which 0.9.0 began without this field.
  if (phase === 'Successful') status.hookPassed = true;
  if (status.phase !== 'Hook') return;
  if (phase === 'Successful' || hookOf(draft, stage) === undefined) {
    status.phase = 'Pause';
    delete status.hookFailure;
    if (status.interrupted) reopenStage(stage);
    return;
  }
  const failure = describeHookFailure(status.hookRun, phase, run && recordedMessage(run));
  if (failure !== undefined) status.hookFailure ??= formatStatusMessage(failure).replace(/\.$/, '');
}

/** The name is stored before the HookRun is created. One that is deleted before it has a result runs again. */
export function runHook(draft: Draft, stage: StageDraft, hook: HookStep): Wait {
  const { status, spec } = stage;
  if (status.hookRun === undefined) {
    const { name, uid = '' } = draft.release.metadata;
    draft.status.hookRuns = (draft.status.hookRuns ?? 0) + 1;
    status.hookRun = `release-${name}-${spec.name}-${shortHash(uid).slice(0, 5)}-${draft.status.hookRuns}`;
    status.startTime ??= timeOf(draft);
  }
  const built = findRun(draft, stage) ? undefined : build(draft, stage, hook, status.hookRun);
  if (typeof built === 'object') draft.newHookRun = built;
  const message = `Stage ${spec.name} is waiting for hook ${hook.templateName} (HookRun ${status.hookRun})`;
  return { reason: 'RunningHook', message, verbs: ['skip'] };
}

export function findUnwantedHookRuns(draft: Draft): { terminate: HookRun[]; remove: HookRun[] } {
  const { hookRuns, status, stages } = draft;
  const awaited = stages.filter((stage) => stage.status.phase === 'Hook' && status.abort === undefined);
  const others = hookRuns.filter(({ metadata }) => !awaited.some((stage) => stage.status.hookRun === metadata.name));
  const isOld = ({ metadata }: HookRun): boolean =>
    Number(metadata.labels?.[ATTEMPT_LABEL]) <= (status.hookRuns ?? 0) - KEPT_HOOK_RUNS;
  return {
    terminate: others.filter((run) => !isTerminal(run.status?.phase) && run.spec.terminate !== true),
    remove: others.filter((run) => isTerminal(run.status?.phase) && isOld(run) && !run.metadata.deletionTimestamp),
  };
}
