/** Observes the Services and routes of a rollout, and decides the canary's weight. See docs/adr/0045-traffic-weights.md. */
import type { TrafficSettings } from '../../../crds/canary-annotation.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { Service } from '../../../crds/gateway.ts';
import type { Allowance } from '../../rollout/types.ts';
import { shortHash } from '../../util/hash.ts';
import { resolveIntOrPercent } from '../../util/int-or-percent.ts';
import type { BaseSnapshot } from '../base-snapshot.ts';
import { availableOf, HASH_LABEL, isObserved, sizeOf } from '../replica-sets.ts';
import { isAborted, isCompleted, readRecord, type TrafficRecord } from '../rollout-record.ts';
import type { Problem } from '../types.ts';
import { findTrafficProblem, findUnacceptedRoute } from './problems.ts';
import { countRestarts, outlastsResets } from './resets.ts';
import { findPairs, hasWeight, type Pair } from './routes.ts';

/** Helm applies routes last, and a gateway needs a moment. */
const REPORT_AFTER_MS = 30_000;
/** `Stalled` fails a Helm upgrade or a Release, and a cloud's gateway can take minutes to accept a route. */
const SETTLES_WITHOUT_VERDICT = 10;
/** No event tells that a cache has recovered. */
const STALE_RECHECK_MS = 5_000;

export interface Traffic {
  /** What the rollout record should have. */
  next: TrafficRecord;
  /** What it has, if that is about the same Services. */
  stored: TrafficRecord | undefined;
  pairs: Pair[];
  stableService: Service | undefined;
  canaryService: Service | undefined;
  /** The revision that the stable Service is meant to select. From the completion on, that is the new one. */
  stable: ReplicaSet;
  /** The revision on trial. It may have yet to be created. Absent before an admission, and after an abort or a completion. */
  canary: ReplicaSet | undefined;
  /** The weight and the number of canary pods that the allowance asks for. */
  goal: { weight: number; pods: number };
  /** Nothing has changed for `settleSeconds`. */
  isQuiet: boolean;
  /** The routes are accepted too, and there is no problem. */
  isSettled: boolean;
  problem: Problem | undefined;
  /** A problem, or a wait for the gateway, that has lasted long enough to be reported. */
  stall: Problem | undefined;
  recheckAtMs: number | undefined;
}

export const hashOf = ({ metadata }: ReplicaSet): string | undefined => metadata.labels?.[HASH_LABEL];

/** Undefined if the Service selects all revisions, or is missing. */
export const pinOf = (service: Service | undefined): string | undefined => service?.spec?.selector?.[HASH_LABEL];

export const isPinnedTo = (service: Service | undefined, set: ReplicaSet | undefined): boolean =>
  set !== undefined && pinOf(service) !== undefined && pinOf(service) === hashOf(set);

/** An annotation that has become invalid holds the rollout where it is. */
const findSettings = ({ input, settings, deployment }: BaseSnapshot): TrafficSettings | undefined =>
  typeof input.settings === 'string' ? readRecord(deployment)?.traffic?.settings : settings?.traffic;

/** Undefined for a first revision, which has nothing to keep. */
function findRevisions(base: BaseSnapshot): Pick<Traffic, 'stable' | 'canary'> | undefined {
  const { record, sets, newSet, isUnadmitted } = base;
  if (
    record === undefined ||
    (record.from === record.to && !record.rolledBack && !readRecord(base.deployment)?.traffic)
  )
    return undefined;
  const named = (name: string, among: ReplicaSet[]) => among.find(({ metadata }) => metadata.name === name);
  const stable = named(isCompleted(record) ? record.to : record.from, sets);
  const isOver = isCompleted(record) || isAborted(record) || record.last?.view.release?.isReturning === true;
  const hasCanary = !isOver && !isUnadmitted && record.from !== record.to;
  return stable && { stable, canary: hasCanary ? named(record.to, [newSet, ...sets]) : undefined };
}

export const podsForWeight = (weight: number, replicas: number): number => Math.ceil((replicas * weight) / 100);

export function resolveTrafficGoal(traffic: Allowance['traffic'], replicas: number): Traffic['goal'] {
  const { weight = 0, canaryReplicas } = traffic ?? {};
  const pods = resolveIntOrPercent(canaryReplicas, replicas, 'up') ?? podsForWeight(weight, replicas);
  return { weight, pods: Math.min(pods, replicas) };
}

/** After the last step, the canary gets everything. */
function findGoal({ record, budget: { replicas } }: BaseSnapshot): Traffic['goal'] {
  const { partition, traffic } = record?.last?.allowance ?? {};
  if (replicas === 0) return { weight: 0, pods: 0 };
  if (partition === 0) return { weight: 100, pods: replicas };
  return resolveTrafficGoal(traffic, replicas);
}

export const hasCanaryPods = ({ canary, goal }: Pick<Traffic, 'canary' | 'goal'>): boolean =>
  canary !== undefined && isObserved(canary) && sizeOf(canary) >= goal.pods && availableOf(canary) === sizeOf(canary);

type Observed = Omit<Traffic, 'next' | 'stall' | 'recheckAtMs'>;

function chooseWeight(observed: Observed, { isHeld, isRecordNew }: BaseSnapshot): number {
  const { stored, stable, canary, stableService, canaryService, goal, problem, isSettled } = observed;
  const current = stored?.weight ?? 0;
  if (problem !== undefined) return 0;
  // In the hand-over, the new revision keeps the traffic until the stable Service has it too.
  const isInPlace = observed.pairs.every((pair) => hasWeight(pair, current));
  const isMoved = isPinnedTo(stableService, stable) && (observed.isQuiet || !isInPlace);
  const isHandingOver = isPinnedTo(canaryService, stable) && !isMoved;
  if (isHandingOver && availableOf(stable) > 0) return current;
  if (canary === undefined || isRecordNew || !isPinnedTo(canaryService, canary) || availableOf(canary) === 0) return 0;
  const mayRaise = isSettled && isInPlace && !isHeld && hasCanaryPods(observed);
  return mayRaise ? goal.weight : Math.min(current, goal.weight);
}

/** The generation is included, so that weights which were reset and restored between two plans count as a change. */
const digest = (
  services: (Service | undefined)[],
  pairs: Pair[],
  obstacle: Problem | undefined,
  hasEndpoints: boolean,
): string =>
  shortHash(
    JSON.stringify([
      services.map((service) => [service?.metadata.uid, pinOf(service)]),
      pairs.map(({ route: { metadata } }) => `${metadata.uid} ${metadata.generation}`).sort(),
      obstacle?.reason,
      hasEndpoints,
    ]),
  );

/** Undefined unless a rollout with `traffic` is open, or is handing over. */
export function observeTraffic(base: BaseSnapshot): Traffic | undefined {
  const { input, deployment, isOverruled, form } = base;
  const { services = [], routes = [], nowMs } = input;
  const settings = findSettings(base);
  const revisions = settings && !isOverruled && form !== 'paused' ? findRevisions(base) : undefined;
  if (settings === undefined || revisions === undefined) return undefined;

  const previous = readRecord(deployment)?.traffic;
  const stored = previous && hasSameServices(previous.settings, settings) ? previous : undefined;
  const [stableService, canaryService] = [settings.stableService, settings.canaryService].map((name) =>
    services.find(({ metadata }) => metadata.name === name),
  );
  const pairs = findPairs(routes, settings);
  const problem = findTrafficProblem(deployment, settings, base.settings?.steps ?? [], { services, routes });
  const obstacle = problem ?? findUnacceptedRoute(pairs.map(({ route }) => route));

  // A gateway answers 503 for a Service whose first endpoint it has not seen yet.
  const hasEndpoints = revisions.canary !== undefined && availableOf(revisions.canary) > 0;
  const seen = digest([stableService, canaryService], pairs, obstacle, hasEndpoints);
  const settleMs = settings.settleSeconds * 1000;
  // Routes that send nothing to the canary Service at the start of a rollout have nothing to settle.
  const isAtRest = stored === undefined && obstacle === undefined && pairs.every((pair) => hasWeight(pair, 0));
  const sinceMs = stored?.seen === seen ? stored.sinceMs : nowMs - (isAtRest ? settleMs : 0);
  const isQuiet =
    stored?.seen === seen && (nowMs >= sinceMs + settleMs || (!obstacle && outlastsResets(stored, pairs, nowMs)));
  const isSettled = isQuiet && obstacle === undefined && input.areRoutesStale !== true;

  const goal = revisions.canary ? findGoal(base) : { weight: 0, pods: 0 };
  const observed = { ...revisions, stored, pairs, stableService, canaryService, goal, isQuiet, isSettled, problem };
  const patienceMs = Math.max(REPORT_AFTER_MS, problem ? 0 : SETTLES_WITHOUT_VERDICT * settleMs);
  const isHeldUp =
    obstacle !== undefined && (revisions.canary !== undefined || (isCompleted(base.record) && !stableService));
  const reportAtMs = isHeldUp ? sinceMs + patienceMs : Number.POSITIVE_INFINITY;
  const staleAtMs = input.areRoutesStale ? nowMs + STALE_RECHECK_MS : 0;
  const recheckAtMs = Math.min(...[sinceMs + settleMs, reportAtMs, staleAtMs].filter((atMs) => atMs > nowMs));
  const granted = recordWeight(observed, base);
  const pins = [stableService, canaryService].map(pinOf).join();
  const isUnmoved = stored?.weight === granted.weight && stored.pins === pins && stored.isServing === granted.isServing;
  const movedAtMs = isUnmoved ? stored.movedAtMs : nowMs;
  const restarts = countRestarts(stored, { seen, pins, weight: granted.weight }, nowMs);
  return {
    ...observed,
    next: { settings, seen, sinceMs, pins, movedAtMs, ...granted, ...(restarts && { restarts }) },
    stall: nowMs >= reportAtMs ? obstacle : undefined,
    recheckAtMs: Number.isFinite(recheckAtMs) ? recheckAtMs : undefined,
  };
}

function recordWeight(
  observed: Observed,
  base: BaseSnapshot,
): Pick<TrafficRecord, 'weight' | 'isApplied' | 'isServing' | 'isInterrupted'> {
  const { stored, pairs, canary, canaryService, problem } = observed;
  const weight = chooseWeight(observed, base);
  const isApplied = pairs.every((pair) => hasWeight(pair, weight)) || (stored?.isApplied && stored.weight === weight);
  const isOnTrial = canary !== undefined && !base.isRecordNew;
  const isServing = isOnTrial && problem === undefined && isPinnedTo(canaryService, canary) && availableOf(canary) > 0;
  const isInterrupted = isOnTrial && (stored?.isInterrupted || (stored?.isServing && !isServing));
  return {
    weight,
    ...(isApplied && { isApplied: true }),
    ...(isServing && { isServing }),
    ...(isInterrupted && { isInterrupted: true }),
  };
}

export const hasSameServices = (left: TrafficSettings, right: TrafficSettings | undefined): boolean =>
  left.stableService === right?.stableService && left.canaryService === right.canaryService;
