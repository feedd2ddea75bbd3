/** The clock of a rollout's traffic. A gateway acts on a change some time after it has accepted it. */
import { shortHash } from '../../util/hash.ts';
import type { BaseSnapshot } from '../base-snapshot.ts';
import { availableOf } from '../replica-sets.ts';
import { isCompleted, type TrafficRecord } from '../rollout-record.ts';
import type { Problem } from '../types.ts';
import type { Observation } from './observe.ts';
import { haveWeight } from './routes.ts';
import { pinOf } from './selectors.ts';

/** Helm applies routes last, and a gateway needs a moment. */
const REPORT_AFTER_MS = 30_000;
/** `Stalled` fails a Helm upgrade or a Release, and a cloud's gateway can take minutes to accept a route. */
const SETTLES_WITHOUT_VERDICT = 10;
/** No event tells that a cache has recovered. */
const STALE_RECHECK_MS = 5_000;
/** A reset counts up to four times: for two writes, and for the gateway's verdict on each. */
const MAX_RESTARTS = 16;
/** Resets can come in a burst, and the selectors need their time all the same. */
const MIN_SETTLES = 3;

export interface Settling {
  clock: Pick<TrafficRecord, 'seen' | 'sinceMs' | 'restarts'>;
  /** Nothing has changed for `settleSeconds`. */
  isQuiet: boolean;
  /** The routes are accepted too, and there is no problem. */
  isSettled: boolean;
  /** A problem, or a wait for the gateway, that has lasted long enough to be reported. */
  stall: Problem | undefined;
  recheckAtMs: number | undefined;
}

/** The generation is included, so that weights which were reset and restored between two plans count as a change. */
const digest = ({ stableService, canaryService, pairs, obstacle, canary }: Observation): string =>
  shortHash(
    JSON.stringify([
      [stableService, canaryService].map((service) => [service?.metadata.uid, pinOf(service)]),
      pairs.map(({ route: { metadata } }) => `${metadata.uid} ${metadata.generation}`).sort(),
      obstacle?.reason,
      canary !== undefined && availableOf(canary) > 0,
    ]),
  );

export function trackSettling(observed: Observation, { input, record }: BaseSnapshot): Settling {
  const { stored, settings, pairs, canary, stableService, problem, obstacle } = observed;
  const { nowMs, areRoutesStale } = input;
  const settleMs = settings.settleSeconds * 1000;
  const seen = digest(observed);
  const isAtRest = stored === undefined && obstacle === undefined && haveWeight(pairs, 0);
  const sinceMs = stored?.seen === seen ? stored.sinceMs : nowMs - (isAtRest ? settleMs : 0);
  const outlastsResets =
    stored?.restarts === MAX_RESTARTS &&
    nowMs >= stored.movedAtMs + MIN_SETTLES * settleMs &&
    obstacle === undefined &&
    haveWeight(pairs, stored.weight);
  const isQuiet = stored?.seen === seen && (nowMs >= sinceMs + settleMs || outlastsResets);
  const restarts =
    stored === undefined || stored.seen === seen
      ? stored?.restarts
      : nowMs >= stored.sinceMs + settleMs
        ? undefined
        : Math.min(MAX_RESTARTS, (stored.restarts ?? 0) + 1);

  const patienceMs = Math.max(REPORT_AFTER_MS, problem ? 0 : SETTLES_WITHOUT_VERDICT * settleMs);
  const isHeldUp = obstacle !== undefined && (canary !== undefined || (isCompleted(record) && !stableService));
  const reportAtMs = isHeldUp ? sinceMs + patienceMs : Number.POSITIVE_INFINITY;
  const staleAtMs = areRoutesStale ? nowMs + STALE_RECHECK_MS : 0;
  const recheckAtMs = Math.min(...[sinceMs + settleMs, reportAtMs, staleAtMs].filter((atMs) => atMs > nowMs));
  return {
    clock: { seen, sinceMs, restarts },
    isQuiet,
    isSettled: isQuiet && obstacle === undefined && areRoutesStale !== true,
    stall: nowMs >= reportAtMs ? obstacle : undefined,
    recheckAtMs: Number.isFinite(recheckAtMs) ? recheckAtMs : undefined,
  };
}
