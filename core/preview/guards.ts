/** Says whether the stops of a plain workload would wait. It goes by the guards' statuses and the pods' labels, which every viewer may read. */
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { isRemovalAllowed } from '../admission/protection.ts';
import { decideStop } from '../game-stop/decide.ts';
import { describePlayers } from '../game-stop/last-check.ts';
import { DEPENDENCY, guardNameOf, isGuarded, listDependents, listGuards } from '../guards/select.ts';
import { PROTECTED } from '../guards/status.ts';
import { forPlayersOnly, toGuardedStop } from '../guards/stop.ts';
import { formatQuery } from '../players/recorded-query.ts';
import { hasRunningContainer } from '../pods/predicates.ts';
import { findCondition } from '../util/conditions.ts';
import { truncateList } from '../util/truncate.ts';
import type { GuardPreview } from './types.ts';

const MAX_NAMED_PODS = 3;

export interface Guards {
  /** Absent if the user may not read them. */
  stored?: PlayerGuard[];
  /** As they are after the apply. */
  applied: PlayerGuard[];
  /** All active pods of the namespace. */
  pods: Pod[];
  nowMs: number;
}

export interface Stops {
  pods: Pod[];
  /** Only some of them stop, and their ReplicaSet chooses which. */
  isChoice: boolean;
}

type Verdict = Omit<GuardPreview, 'name'>;

/** The guard that the pod has after the apply, or else the name of the one that it has now. */
function findGuardOf({ stored, applied }: Guards, pod: Pod): PlayerGuard | string | undefined {
  const name = guardNameOf(pod);
  return listGuards(applied, pod)[0] ?? (name === DEPENDENCY && stored !== undefined ? undefined : name);
}

export const concernsGuard = (guards: Guards, pod: Pod): boolean =>
  findGuardOf(guards, pod) !== undefined ||
  listDependents([...guards.applied, ...(guards.stored ?? [])], pod).length > 0;

export function previewGuards(guards: Guards, { pods, isChoice }: Stops): GuardPreview[] {
  const direct = [...Map.groupBy(pods, (pod) => findGuardOf(guards, pod))].flatMap(([guard, own]) => {
    if (guard === undefined) return [];
    const name = typeof guard === 'string' ? guard : guard.metadata.name;
    return { name, ...judgeGuard(guard, guards, { pods: own, isChoice }) };
  });
  const dependents = guards.applied.flatMap((guard) => {
    const needed = pods.filter((pod) => listDependents([guard], pod).length > 0);
    if (needed.length === 0) return [];
    const isAwaited = needed.some((pod) => hasRunningContainer(pod) && !isRemovalAllowed(pod));
    const servers = guards.pods.filter((pod) => isAwaited && findGuardOf(guards, pod) === guard);
    const verdict = needed.every(isGuarded)
      ? judgeGuard(forPlayersOnly(guard), guards, { pods: servers, isChoice: false })
      : unknown(NOT_YET);
    return { name: guard.metadata.name, ...verdict };
  });
  const dropped = [...new Set(pods.flatMap((pod) => listDependents(guards.stored ?? [], pod)))]
    .map(({ metadata }) => metadata.name)
    .filter((name) => ![...direct, ...dependents].some((each) => each.name === name))
    .map((name) => ({ name, ...notEnforced('the apply deletes it, or takes these pods out of its dependencies') }));
  return [...direct, ...dependents, ...dropped];
}

const NOT_YET = 'it does not protect these pods yet. Apply it first, and wait until it is Protected';
const unknown = (cause: string): Verdict => ({ waits: 'unknown', message: `may or may not wait, because ${cause}` });
const notEnforced = (cause: string): Verdict => ({
  waits: 'notEnforced',
  message: `is not enforced, because ${cause}`,
});
const queryOf = ({ spec }: PlayerGuard): string | undefined => spec.players && formatQuery(spec.players);

function judgeGuard(guard: PlayerGuard | string, { stored, nowMs }: Guards, stops: Stops): Verdict {
  if (stored === undefined) return unknown('you may not read PlayerGuards');
  if (typeof guard === 'string') return notEnforced('the apply deletes it, or takes these pods out of its selector');
  const { name } = guard.metadata;
  const live = stored.find(({ metadata }) => metadata.name === name);
  const protection = findCondition(live?.status?.conditions, PROTECTED);
  if (protection?.reason === 'NotEnforced') return notEnforced("Holdfast's webhooks do not cover this namespace");
  if (live === undefined || protection === undefined || stops.pods.some((pod) => guardNameOf(pod) !== name))
    return unknown(NOT_YET);
  if (queryOf(guard) !== queryOf(live) || live.status?.observedGeneration !== live.metadata.generation)
    return unknown('Holdfast has yet to ask the servers with its new spec');
  const verdict = judgePlayers({ ...guard, status: live.status }, stops, nowMs);
  const hook = guard.spec.preDeleteHook?.templateName;
  return hook === undefined
    ? verdict
    : { ...verdict, hook, message: `${verdict.message}; runs hook ${hook} before each stop` };
}

function judgePlayers(guard: PlayerGuard, { pods, isChoice }: Stops, nowMs: number): Verdict {
  const { spec, status } = guard;
  if (spec.players === undefined) return { waits: 'unknown', message: 'counts no players' };
  const held = pods.flatMap((pod) => {
    // The hook would come first, and hide the wait that follows it.
    const stop = toGuardedStop(pod, forPlayersOnly(guard), { node: undefined, nowMs, isByOwner: true });
    return stop && decideStop(stop).next === 'players' ? pod.metadata.name : [];
  });
  if (held.length === 0) return { waits: 'no', message: 'waits for no player, unless one joins first' };
  const countOf = (name: string): number => status?.servers?.find(({ pod }) => pod === name)?.players ?? 0;
  const { occupied = [], uncounted = [] } = Object.groupBy(held, (name) =>
    countOf(name) > 0 ? 'occupied' : 'uncounted',
  );
  const players = occupied.reduce((sum, name) => sum + countOf(name), 0) || undefined;
  const on = (names: string[], who: string): string[] =>
    names.length === 0 ? [] : [`${who} on ${truncateList(names, MAX_NAMED_PODS)}`];
  const awaited = [...on(occupied, describePlayers(players)), ...on(uncounted, 'an unknown number of players')].join(
    ', and ',
  );
  const limit =
    spec.players.maxWaitSeconds === undefined ? '' : `, at most ${spec.players.maxWaitSeconds} s for each server`;
  if (players !== undefined && !isChoice) return { waits: 'yes', players, message: `waits for ${awaited}${limit}` };
  const choice = isChoice ? '; Kubernetes chooses which pods stop' : '';
  return { waits: 'unknown', players, message: `may wait for ${awaited}${limit}${choice}` };
}
