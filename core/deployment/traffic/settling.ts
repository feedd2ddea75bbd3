/** The clock of a rollout's traffic. A gateway acts on a change some time after it has accepted it. */
import { shortHash } from '../../util/hash.ts';
import type { BaseSnapshot } from '../base-snapshot.ts';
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
const MAX_RESTARTS = 8;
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

/** The versions are included, so that what was reset and restored between two plans counts as a change. */
const digest = ({ stableService, canaryService, others, pairs, obstacle, isServing }: Observation): string =>
  shortHash(
    JSON.stringify([
      [stableService, canaryService].map(pinOf),
      [stableService, canaryService, ...others].map((service) => service?.metadata.resourceVersion ?? '').sort(),
      pairs.map(({ route: { metadata } }) => `${metadata.uid} ${metadata.generation}`).sort(),
      obstacle?.reason,
      isServing,
    ]),
  );

/**
 * Each change restarts the clock. A tool such as Flux can reset the selectors and weights more often than they settle, so
 * a state that the gateway has accepted many times in a row counts as quiet too.
 */
function runClock(observed: Observation, nowMs: number, settleMs: number): Pick<Settling, 'clock' | 'isQuiet'> {
  const { stored, pairs, obstacle } = observed;
  const seen = digest(observed);
  if (stored === undefined) return { clock: { seen, sinceMs: nowMs }, isQuiet: false };
  const { sinceMs, movedAtMs, restarts = 0 } = stored;
  const isAccepted = obstacle === undefined && haveWeight(pairs, stored.weight);
  const hasRunOut = nowMs >= sinceMs + settleMs;
  if (stored.seen !== seen) {
    const count = hasRunOut ? 0 : Math.min(MAX_RESTARTS, restarts + Number(isAccepted));
    return { clock: { seen, sinceMs: nowMs, restarts: count }, isQuiet: false };
  }
  const outlastsResets = isAccepted && restarts >= MAX_RESTARTS && nowMs >= movedAtMs + MIN_SETTLES * settleMs;
  return { clock: { seen, sinceMs, restarts }, isQuiet: hasRunOut || outlastsResets };
}

export function trackSettling(observed: Observation, { input, record }: BaseSnapshot): Settling {
  const { settings, canary, stableService, problem, obstacle } = observed;
  const { nowMs, areRoutesStale } = input;
  const settleMs = settings.settleSeconds * 1000;
  const { clock, isQuiet } = runClock(observed, nowMs, settleMs);
  const { sinceMs } = clock;
  const patienceMs = Math.max(REPORT_AFTER_MS, problem ? 0 : SETTLES_WITHOUT_VERDICT * settleMs);
  const isObstructed = obstacle !== undefined && (canary !== undefined || (isCompleted(record) && !stableService));
  const reportAtMs = isObstructed ? sinceMs + patienceMs : Number.POSITIVE_INFINITY;
  const staleAtMs = areRoutesStale ? nowMs + STALE_RECHECK_MS : 0;
  const recheckAtMs = Math.min(...[sinceMs + settleMs, reportAtMs, staleAtMs].filter((atMs) => atMs > nowMs));
  return {
    clock,
    isQuiet,
    isSettled: isQuiet && obstacle === undefined && areRoutesStale !== true,
    stall: nowMs >= reportAtMs ? obstacle : undefined,
    recheckAtMs: Number.isFinite(recheckAtMs) ? recheckAtMs : undefined,
  };
}
