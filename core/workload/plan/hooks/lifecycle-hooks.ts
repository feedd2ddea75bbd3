/**
 * Evaluates a pod's lifecycle hooks (pre-delete, pre-update and post-update) and builds the moves that run them. A
 * HookRun's result counts only if it matches the pod's UID and the attempt in the pod's mark.
 */
import type { HookRun } from '../../../../crds/hook-run.ts';
import { describeUnresolved, resolveArguments, withDefaults } from '../../../hooks/arguments.ts';
import { getHookPath } from '../../../hooks/lifecycle.ts';
import { type LifecycleHookType, lifecycleRunName } from '../../../hooks/names.ts';
import { getLifecycleHookType } from '../../../hooks/new-hook-run.ts';
import { isTerminal } from '../../../hooks/phases.ts';
import { recordedMessage } from '../../../hooks/recorded-status.ts';
import { findUnansweredMetric } from '../../../hooks/unanswered.ts';
import type { Mark } from '../../../pods/marks.ts';
import { isWaitMark } from '../../../pods/marks.ts';
import { playerStateOf } from '../../../pods/player-state.ts';
import { instanceIdOf } from '../../../pods/predicates.ts';
import { holdfastCommand, temporalNamespaceFlags } from '../../../rollout/command-text.ts';
import { parseTimestampMs } from '../../../util/timestamps.ts';
import { ATTEMPT_LABEL } from '../../../well-known-keys.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Blocker, HookCommandState, HookCommandTimes, Move } from '../types.ts';
import { getBuiltInHookArguments, getHookForMark, getHookTypeForMark, getStopArguments } from './pod-hooks.ts';

export type LifecycleHookStatus =
  /** No hook is configured. */
  | { state: 'exempt' }
  | { state: 'passed' }
  /** The hook needs a new run, either its first or a retry. */
  | { state: 'unmarked' }
  /** `isAborted`: the user aborted the hook, so the run must be terminated. */
  | { state: 'waiting'; runMissing: boolean; isAborted?: boolean; isUnanswered?: boolean; sinceMs?: number }
  | { state: 'failed'; phase: string; message: string; sinceMs?: number }
  /** The hook cannot be run at all. */
  | { state: 'blocked'; blocker: Blocker };

/** The outcome for one pod: a move, a blocker, both or neither. */
export interface PodDecision {
  move?: Move;
  blocker?: Blocker;
}

export function collectDecisions(decisions: readonly PodDecision[]): { moves: Move[]; blockers: Blocker[] } {
  const moves: Move[] = [];
  const blockers: Blocker[] = [];
  for (const { move, blocker } of decisions) {
    if (move !== undefined) moves.push(move);
    if (blocker !== undefined) blockers.push(blocker);
  }
  return { moves, blockers };
}

/** The part of a mark that records why the pod was chosen. */
export type MarkPurpose = Omit<Mark, 'attempt' | 'hookRun' | 'after'>;

export const findHookRun = ({ hookRunsByPodUid }: PlanSnapshot, { uid }: PodView, mark: Mark): HookRun | undefined =>
  hookRunsByPodUid
    .get(uid)
    ?.find(({ metadata }) => metadata.name === mark.hookRun && metadata.labels?.[ATTEMPT_LABEL] === mark.attempt);

/** Whether the HookRun of the pod's mark succeeded. A skipped hook does not count. */
export const hasHookSucceeded = (snapshot: PlanSnapshot, view: PodView): boolean =>
  view.mark !== undefined && findHookRun(snapshot, view, view.mark)?.status?.phase === 'Successful';

/** Returns a blocker that names the spec field at fault if the hook cannot run for this pod. */
export function findConfigurationError(
  { input }: PlanSnapshot,
  view: PodView,
  purpose: MarkPurpose,
): Blocker | undefined {
  const hook = getHookForMark(input.workload, purpose);
  if (hook === undefined || isWaitMark(purpose)) return undefined;
  // A misconfigured hook has no run to skip.
  const block = (reason: Blocker['reason'], problem: string): Blocker => ({
    reason,
    message: `${getHookPath(getHookTypeForMark(purpose))}.${problem.replace(/\.$/, '')}; this cannot be skipped: fix it, or remove the hook from the spec.`,
    pod: view.name,
  });
  const template = input.hookTemplates[hook.templateName];
  if (template === undefined)
    return block(
      'HookTemplateMissing',
      `templateName: HookTemplate "${hook.templateName}" does not exist in this namespace`,
    );
  const builtIns = getBuiltInHookArguments(view.pod, purpose, input.revisions);
  const declared = withDefaults(template.spec.args ?? [], getStopArguments(input.workload, purpose));
  const resolution = resolveArguments(declared, hook.args ?? [], builtIns);
  if (resolution.resolved) return undefined;
  return block('HookArgumentUnresolved', `args: ${describeUnresolved(hook.templateName, resolution.unresolved)}`);
}

/** Returns the latest time of each command that applies to this pod and hook type, or 0 if there was none. */
export function getHookCommandTimes(
  commands: HookCommandState,
  pod: string,
  hookType?: LifecycleHookType,
): Required<HookCommandTimes> {
  const own = commands.pods?.[pod] ?? {};
  const hook = hookType === undefined ? undefined : commands.hooks?.[hookType];
  return {
    retriedAtMs: Math.max(commands.retriedAtMs ?? 0, own.retriedAtMs ?? 0, hook?.retriedAtMs ?? 0),
    skippedAtMs: Math.max(commands.skippedAtMs ?? 0, own.skippedAtMs ?? 0),
    abortedAtMs: Math.max(commands.abortedAtMs ?? 0, own.abortedAtMs ?? 0),
  };
}

/** Combines the run's phase with the user's retry, skip and abort commands for the named pod. */
export function evaluateLifecycleHookRun(
  snapshot: PlanSnapshot,
  pod: string,
  run: HookRun | undefined,
): LifecycleHookStatus {
  const phase = run?.status?.phase;
  if (run === undefined) return { state: 'waiting', runMissing: true };
  if (phase === 'Successful') return { state: 'passed' };
  const { retriedAtMs, skippedAtMs, abortedAtMs } = getHookCommandTimes(
    snapshot.input.gates,
    pod,
    getLifecycleHookType(run),
  );
  if (phase === undefined || !isTerminal(phase)) {
    const sinceMs = parseTimestampMs(run.metadata.creationTimestamp) || 0;
    const isAborted = sinceMs > 0 && sinceMs <= abortedAtMs && run.spec.terminate !== true;
    return {
      state: 'waiting',
      runMissing: false,
      isAborted,
      isUnanswered: findUnansweredMetric(run) !== undefined,
      sinceMs,
    };
  }
  // A command applies only to runs that had failed by the time it was issued (activities/hooks/server-clock.ts).
  const failedMs = Date.parse(run.status?.finishedAt ?? run.metadata.creationTimestamp ?? '') || 0;
  if (failedMs <= skippedAtMs) return { state: 'passed' };
  if (failedMs <= retriedAtMs) return { state: 'unmarked' };
  return { state: 'failed', phase, message: recordedMessage(run), sinceMs: failedMs };
}

/** The name depends on the resourceVersion at which the pod is marked, so each attempt gets its own run. */
const buildRunName = (view: PodView, hookType: LifecycleHookType, template: string): string =>
  lifecycleRunName({
    gate: hookType,
    podRevision: view.revision,
    instanceId: instanceIdOf(view.pod),
    templateName: template,
    attempt: view.resourceVersion,
  });

/** Builds the move that marks the pod and starts a new HookRun. */
export function buildMarkMove(
  snapshot: PlanSnapshot,
  view: PodView,
  purpose: MarkPurpose,
  reason: string,
): Extract<Move, { act: 'mark' }> {
  const hookType = getHookTypeForMark(purpose);
  const template = getHookForMark(snapshot.input.workload, purpose)?.templateName ?? '';
  const mark: Mark = { ...purpose, attempt: view.resourceVersion, hookRun: buildRunName(view, hookType, template) };
  return { act: 'mark', ...buildMoveBase(view, reason), template, mark };
}

/** Whether the `updated` mark was written for a drained pod, and not by an image patch. */
export const isWithoutRestart = ({ containers }: Mark): boolean => containers !== undefined;

/** Says why a post-update hook is due. */
export const describeOccasion = ({ revision }: PodView, mark: Mark): string =>
  isWithoutRestart(mark) ? 'to return it to service' : `after the update to ${revision}`;

/** Repeats an existing mark, which only creates its missing HookRun. */
function buildRepeatMarkMove(snapshot: PlanSnapshot, view: PodView, mark: Mark): Move {
  const template = getHookForMark(snapshot.input.workload, mark)?.templateName ?? '';
  const reason =
    mark.kind === 'updated' ? `run its hook ${describeOccasion(view, mark)}` : `HookRun ${mark.hookRun} is missing`;
  return { act: 'mark', ...buildMoveBase(view, reason), template, mark };
}

/** Handles a hook without a result: creates a missing run, terminates an aborted run, or reports the wait. */
export function planPendingHook(
  snapshot: PlanSnapshot,
  view: PodView,
  mark: Mark,
  { runMissing, isAborted, isUnanswered, sinceMs }: WaitingHook,
): PodDecision {
  if (runMissing) return { move: buildRepeatMarkMove(snapshot, view, mark) };
  const { hookRun } = mark;
  if (isAborted) return { move: { act: 'end-hook', ...buildMoveBase(view, 'the user aborted its hook'), hookRun } };
  const wait = { reason: 'GateWaiting', pod: view.name, sinceMs } as const;
  const isOccupied = playerStateOf(view.pod) === 'occupied' && mark.kind !== 'updated';
  if (isWaitMark(mark)) {
    const state = isOccupied
      ? 'has players, and waits for them to leave'
      : 'may have players, and waits for a count of 0';
    const message = `Pod ${view.name} ${state}${isUnanswered ? ', but does not answer' : ''}.`;
    return { blocker: { ...wait, message, waitsForPlayers: true } };
  }
  const message = `Pod ${view.name}${isOccupied ? ' has players, and' : ''} waits for HookRun ${hookRun}${isUnanswered ? ', which gets no answer' : ''}.`;
  return { blocker: { ...wait, message } };
}

type WaitingHook = Extract<LifecycleHookStatus, { state: 'waiting' }>;

export const buildMoveBase = ({ name, uid, resourceVersion }: PodView, reason: string) => ({
  pod: name,
  uid,
  resourceVersion,
  reason,
});

/** Returns the first part of a hook failure message. */
export function describeHookFailure(pod: string, hookRun: string, { phase, message }: FailedHook): string {
  if (message === '') return `HookRun ${hookRun} of pod ${pod} ended ${phase}`;
  return `Pod ${pod}: ${message.replace(/\.$/, '')} (HookRun ${hookRun} ended ${phase})`;
}

/** Lists the user's options after a hook failure, with an example command. */
export function describeHookRemedies({ input }: PlanSnapshot, pod: string): string {
  const namespaceFlags = temporalNamespaceFlags(input.temporalNamespace);
  return `send retry or skip, as with \`${holdfastCommand('retry', input.workload, ...namespaceFlags, `--pod ${pod}`)}\``;
}

export const buildHookFailureBlocker = (
  snapshot: PlanSnapshot,
  view: PodView,
  mark: Mark | undefined,
  status: FailedHook,
  caution?: string,
): Omit<Blocker, 'reason'> => ({
  message: `${describeHookFailure(view.name, mark?.hookRun ?? '', status)}; ${caution ? `${caution}; ` : ''}${describeHookRemedies(snapshot, view.name)}.`,
  pod: view.name,
  sinceMs: status.sinceMs,
});

type FailedHook = Extract<LifecycleHookStatus, { state: 'failed' }>;
