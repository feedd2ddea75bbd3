/** The GameStatefulSet planner. Pods have ordinals and move one at a time (OrderedReady) or together (Parallel). */
import type { GameStatefulSet } from '../../../../crds/game-stateful-set.ts';
import { isReached } from '../counts.ts';
import type { Kind } from '../kind-planner.ts';
import { planWorkload } from '../planner.ts';
import type { Plan, PlanInput } from '../types.ts';
import { planSetCreates, retiredOrdinals } from './creates.ts';
import { candidatesInOrder, terminalInOrder, victimsOf, whyVictim } from './ordered-ready.ts';
import { assessSet, type SetSituation, slotsToUpdate } from './snapshot.ts';
import { extrasOf } from './stuck-pods.ts';

const STATEFUL_SET_PLANNER: Kind<GameStatefulSet, SetSituation> = {
  assess: assessSet,
  victims: victimsOf,
  whyVictim,
  terminal: terminalInOrder,
  candidates: (snapshot, _toDelete, diffOf) => candidatesInOrder(snapshot, diffOf),
  beyondPartition: (snapshot) => slotsToUpdate(snapshot).flatMap(({ view }) => view ?? []),
  creates: planSetCreates,
  refusedUntilMs: ({ input }) => input.unresolved.flatMap(({ backOff }) => backOff?.untilMs ?? []),
  retired: retiredOrdinals,
  isReached: (snapshot, moves) => {
    const counted = snapshot.slots.flatMap(({ view }) => (view?.isActive === true ? [view] : []));
    return isReached(snapshot, moves, { counted, hasSurplus: snapshot.condemned.length > 0 });
  },
  extras: extrasOf,
};

export const planGameStatefulSet = (input: PlanInput<GameStatefulSet>): Plan =>
  planWorkload(STATEFUL_SET_PLANNER, input);
