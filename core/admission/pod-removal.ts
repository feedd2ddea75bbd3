import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isOpen } from '../claims/claim.ts';
import { advanceStop, type NextRun } from '../game-stop/advance.ts';
import { hookCauseOf } from '../game-stop/hook.ts';
import { describePlayers, listStopWarnings } from '../game-stop/last-check.ts';
import { coversOccasion, type Occasion, occasionOfMark, toOccasion } from '../game-stop/occasion.ts';
import { readServer } from '../game-stop/server.ts';
import type { Grounds, Stop, StopRun } from '../game-stop/types.ts';
import { getHookPath } from '../hooks/lifecycle.ts';
import { isWaitRun } from '../hooks/names.ts';
import { getLifecycleHookType } from '../hooks/new-hook-run.ts';
import { isTerminal } from '../hooks/phases.ts';
import { isPlayerGuard } from '../kinds.ts';
import { hasWaitedTooLong, waitingSinceOf, withWaitEnd, withWaitingSince } from '../players/deadline.ts';
import { findDrainStart, hasDrainEnded } from '../players/drain.ts';
import { hasFoundEmpty, hasGivenUp, WAIT_HOOK, WAIT_TEMPLATE, wasOutlastedByPlayers } from '../players/wait.ts';
import { getMoveMark } from '../pods/marks.ts';
import {
  forceCommand,
  overrideCommand,
  overrideHookCommand,
  requestCommand,
  skipHookCommand,
} from '../pods/stop-commands.ts';
import { holdfastCommand, temporalNamespaceFlags } from '../rollout/command-text.ts';
import { managedFieldsOf } from '../util/managed-fields.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { POD_UID_LABEL } from '../well-known-keys.ts';
import { hasFailed } from '../workload/plan/hooks/unused-runs.ts';
import { isRemovalAllowed } from './protection.ts';
import {
  buildRemovalRun,
  findRemovalHook,
  forDependency,
  hookOutcomeBefore,
  isForDependency,
  isStandIn,
  occasionOfRun,
  type Requester,
  removalRunName,
  withHookOutcome,
  withRequester,
} from './removal-run.ts';

export interface RemovalInput {
  /** With `spec.players`, this includes the server's answer just now. */
  stop: Stop;
  /** That of the pre-delete hook. */
  template?: HookTemplate;
  /** The run that the pod's mark names. */
  workloadRun?: HookRun;
  /** The run that `removalRunName` names. */
  removalRun?: HookRun;
  /** The hook of a removal from before the pod's revision changed. */
  formerRun?: HookRun;
  /** The request and its user, in words. */
  cause?: string;
  /** Absent if nothing stored shows that the pod must go. Such a review may be forged, and starts no run. */
  requester?: Requester;
  /** The request is for a dependency of the pod's guard, and the pod itself stays. */
  isDependency?: boolean;
  /** An update's wait for a pull. It keeps back the stop, and the hook, which may close the game. */
  pull?: { message: string; isFound?: boolean };
  /** How long a result counts. Players may have joined since an older one. */
  resultValidMs: number;
  /** The API server's time, if it differs from `stop.nowMs`. */
  serverNowMs?: number;
  temporalNamespace?: string;
}

type RemovalDecision =
  | { action: 'allow'; warning?: string; grounds: Grounds }
  | { action: 'refuse'; reason: string }
  /** Refuse, and create `hookRun` in place of any earlier removal run. */
  | { action: 'start'; reason: string; hookRun: HookRun };

/** Reasons quote no measurement or error, because the requester may not be allowed to read HookRuns. */
export function decideRemoval(observed: RemovalInput): RemovalDecision {
  const input = hasAbandonedRun(observed) ? { ...observed, removalRun: undefined } : observed;
  const { stop, workloadRun, removalRun, requester, pull } = input;
  const { pod, count = stop.workload.spec.players ? 'silent' : 0 } = stop;
  const sinceMs = parseTimestampMs(findWaitStart(input)) || stop.nowMs;
  const isOverdue = hasWaitedTooLong(pod, stop.workload, sinceMs, stop.nowMs);
  // Nothing starts, or a blocked hook would count as its last attempt.
  if (isOverdue && pull && !pull.isFound) return refuse(pull.message);
  const pullWait = isOverdue ? undefined : pull?.message;
  const [runs, problem] = [listRuns(input), findHookProblem(input) ?? pullWait];
  const step = advanceStop(readServer(pod, { isNodeReady: stop.isNodeReady, removalRun }, stop.nowMs), {
    ...stop,
    runs,
    earlier: removalRun,
    rivals: [workloadRun, input.formerRun].flatMap((run) => (run && isOfPod(run, pod) ? run : [])),
    isHookBlocked: problem !== undefined,
  });
  if (step.next === 'stop') {
    if (pullWait !== undefined) return refuse(pullWait);
    const warning = listStopWarnings(step.permit, pod.metadata.name, count, stop.isForced)
      .map(({ message }) => message)
      .join(' ');
    return { action: 'allow', grounds: step, ...(warning && { warning }) };
  }
  if ('hookRun' in step && step.hookRun !== undefined) return refuse(describeAwaited(input, step.hookRun));
  if (requester === undefined || step.next === 'claim') return refuse(describeRequest(pod));
  if (!stop.isForced && isCutOffFromGame(input))
    return refuse('It has just answered a controller, so check the network policies.');
  if (step.next !== 'start') return refuse(problem ?? describeRequest(pod));
  const started = startRun(input, requester, step.run);
  return step.run.isStandIn && problem ? { ...started, reason: problem } : started;
}

function describeAwaited(input: RemovalInput, run: HookRun): string {
  const { name } = run.metadata;
  if (run.status?.phase === 'Successful') return `HookRun ${name} has just passed, for a stop that comes first.`;
  return hasFailed(run) ? describeFailure(input, run) : `HookRun ${name} is running. ${describeNextStep(input)}`;
}

/** A new run would find the server empty too, and its result would bring the owner back at once, without end. */
const isCutOffFromGame = ({ requester, removalRun: run, ...input }: RemovalInput): boolean =>
  requester === 'Owner' &&
  input.stop.count === 'silent' &&
  run?.status?.phase === 'Successful' &&
  hasFoundEmpty(run) &&
  remainingMs(input, run) > 0;

const occasionOf = (stop: Stop): Occasion | undefined => toOccasion(stop.workload, hookCauseOf(stop));

/** Why the hook cannot start. Undefined if it can, or if the removal has none. */
function findHookProblem({ stop, template }: RemovalInput): string | undefined {
  const [hook, { pod, workload }] = [findRemovalHook(stop), stop];
  if (hook === undefined) return undefined;
  const path = isPlayerGuard(workload) ? 'spec.preDeleteHook' : getHookPath('predelete');
  const fix = `Fix ${workload.kind} ${workload.metadata.name}, ${path}`;
  if (template === undefined) return `${fix}.templateName: HookTemplate "${hook.templateName}" does not exist.`;
  const built = buildRemovalRun(pod, hook, template, undefined, occasionOf(stop));
  return 'unresolved' in built ? `${fix}.args: ${built.message}` : undefined;
}

function isForThisStop({ stop, template, removalRun }: RemovalInput, run: HookRun): boolean {
  const [due, mark] = [occasionOf(stop), getMoveMark(stop.pod)];
  const ran = run === removalRun || mark === undefined ? occasionOfRun(run) : occasionOfMark(mark);
  return due === undefined || coversOccasion(stop.workload, template, ran, due);
}

/** The time that an earlier drain has waited must not count against the players of today. */
export function hasAbandonedRun(input: RemovalInput): boolean {
  const { stop, removalRun, isDependency, serverNowMs = stop.nowMs } = input;
  if (removalRun === undefined || stop.workload.spec.players?.maxWaitSeconds === undefined) return false;
  // Nor must that of a router, which another server can hold for hours after this one's deadline.
  if (!isDependency && isForDependency(removalRun) && hasGivenUp(removalRun) && remainingMs(input, removalRun) <= 0)
    return true;
  const endedMs = parseTimestampMs(removalRun.status?.finishedAt) || serverNowMs;
  return hasDrainEnded(stop.pod, endedMs, serverNowMs);
}

/** The API server dates the write of the status, so a controller whose clock is ahead cannot prolong a result. */
function remainingMs({ resultValidMs, stop, serverNowMs = stop.nowMs }: RemovalInput, run: HookRun): number {
  const writes = managedFieldsOf(run).filter(({ subresource }) => subresource === 'status');
  const writtenMs = Math.max(...writes.map(({ time }) => parseTimestampMs(time)));
  const finishedMs = parseTimestampMs(run.status?.finishedAt);
  return (writtenMs > 0 ? Math.min(finishedMs, writtenMs) : finishedMs) + resultValidMs - serverNowMs;
}

/** A result expires, except that a failure in a scale-in or an update waits for a person. */
function listRuns(input: RemovalInput): StopRun[] {
  const { stop, workloadRun, removalRun } = input;
  return [workloadRun, removalRun].flatMap((hookRun): StopRun[] => {
    if (hookRun === undefined || !guards(hookRun, stop.pod) || !isForThisStop(input, hookRun)) return [];
    const afterHook = hookRun === removalRun ? hookOutcomeBefore(hookRun) : getMoveMark(stop.pod)?.afterHook;
    const run = { kind: isWaitRun(hookRun) ? 'wait' : 'hook', hookRun, afterHook } as const;
    const isValid = remainingMs(input, hookRun) > 0 || isFinalWaiver(input, hookRun);
    if (hookRun.status?.phase === 'Successful') return isValid ? [{ ...run, state: 'passed' }] : [];
    if (hookRun === removalRun && hasJustEmptied(stop, hookRun)) return [{ ...run, state: 'passed' }];
    return [{ ...run, state: hasFailed(hookRun) && hookRun === removalRun && !isValid ? 'retried' : 'open' }];
  });
}

/** The hook is due again, and need not wait for the wait's next query and a further request. */
const hasJustEmptied = (stop: Stop, run: HookRun): boolean =>
  stop.count === 0 &&
  !isTerminal(run.status?.phase) &&
  wasOutlastedByPlayers(run) &&
  hookOutcomeBefore(run) === 'passed' &&
  findRemovalHook(stop) !== undefined;

/** A requester that retries slowly would find each such result expired. With a hook, a recent save matters more. */
const isFinalWaiver = ({ stop }: RemovalInput, run: HookRun): boolean =>
  isWaitRun(run) && hasGivenUp(run) && findRemovalHook(stop) === undefined;

/** The wait goes on from that of an earlier run, unless that one found the server empty and nobody came back for it. */
function findWaitStart(input: RemovalInput): string | undefined {
  const { requester, stop, serverNowMs = stop.nowMs } = input;
  const isOver = (run: HookRun): boolean =>
    hasFoundEmpty(run) && !hasFailed(run) && !isStandIn(run) && remainingMs(input, run) <= 0;
  const earlier = [input.workloadRun, input.removalRun].flatMap(
    (run) => (run && !isOver(run) && waitingSinceOf(run)) || [],
  );
  return earlier.sort()[0] ?? (requester === 'Drain' ? findDrainStart(stop.pod, serverNowMs) : undefined);
}

function describeFailure(input: RemovalInput, run: HookRun): string {
  const failure = `HookRun ${run.metadata.name} ended as ${run.status?.phase}.`;
  if (run === input.workloadRun) return `${failure} Run it again with \`${retryCommand(input)}\`.`;
  const seconds = Math.ceil(remainingMs(input, run) / 1000);
  return `${failure} To run it again, delete it or wait ${seconds} s, then repeat the request.`;
}

/** An annotation is enough for a request that is repeated, and a drain's administrator may lack the CLI. */
export const describeForce = (pod: Pod, requester: Requester | undefined): string =>
  requester === undefined ? forceCommand(pod.metadata.namespace, [pod.metadata.name]) : overrideCommand(pod);

export const describeRequest = ({ metadata: { name, namespace } }: Pod): string =>
  `To stop it as soon as it may: \`${requestCommand(namespace, name)}\`.`;

/** A force would run the hook again, so a refusal that is due to the hook alone names what gets past it. */
export function describeHookRefusal(pod: Pod, requester: Requester | undefined, reason: string): string {
  const finding = isRemovalAllowed(pod)
    ? 'goes after a last attempt of its hook'
    : 'must pass its pre-delete hook first';
  const skip = requester === undefined ? skipHookCommand(pod) : overrideHookCommand(pod);
  return `Pod ${pod.metadata.name} ${finding}. ${reason} To skip the hook: ${skip}`;
}

/** A request that anybody could have sent learns no count. */
export function describeRefusal(stop: Stop, requester: Requester | undefined, reason: string): string {
  const { pod, count = 0, isForced } = stop;
  if (count === 0 || isForced) return describeHookRefusal(pod, requester, reason);
  const hook = findRemovalHook(stop) ? ' after a last attempt of its hook' : '';
  const players = requester === undefined ? 'players' : describePlayers(count);
  const finding = count === 'silent' ? 'does not answer the admission server, and may have players' : `has ${players}`;
  return `Pod ${pod.metadata.name} ${finding}. ${reason} To cut them off${hook}: ${describeForce(pod, requester)}`;
}

export const describeClaimRefusal = (pod: Pod, requester: Requester | undefined): string =>
  `Pod ${pod.metadata.name} is claimed, and stays until its match has ended. ` +
  (isOpen(pod) ? 'It takes new matches unless you cordon its node. ' : '') +
  `${requester === undefined ? `${describeRequest(pod)} ` : ''}To end the match: ${describeForce(pod, requester)}`;

const refuse = (reason: string): Extract<RemovalDecision, { action: 'refuse' }> => ({ action: 'refuse', reason });

/** Whoever may write pods can put any name in a mark. */
export const isOfPod = (run: HookRun, pod: Pod): boolean => run.metadata.labels?.[POD_UID_LABEL] === pod.metadata.uid;

const guards = (run: HookRun, pod: Pod): boolean => getLifecycleHookType(run) === 'predelete' && isOfPod(run, pod);

const describeNextStep = ({ resultValidMs, requester }: RemovalInput): string =>
  requester === 'Owner'
    ? 'The deletion is repeated when it ends.'
    : `Repeat the request within ${resultValidMs / 1000} s of its success.`;

const retryCommand = ({ stop: { workload, pod }, temporalNamespace }: RemovalInput): string =>
  holdfastCommand('retry', workload, ...temporalNamespaceFlags(temporalNamespace), `--pod ${pod.metadata.name}`);

function startRun(
  input: RemovalInput,
  requester: Requester,
  next: NextRun,
): Exclude<RemovalDecision, { action: 'allow' }> {
  const { stop, removalRun } = input;
  const { pod, workload } = stop;
  const own = next.kind === 'hook' ? findRemovalHook(stop) : undefined;
  const [hook, template] = own && input.template ? [own, input.template] : [WAIT_HOOK, WAIT_TEMPLATE];
  const built = buildRemovalRun(pod, hook, template, input.cause, occasionOf(stop));
  if ('unresolved' in built) return refuse(built.message);
  const since = workload.spec.players && findWaitStart(input);
  const outcome = next.isStandIn ? 'blocked' : next.afterHook;
  const run = withWaitEnd(withWaitingSince(withHookOutcome(built.hookRun, outcome), since), next.waitEnd);
  const hookRun = withRequester(input.isDependency ? forDependency(run) : run, workload, requester);
  hookRun.metadata.name = removalRunName(pod, workload);
  const again = removalRun && hasFailed(removalRun) ? ` again, after it ended as ${removalRun.status?.phase}` : '';
  const reason = `HookRun ${hookRun.metadata.name} has started${again}. ${describeNextStep(input)}`;
  return { action: 'start', hookRun, reason };
}
