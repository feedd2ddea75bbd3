/** What can happen to one server. Holdfast's decisions are the product's. Its writes and the world are as small as they can be. */
import { decideRemoval } from '../../../core/admission/pod-removal.ts';
import { hookOutcomeBefore } from '../../../core/admission/removal-run.ts';
import { advanceStop, type Step, type Wish } from '../../../core/game-stop/advance.ts';
import { needsQuery, passesLastCheck, withPermitRecord } from '../../../core/game-stop/last-check.ts';
import type { Server } from '../../../core/game-stop/server.ts';
import type { Count, StopPermit, StopRun } from '../../../core/game-stop/types.ts';
import { isWaitRun } from '../../../core/hooks/names.ts';
import { answerOf } from '../../../core/pods/player-state.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { NOW } from '../../support/fixtures/pods.ts';
import { merge } from '../../support/strategic-merge.ts';
import { type Revision, type Run, type State, TEMPLATE, toHookRun, WORKLOAD } from './state.ts';

export interface Setup {
  hasGate: boolean;
  /** Who else wants the pod gone, besides its updates. */
  remover: 'scaleIn' | 'drain';
  /** Takes the place of `advanceStop` in the planner, to plant a fault. */
  advance?: typeof advanceStop;
}

/** `gone` is a deleted pod. */
export type Next = State | 'gone';

const RUNS = ['mark', 'removal'] as const;

const answers = ({ process, isMute }: State): boolean => process !== 'down' && !isMute;
const countOf = (state: State): Count => (answers(state) ? Number(state.hasPlayers) : 'silent');

function mapRuns(state: State, change: (run: Run) => Partial<Run> | false): State {
  const [mark, removal] = RUNS.map((name) => state[name] && { ...state[name], ...change(state[name]) });
  return { ...state, mark, removal } as State;
}

/** Only a change of the label is written, so a further count of the same players is not recorded. */
function withCount(state: State): State {
  if (!answers(state)) return state;
  if (!state.hasPlayers) return { ...state, answer: 'empty', wasEmpty: false };
  if (state.answer === 'occupied') return state;
  const counted: State = { ...state, answer: 'occupied', wasEmpty: false, hasHadPlayers: true, isUnsaved: true };
  const isAfter = ({ kind, phase }: Run) => (kind === 'wait' ? phase !== 'missing' : phase === 'passed');
  return mapRuns(counted, (run) => isAfter(run) && { isOvertaken: true });
}

function poll(state: State): State {
  if (state.process !== 'up' || (state.isMute && ['starting', 'silent'].includes(state.answer))) return state;
  return state.isMute ? { ...state, answer: 'silent', wasEmpty: state.answer === 'empty' } : withCount(state);
}

const withSave = (state: State): State =>
  mapRuns({ ...state, isUnsaved: false }, ({ found }) => found !== undefined && { found: 'saved' });

/** The request to a game that does not answer stays under way. */
function measure(state: State, name: (typeof RUNS)[number]): State {
  const run = state[name];
  if (run?.phase !== 'open') return state;
  const update = (from: State, change: Partial<Run>): State => ({ ...from, [name]: { ...from[name], ...change } });
  if (run.kind === 'hook' && state.process === 'down') return update(state, { phase: 'failed' });
  if (!answers(state)) return state;
  if (run.kind === 'hook') return update(withSave(state), { phase: 'passed' });
  if (!state.hasPlayers) return update(state, { phase: 'passed' });
  return update(withCount(state), { found: 'unsaved' });
}

const age = (state: State): State =>
  mapRuns(state, ({ phase }) => (phase === 'passed' || phase === 'failed') && { isOld: true });

const exit = (state: State): State => ({
  ...withSave(state),
  ...{ process: 'down', isMute: false, hasPlayers: false, answer: 'starting', wasEmpty: false },
});

export function listEvents(state: State, { remover }: Setup): State[] {
  const events = [poll(state), age(state), ...RUNS.map((name) => measure(state, name))];
  if (remover === 'scaleIn') events.push({ ...state, isSurplus: !state.isSurplus });
  if (state.process === 'down') return [...events, { ...state, process: 'up' }];
  if (state.process === 'patched') return [...events, exit(state)];
  return [...events, exit(state), { ...state, hasPlayers: !state.hasPlayers }, { ...state, isMute: !state.isMute }];
}

/** In a quiet cluster players leave and games answer, but only the target revision can start. */
export function calmDown(state: State, target: Revision): State {
  if (state.process === 'patched') return exit(state);
  const process = state.revision === target ? 'up' : state.process;
  const polled = poll({ ...state, process, hasPlayers: false, isMute: false });
  return RUNS.reduce(measure, { ...polled, removal: age(polled).removal });
}

export function findWish(state: State, target: Revision): Revision | 'delete' | undefined {
  if (state.isSurplus) return 'delete';
  return state.revision !== target || state.owesPatch ? target : undefined;
}

/** Somebody retries a failed hook as soon as its game runs. */
function toStopRun(state: State, mark: Run): StopRun {
  const failed = state.process === 'down' ? 'open' : 'retried';
  const { kind, phase, afterHook } = mark;
  return { kind, afterHook, state: phase === 'failed' ? failed : phase, hookRun: toHookRun(mark, 'marked') };
}

function toWish(state: State, wish: Revision | 'delete'): Wish {
  const run = state.mark && toStopRun(state, state.mark);
  const counts = run !== undefined && state.mark?.wish === wish;
  return {
    ...(wish === 'delete' ? { cause: 'scaleIn' } : { cause: 'restart', revision: wish, restarts: ['game'] }),
    ...{ workload: WORKLOAD, nowMs: NOW, runs: counts ? [run] : [], earlier: counts ? undefined : run?.hookRun },
    rivals: [toHookRun(state.removal, 'removal') ?? []].flat(),
  };
}

/** An update closes the gate, delivers files, and then restarts the container. */
function write(state: State, pod: Pod, wish: Revision | 'delete', permit: StopPermit, { hasGate }: Setup): Next {
  if (wish === 'delete') return 'gone';
  if (hasGate && state.closedFor !== wish) return { ...state, closedFor: wish };
  const restarts = state.revision === wish;
  const patch = withPermitRecord<Partial<Pod>>(restarts ? { spec: pod.spec } : {}, permit, {
    pod,
    workload: WORKLOAD,
    nowMs: NOW,
  });
  const {
    state: answer,
    wasEmpty = false,
    countedAt,
  } = answerOf(merge(pod, { metadata: patch.metadata ?? {} }) as Pod);
  const process = restarts && state.process === 'up' ? 'patched' : state.process;
  const patched = { ...state, mark: undefined, revision: wish, owesPatch: !restarts, process };
  const next: State = { ...patched, answer: answer!, wasEmpty, hasHadPlayers: countedAt !== undefined };
  return countedAt === undefined ? mapRuns(next, () => ({ isOvertaken: undefined })) : next;
}

/** Returns the planner's next write, for each answer of the budget. */
export function plan(state: State, server: Server, target: Revision, setup: Setup): (isGranted: boolean) => Next {
  const { advance = advanceStop } = setup;
  const wish = findWish(state, target);
  const step = advance(server, wish && toWish(state, wish));
  const start = ({ run }: Extract<Step, { next: 'start' }>): State => ({
    ...state,
    mark: { wish: wish!, kind: run.kind, afterHook: run.afterHook, phase: 'open' },
  });
  const stop = (permit: StopPermit): Next => {
    const count = countOf(state);
    if (!needsQuery(permit) || passesLastCheck(permit, count)) return write(state, server.pod, wish!, permit, setup);
    const isDropped = state.mark?.phase === 'passed';
    const mark = isDropped ? { ...state.mark!, phase: 'missing', isOld: undefined, found: undefined } : state.mark;
    return withCount({ ...state, mark } as State);
  };
  // Without a write for its wish, a pod still leaves an update that is over or no longer wanted.
  const giveUp = (): State => {
    const isOver = state.closedFor !== wish || state.revision === wish;
    const { next } = wish === undefined ? step : advance(server);
    if (next === 'open' && isOver) return { ...state, closedFor: undefined };
    return next !== 'rest' && state.mark?.wish !== wish ? { ...state, mark: undefined } : state;
  };
  return (isGranted) => {
    const may = isGranted || state.closedFor !== undefined;
    if (step.next === 'open') return { ...state, closedFor: undefined };
    if (step.next === 'stop' && may) return stop(step.permit);
    if (step.next === 'start' && (may || step.run.kind === 'wait')) return start(step);
    if (step.next === 'follow' && state.mark?.phase === 'missing' && state.mark.wish === wish)
      return start({ next: 'start', run: state.mark });
    return giveUp();
  };
}

/** One request of a drain. */
export function evict(state: State, pod: Pod): Next {
  const count = countOf(state);
  const decision = decideRemoval({
    stop: { cause: 'eviction', pod, workload: WORKLOAD, isNodeReady: true, nowMs: NOW, count },
    ...{ template: TEMPLATE, requester: 'Drain', resultValidMs: 60_000 },
    workloadRun: toHookRun(state.mark, 'marked'),
    removalRun: toHookRun(state.removal, 'removal'),
  });
  if (decision.action === 'allow') return 'gone';
  const counted = (next: State): State => (count === 1 ? withCount(next) : next);
  if (decision.action === 'refuse') return counted(state);
  const { hookRun } = decision;
  const run = isWaitRun(hookRun) ? { kind: 'wait', afterHook: hookOutcomeBefore(hookRun) } : { kind: 'hook' };
  return counted({ ...state, removal: { ...run, phase: 'open' } as Run });
}
