/** Visits every state of one server, checks each write, and returns the table of its moves. */
import { isInService } from '../../../core/game-stop/server.ts';
import { Budget } from '../../../core/workload/plan/budget.ts';
import { buildPodViews, type PodView } from '../../../core/workload/plan/pod-view.ts';
import { planInput } from '../../support/fixtures/pods.ts';
import { calmDown, evict, findWish, listEvents, type Next, plan, type Setup } from './moves.ts';
import { aNewServer, keyOf, REVISIONS, type State, toPod } from './state.ts';

/** One state. It names others by their index, and has a value for each target revision where there is a pair. */
export interface Row {
  name: string;
  events: number[];
  /** The planner's write if the budget refuses, and if it allows. */
  writes: number[][];
  calm: number[];
  isDone: boolean[];
  /** It gets new players. */
  serves: boolean;
  /** The index of a view that the budget cannot tell from this state's. */
  view: number;
}

export interface Table {
  rows: Row[];
  views: (PodView | undefined)[];
}

const hasOpenHook = (run: State['removal']): boolean => run?.kind === 'hook' && run.phase === 'open';

function findBrokenPromise(before: State, after: Next): string | undefined {
  if (after !== 'gone' && hasOpenHook(after.mark) && hasOpenHook(after.removal)) return 'two hooks run at once';
  if (before.process !== 'up' || (after !== 'gone' && after.process === 'up')) return undefined;
  if (before.hasPlayers) return 'a player is cut off';
  if (hasOpenHook(before.mark) || hasOpenHook(before.removal)) return 'a stop falls into a hook';
  const isUnsaved = before.isUnsaved || [before.mark, before.removal].some((run) => run?.found === 'unsaved');
  return isUnsaved ? 'a counted player is not saved' : undefined;
}

const describeForBudget = (view: PodView): string =>
  String([
    view.health,
    view.revision,
    view.phase,
    view.mark?.onlyWaits,
    !view.mark,
    view.mayHavePlayers,
    isInService(view),
  ]);

export const isGranted = (own: PodView | undefined, others: (PodView | undefined)[], target: string): boolean =>
  own === undefined ||
  new Budget([own, ...others].filter(Boolean) as PodView[], { minAvailable: others.length, target }).take(own);

const INPUT = planInput({ nodes: { 'node-1': { ready: true } } });

/** The first row is a server that has started. @throws with the shortest way to a broken promise. */
export function exploreServer(setup: Setup): Table {
  const [states, parents, indexes]: [Next[], number[], Map<string, number>] = [[], [], new Map()];
  const [views, viewIndexes]: [Table['views'], Map<string, number>] = [[undefined], new Map()];
  const rows: Row[] = [];
  const describe = (state: Next): string => (state === 'gone' ? state : keyOf(state));
  const add = (state: Next): number =>
    indexes.getOrInsertComputed(describe(state), () => {
      parents.push(rows.length);
      return states.push(state) - 1;
    });
  const addWrite = (before: State, after: Next): number => {
    const broken = findBrokenPromise(before, after);
    if (broken === undefined) return add(after);
    const path = [after];
    for (let index = rows.length; index > 0; index = parents[index]!) path.unshift(states[index]!);
    throw new Error([broken, ...path.map(describe)].join('\n'));
  };
  // Many states differ only in what no object shows.
  const known = new Map<string, PodView>();
  const readView = (state: State): PodView =>
    known.getOrInsertComputed(
      keyOf({ ...state, isMute: false, hasPlayers: false, isUnsaved: false, isSurplus: false }),
      () => buildPodViews({ ...INPUT, pods: [toPod(state, setup.hasGate)] }, 0)[0]!,
    );
  add({ ...aNewServer('r1'), process: 'up', answer: 'empty' });
  for (const [index, state] of states.entries()) {
    if (state === 'gone') {
      const writes = REVISIONS.map((target) => Array(2).fill(add(aNewServer(target))));
      rows.push({
        name: state,
        events: [],
        writes,
        calm: [index, index],
        isDone: [false, false],
        serves: false,
        view: 0,
      });
      continue;
    }
    const view = readView(state);
    const events = listEvents(state, setup).map(add);
    if (setup.remover === 'drain') events.push(addWrite(state, evict(state, view.pod)));
    rows.push({
      name: keyOf(state),
      events: [...new Set(events)],
      writes: REVISIONS.map((target) => [false, true].map(plan(state, view, target, setup))).map((pair) =>
        pair.map((after) => addWrite(state, after)),
      ),
      calm: REVISIONS.map((target) => add(calmDown(state, target))),
      isDone: REVISIONS.map((target) => view.isAvailable && view.phase === 'Serving' && !findWish(state, target)),
      serves: state.process === 'up' && state.closedFor === undefined,
      view: viewIndexes.getOrInsertComputed(describeForBudget(view), () => views.push(view) - 1),
    });
  }
  const stuck = findStuckState(rows);
  if (stuck !== undefined) throw new Error(`a quiet cluster does not finish\n${describe(states[stuck]!)}`);
  return { rows, views };
}

export const MAX_QUIET_ROUNDS = 60;

function findStuckState(rows: Row[]): number | undefined {
  const finishes = (start: number, target: number): boolean => {
    let index = start;
    for (let round = 0; round < MAX_QUIET_ROUNDS && !rows[index]!.isDone[target]; round += 1)
      index = rows[rows[index]!.calm[target]!]!.writes[target]![1]!;
    return rows[index]!.isDone[target]!;
  };
  return rows.keys().find((index) => !finishes(index, 0) || !finishes(index, 1));
}
