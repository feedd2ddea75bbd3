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

export interface CanaryPod {
  name: string;
  /** From when all that it reports is the new version's. Infinity while it does not run that version. */
  sinceMs: number;
  /** It has run another version, whose samples can have the same labels. */
  isUpdatedInPlace: boolean;
  /** It ran the new version when the HookRun began, so the first measurement must cover it. */
  isAwaited: boolean;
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
 * `own` has the HookRun's arguments, which win. `pods` is undefined outside a rollout.
 * @throws TemplateError if a limit of the window is not a duration.
 */
export function resolveLiveArguments(
  provider: MetricProvider,
  own: Arguments,
  pods: readonly CanaryPod[] | undefined,
  nowMs: number,
): LiveArguments {
  const now = Math.floor(nowMs / 1000);
  const args = new Map([['Now', String(now)], ...own]);
  const needsAge = dependsOnCanaryAge(provider, own);
  if (!needsAge && !pods?.length) return { args };
  const maxMs = readLimitMs(own, 'MaxWindow');
  const minMs = Math.min(readLimitMs(own, 'MinWindow'), maxMs);
  const ageMs = ({ sinceMs }: CanaryPod): number => now * 1000 - sinceMs;
  // A query by name can leave young pods out, so a canary that keeps growing is still measured.
  if (!usesLive(provider, own, 'CanaryPods')) {
    const spanMs = Math.max(minMs, findRevisionRangeMs(provider, own));
    const mixed = pods?.find((pod) => pod.isUpdatedInPlace && ageMs(pod) < spanMs);
    if (mixed) return { waitsFor: `${describeWait(mixed, spanMs)}, because the query does not use CanaryPods` };
  }
  if (!needsAge) return { args };
  const measured = pods?.filter((pod) => ageMs(pod) >= minMs) ?? [];
  const young = pods?.find((pod) => ageMs(pod) < minMs && (pod.isAwaited || measured.length === 0));
  if (young) return { waitsFor: describeWait(young, minMs) };
  if (pods?.length === 0) return { waitsFor: 'a pod of the new version' };
  const windowMs = measured.reduce((least, pod) => Math.min(least, ageMs(pod)), maxMs);
  const seconds = Math.floor(windowMs / 1000);
  // A pattern in a PromQL string cannot have a backslash.
  const names = measured.map(({ name }) => name.replaceAll('.', '[.]')).sort();
  const live = { From: String(now - seconds), Window: `${seconds}s`, ...(pods && { CanaryPods: names.join('|') }) };
  return { args: new Map([...Object.entries(live), ...args]), isPartial: windowMs < maxMs };
}

const describeWait = ({ name }: CanaryPod, ms: number): string =>
  `pod ${name} to run the new version for ${ms / 1000}s without a restart`;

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
