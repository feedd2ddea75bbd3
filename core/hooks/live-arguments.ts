/** The built-in arguments that get a new value at each measurement, and when a canary is too young to be measured. */
import type { MetricProvider } from '../../crds/provider.ts';
import { parseDurationMs } from './duration.ts';
import { referencesArgument, TemplateError, templateRenderer } from './template.ts';

/** On the HookRun of a step that comes before the first updated pod, for which a measurement must not wait. */
export const BEFORE_CANARY_LABEL = 'holdfast.dev/before-canary';

type Arguments = ReadonlyMap<string, string>;

/** Validation takes these in place of the values. */
export const LIVE_ARGUMENT_SAMPLES: Arguments = new Map(
  Object.entries({ Now: '300', From: '0', Window: '1s', CanaryPods: 'a|b' }),
);

/** A rate needs two samples, and kube-prometheus-stack scrapes every 30 s. The maximum keeps a late failure undiluted. */
const WINDOW_LIMITS = { MinWindow: '1m', MaxWindow: '5m' };

/** `hook.args` can set these although the template does not declare them. */
export const isLiveSetting = (name: string): boolean =>
  LIVE_ARGUMENT_SAMPLES.has(name) || Object.hasOwn(WINDOW_LIMITS, name);

/** Keeps the pattern of a busy fleet to some tens of kilobytes, by a shorter window. */
const MAX_ENDED_PODS = 1_000;

export interface CanaryPod {
  name: string;
  /** When it began to run the new version. Infinity if it has not. */
  startMs: number;
  /** From when all that it reports is the new version's. */
  sinceMs: number;
  /** Infinity until the pod has ended. */
  untilMs: number;
  /** It has run another version, whose samples can have the same labels. */
  isUpdatedInPlace: boolean;
  /** A pod of another version may have had its name. */
  isNameReused: boolean;
}

export interface Canary {
  /** Includes the pods that have ended. */
  pods: readonly CanaryPod[];
  /** The first measurement must cover the pods that had started by then, as the HookRun began. */
  awaitedAtMs: number;
  /** Earlier pods may be missing, so a longer window would show only the survivors. */
  knownSinceMs?: number;
  /** Matches only pods of the new version, including those that `pods` lacks. */
  pattern?: string;
}

/** `isPartial`: the window is still growing, so a lack of data means nothing yet. */
export type LiveArguments = { args: Arguments; isPartial?: boolean } | { waitsFor: string };

const usesLive = (provider: MetricProvider, own: Arguments, ...names: string[]): boolean =>
  names.some((name) => !own.has(name) && referencesArgument(provider, name));

export const dependsOnCanaryAge = (provider: MetricProvider, own: Arguments): boolean =>
  usesLive(provider, own, 'From', 'Window', 'CanaryPods');

export const selectsByRevision = ({ prometheus }: MetricProvider): boolean =>
  referencesArgument([prometheus?.query], 'CanaryRevision');

/**
 * `own` has the HookRun's arguments, which win. `canary` is undefined outside a rollout.
 * @throws TemplateError if a limit of the window is not a duration.
 */
export function resolveLiveArguments(
  provider: MetricProvider,
  own: Arguments,
  canary: Canary | undefined,
  nowMs: number,
): LiveArguments {
  const now = Math.floor(nowMs / 1000);
  const args = new Map([['Now', String(now)], ...own]);
  const needsAge = dependsOnCanaryAge(provider, own);
  if (!needsAge && !canary?.pods.length) return { args };
  const maxMs = readLimitMs(own, 'MaxWindow');
  const minMs = Math.min(readLimitMs(own, 'MinWindow'), maxMs);
  const endMs = now * 1000;
  // A query by name can leave young pods out, so a canary that keeps growing is still measured.
  if (!usesLive(provider, own, 'CanaryPods')) {
    const spanMs = Math.max(minMs, findRevisionRangeMs(provider, own));
    const isMixed = ({ isUpdatedInPlace, sinceMs, untilMs }: CanaryPod): boolean =>
      isUpdatedInPlace && endMs - sinceMs < spanMs && endMs - untilMs < spanMs;
    const mixed = canary?.pods.find(isMixed);
    if (mixed) return { waitsFor: `${describeWait(mixed, spanMs)}, because the query does not use CanaryPods` };
  }
  if (!needsAge) return { args };
  const window = canary ? chooseWindow(canary, minMs, maxMs, endMs) : { ms: maxMs, isPartial: false };
  if ('waitsFor' in window) return window;
  const seconds = Math.floor(window.ms / 1000);
  const live = { From: String(now - seconds), Window: `${seconds}s`, ...(window.pods && { CanaryPods: window.pods }) };
  return { args: new Map([...Object.entries(live), ...args]), isPartial: window.isPartial };
}

type Window = { ms: number; isPartial: boolean; pods?: string } | { waitsFor: string };

/** The window begins with the canary's first pod, and after the last sample of another version under a selected name. */
function chooseWindow(canary: Canary, minMs: number, maxMs: number, endMs: number): Window {
  const { awaitedAtMs, knownSinceMs = -Infinity, pattern } = canary;
  const ageMs = ({ sinceMs }: CanaryPod): number => endMs - sinceMs;
  const hasPast = (pod: CanaryPod): boolean => pod.isUpdatedInPlace || pod.isNameReused;
  const recent = canary.pods.filter(({ untilMs }) => untilMs > endMs - maxMs);
  const present = recent.filter(({ untilMs }) => untilMs === Infinity);
  // The data of ended pods runs out, which must not fail a canary that only waits for a scale-out.
  if (present[0] === undefined) return { waitsFor: 'a pod of the new version' };
  const awaited = recent.find((pod) => ageMs(pod) < minMs && pod.startMs <= awaitedAtMs);
  if (awaited) return { waitsFor: describeWait(awaited, minMs) };

  const selected = recent.filter((pod) => ageMs(pod) >= minMs || (!hasPast(pod) && pod.sinceMs < Infinity));
  const oldestMs = selected.reduce((most, pod) => Math.max(most, ageMs(pod)), 0);
  const fullMs = selected
    .filter(hasPast)
    .reduce((least, pod) => Math.min(least, ageMs(pod)), Math.min(oldestMs, maxMs));
  const knownMs = Math.min(fullMs, endMs - knownSinceMs);
  const ranMs = selected.reduce(
    (sum, { sinceMs, untilMs }) => sum + Math.max(0, Math.min(untilMs, endMs) - Math.max(sinceMs, endMs - knownMs)),
    0,
  );
  if (fullMs >= minMs && knownMs < minMs)
    return { waitsFor: `the controller to watch the fleet's pods for ${minMs / 1000}s` };
  if (Math.min(fullMs, ranMs) < minMs) return { waitsFor: describeWait(present[0], minMs) };

  const ends = selected.map(({ untilMs }) => untilMs).filter(Number.isFinite);
  const ms = Math.min(knownMs, Math.max(minMs, endMs - (ends.sort((a, b) => b - a)[MAX_ENDED_PODS] ?? -Infinity)));
  const isCovered = new RegExp(`^(${pattern ?? ''})$`);
  const names = selected
    .filter(({ name, untilMs }) => untilMs > endMs - ms && !isCovered.test(name))
    // A pattern in a PromQL string cannot have a backslash.
    .map(({ name }) => name.replaceAll('.', '[.]'));
  const pods = [...names.sort(), ...(pattern === undefined ? [] : [pattern])].join('|');
  if (pods === '') return { waitsFor: describeWait(present[0], minMs) };
  return { ms, pods, isPartial: Math.min(knownMs, ranMs) < maxMs };
}

const describeWait = ({ name }: CanaryPod, ms: number): string =>
  `pod ${name} to run the new version for ${ms / 1000}s`;

function readLimitMs(own: Arguments, name: keyof typeof WINDOW_LIMITS): number {
  const ms = parseDurationMs(own.get(name) ?? WINDOW_LIMITS[name]) ?? 0;
  if (ms < 1000) throw new TemplateError(`the argument ${name} is not a duration of at least 1s, such as 2m`);
  return ms;
}

/** The longest range after a selector that has `CanaryRevision`: 2 minutes in `errors{revision="…"}[2m]`. */
function findRevisionRangeMs({ prometheus }: MetricProvider, own: Arguments): number {
  const args = new Map([...LIVE_ARGUMENT_SAMPLES, ...own, ['CanaryRevision', '\0']]);
  const [, ...tails] = templateRenderer(args)(prometheus?.query ?? '').split('\0');
  return Math.max(0, ...tails.map((tail) => parseDurationMs(/^[^}]*\}\s*\[\s*(\w+)/.exec(tail)?.[1] ?? '') ?? 0));
}
