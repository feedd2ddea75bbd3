/**
 * The one driver of a stop. Updates, scale-ins, evictions, deletions, guards and outage mode give it a wish, and carry out
 * the step that it returns. Only the planner then asks the budget. test/model/stop-machine checks every state of it.
 */
import type { HookRun } from '../../crds/hook-run.ts';
import { resolveMetricRules } from '../hooks/metric-defaults.ts';
import { isWaitRun } from '../hooks/names.ts';
import { isTerminal } from '../hooks/phases.ts';
import { isHookRunUnattended } from '../hooks/schedule.ts';
import { findUnansweredMetric } from '../hooks/unanswered.ts';
import { getFoundPlayersAtMs } from '../players/wait.ts';
import { classifyContainers, isAnyRunning } from '../pods/game-containers.ts';
import { imagePatchOf } from '../pods/in-place/state.ts';
import type { HookOutcome, WaitEnd } from '../pods/marks.ts';
import { getReadinessGateState } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { decideStop } from './decide.ts';
import { isFailing } from './hook.ts';
import { isInStep } from './hook-step.ts';
import { isWaiver, needsQuery, passesLastCheck } from './last-check.ts';
import { isMidUpdateMark, type Phase, type Server } from './server.ts';
import { listGameRestarts } from './server-state.ts';
import type { Grounds, Stop, StopRun } from './types.ts';

/** Somebody wants to stop containers of a server. */
export interface Wish extends Omit<Stop, 'pod' | 'isNodeReady' | 'run' | 'finishesUpdate' | 'foundPlayersAtMs'> {
  /** The revision that an update leads to. The pod's own stands for what its update still owes. */
  revision?: string;
  /** The pod's runs that count for this wish. */
  runs: readonly StopRun[];
  /** The caller's run for an earlier wish. The next run takes its place. */
  earlier?: HookRun;
  /** The runs that others have started: the planner's for a removal, and a removal's for the planner. */
  rivals?: readonly HookRun[];
  /** The pod records such a hook, and its run cannot be seen yet. */
  isRivalStarting?: boolean;
}

/** The run that takes the place of the caller's current one. */
export interface NextRun {
  kind: StopRun['kind'];
  /** On a wait that follows the user's hook. */
  afterHook?: HookOutcome;
  /** The wait stands in for a hook that cannot start, so that the deadline has a run to count from. */
  isStandIn?: true;
  /** On the last attempt of the user's hook, after a person has ended the wait. */
  waitEnd?: WaitEnd;
}

export type Step =
  /** There is nothing to do until the pod changes. */
  | { next: 'rest' }
  | { next: 'claim' }
  | { next: 'start'; run: NextRun }
  /** The user's hook is due, and cannot start. */
  | { next: 'blocked' }
  /** Wait for this run, which may have failed. It is undefined while it does not exist. */
  | { next: 'follow' | 'yield'; hookRun?: HookRun }
  | ({ next: 'stop' } & Grounds)
  /** Open the readiness gate. */
  | { next: 'open' }
  /** Remove the mark. */
  | { next: 'unmark' };

const REST: Step = { next: 'rest' };

function serving(server: Server, wish?: Wish): Step {
  return wish ? pursue(server, wish) : REST;
}

function waiting(server: Server, wish?: Wish): Step {
  return wish ? pursue(server, wish) : giveUp(server);
}

function saving(server: Server, wish?: Wish): Step {
  return wish ? pursue(server, wish) : giveUp(server);
}

/** Back in service, a server that has to wait again holds up no other. One with an unfinished update waits where it is. */
function leaving(server: Server, wish?: Wish): Step {
  const { pod, stage, revision, owed } = server;
  const mayReturn = owed === undefined && !['open', 'none'].includes(getReadinessGateState(pod));
  if (wish === undefined) return mayReturn && !isMidUpdateMark(server, server.mark) ? { next: 'open' } : giveUp(server);
  const step = pursue(server, wish);
  const isForGate = wish.cause === 'restart' && 'revision' in stage && stage.revision === wish.revision;
  const waitsForPlayers = step.next !== 'stop' && wish.workload.spec.players !== undefined;
  return mayReturn && isForGate && wish.revision !== revision && waitsForPlayers ? { next: 'open' } : step;
}

/** A newer wish need not wait for the restart, which may be the one that fails. */
function restarting(server: Server, wish?: Wish): Step {
  if (wish !== undefined && !finishesUpdate(server, wish)) return pursue(server, wish);
  return 'mayOpenGate' in server.stage ? { next: 'open' } : giveUp(server);
}

/** The post-update hook follows the gate: see core/workload/plan/hooks/post-update.ts. */
function reopening(server: Server, wish?: Wish): Step {
  return wish ? pursue(server, wish) : giveUp(server);
}

const PHASES: Record<Phase, (server: Server, wish?: Wish) => Step> = {
  Serving: serving,
  Waiting: waiting,
  Saving: saving,
  Leaving: leaving,
  Restarting: restarting,
  Reopening: reopening,
};

/** Without a wish, it takes the server back to Serving. */
export const advanceStop = (server: Server, wish?: Wish): Step => PHASES[server.phase](server, wish);

function giveUp(server: Server): Step {
  if (server.stage.stage === 'restarted') return { next: 'open' };
  return server.mark === undefined || isMidUpdateMark(server, server.mark) ? REST : { next: 'unmark' };
}

const finishesUpdate = ({ revision }: Server, wish: Wish): boolean =>
  wish.cause === 'restart' && wish.revision === revision;

/** An update that stalls for longer has other players by then, whom nobody has decided to cut off. */
const WAIVER_MS = 300_000;

function toStop(server: Server, wish: Wish, hookRuns: HookRun[]): Stop {
  const { pod, isNodeReady } = server;
  const stop = { ...wish, pod, isNodeReady, foundPlayersAtMs: Math.max(0, ...hookRuns.map(getFoundPlayersAtMs)) };
  if (!finishesUpdate(server, wish)) return stop;
  const patch = imagePatchOf(pod);
  const isOverridden = patch?.mayCutOff === true && wish.nowMs < parseTimestampMs(patch.updateTimestamp) + WAIVER_MS;
  return { ...stop, finishesUpdate: true, isOverridden };
}

/** Two hooks never run on a server at once, and no stop falls into a step of one. */
function pursue(server: Server, wish: Wish): Step {
  const { nowMs, runs, earlier, rivals = [], isRivalStarting } = wish;
  const hookRuns = [...rivals, earlier, ...runs.map(({ hookRun }) => hookRun)].filter((run) => run !== undefined);
  const stop = toStop(server, wish, hookRuns);
  const step = choose(stop, runs);
  const yieldTo = (test: (run: HookRun) => boolean): Step | undefined => {
    const hookRun = rivals.find((run) => !isWaitRun(run) && test(run));
    return hookRun || isRivalStarting ? { next: 'yield', hookRun } : undefined;
  };
  const [works, isStepping] = [(run: HookRun) => isAtWork(run, wish), (run: HookRun) => isInStep(run, nowMs)];
  const isHookMissing = step.next === 'follow' && runs.some(({ kind, hookRun }) => kind === 'hook' && !hookRun);
  const hookRun = hookRuns.find(isStepping);
  // A force waits only for the step that is under way. Its last attempt then takes the place of every other hook.
  if (wish.isForced && step.next === 'start') return hookRun ? { next: 'follow', hookRun } : step;
  if (isHookMissing || (step.next === 'start' && step.run.kind === 'hook'))
    return yieldTo(works) ?? yieldTo((run) => hasJustPassed(run, nowMs)) ?? step;
  const isAlone = hookRuns.length === 0 && !isRivalStarting;
  if (step.next !== 'stop' || isAlone || wish.isOverridden || !stopsGame(stop)) return step;
  // A deadline waits only for the step that is under way.
  return (
    yieldTo(isWaiver(step.permit) || wish.isForced ? isStepping : works) ??
    (hookRun ? { next: 'follow', hookRun } : step)
  );
}

const stopsGame = (stop: Stop): boolean =>
  isAnyRunning(stop.pod, listGameRestarts(stop) ?? classifyContainers(stop.pod, stop.workload).all);

/**
 * A poll that gets no answer never ends, and must not keep the server from its repair. Nor must a run without a controller
 * hold up the drain that this controller may be waiting for.
 */
function isAtWork(run: HookRun, { nowMs, cause }: Wish): boolean {
  if (isTerminal(run.status?.phase)) return false;
  const failing = run.spec.metrics.find(({ name }) => name === findUnansweredMetric(run)?.name);
  const isStuck = failing !== undefined && resolveMetricRules(failing).mode === 'poll' && isFailing(run, nowMs);
  return isInStep(run, nowMs) || !(isStuck || (cause === 'eviction' && isHookRunUnattended(run, nowMs)));
}

/** Time for the other caller to use its result. It is shorter than that result's validity, or a drain that a PodDisruptionBudget refuses would keep its turn. */
export const RIVAL_TURN_MS = 20_000;

const hasJustPassed = ({ status }: HookRun, nowMs: number): boolean =>
  status?.phase === 'Successful' && nowMs < parseTimestampMs(status.finishedAt) + RIVAL_TURN_MS;

/** Any run may allow the stop. A caller that has just asked the server may need none. */
function choose(stop: Stop, runs: readonly StopRun[]): Step {
  const { count, workload, isHookBlocked } = stop;
  const options = (runs.length === 0 || count !== undefined ? [...runs, undefined] : runs).map((run) => ({
    run,
    ...decideStop({ ...stop, run }),
  }));
  for (const option of options) {
    if (option.next === 'claim') return { next: 'claim' };
    if (option.next !== 'stop') continue;
    const { permit, hook } = option;
    if (count === undefined || !needsQuery(permit) || passesLastCheck(permit, count))
      return { next: 'stop', permit, hook };
  }
  const awaited = options.flatMap((option) => ('needsRun' in option && !option.needsRun ? (option.run ?? []) : []));
  const followed = awaited.find(({ hookRun }) => !isTerminal(hookRun?.status?.phase)) ?? awaited[0];
  if (followed !== undefined) return { next: 'follow', hookRun: followed.hookRun };
  const [wait] = options.flatMap((option) => (option.next === 'players' ? option : []));
  if (wait !== undefined) return { next: 'start', run: { kind: 'wait', afterHook: wait.afterHook } };
  const [waitEnd] = options.flatMap((option) => (option.next === 'hook' && option.waitEnd) || []);
  if (!isHookBlocked) return { next: 'start', run: { kind: 'hook', ...(waitEnd && { waitEnd }) } };
  const hasBegun = runs.some(({ state }) => state !== 'retried');
  if (hasBegun || workload.spec.players?.maxWaitSeconds === undefined) return { next: 'blocked' };
  return { next: 'start', run: { kind: 'wait', isStandIn: true } };
}
