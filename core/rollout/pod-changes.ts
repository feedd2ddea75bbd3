/** The pods that a step has changed, in a bounded form. Payloads store it, so field names must not change. */
import { isFields } from '../util/plain-json.ts';

/** A note names this many pods, and counts the others. */
const MAX_NAMED_PODS = 5;
/** The changes of more steps than this only pile up while the rollout cannot be signaled. */
const MAX_GROUPS = 12;

/** Of the changes in place, only `updated` restarts containers. */
export const POD_VERBS = ['updated', 'hot-patched', 'reloaded', 'relabeled', 'created', 'deleted'] as const;
export type PodVerb = (typeof POD_VERBS)[number];

/** What was done to some pods. `step` is the index of the step, or `return` on the way back to the stable revision. */
export interface PodChange {
  step: number | 'return';
  verb: PodVerb;
  names: string[];
  count: number;
}

export const toPodChange = (step: PodChange['step'], verb: PodVerb, names: readonly string[]): PodChange => ({
  step,
  verb,
  names: names.slice(0, MAX_NAMED_PODS),
  count: names.length,
});

/** Merges the changes that have the same step and verb. */
export function mergePodChanges(changes: readonly PodChange[]): PodChange[] {
  const merged = new Map<string, PodChange>();
  for (const change of changes.filter(({ count }) => count > 0)) {
    const key = `${change.step} ${change.verb}`;
    const { names = [], count = 0 } = merged.get(key) ?? {};
    const all = [...new Set([...names, ...change.names])];
    const repeated = names.length + change.names.length - all.length;
    merged.set(key, { ...change, names: all.slice(0, MAX_NAMED_PODS), count: count + change.count - repeated });
  }
  return [...merged.values()].slice(-MAX_GROUPS);
}

/** Any Temporal client can send a signal, so a name counts only if it is one. */
export const isPodChange = (value: unknown): value is PodChange =>
  isFields(value) &&
  (value.step === 'return' || Number.isInteger(value.step)) &&
  POD_VERBS.some((verb) => verb === value.verb) &&
  Number.isInteger(value.count) &&
  Array.isArray(value.names) &&
  value.names.every((name) => typeof name === 'string' && /^[a-z0-9.-]+$/.test(name));

const WORDS: Partial<Record<PodVerb, [string, string]>> = {
  updated: ['updated', ' in place'],
  reloaded: ['reloaded the configuration of', ''],
  relabeled: ['updated', ' without a restart'],
};

/** `updated 7 pods in place: a, b, c, d, e and 2 more`. Long names give way, so that the note keeps its end. */
export function describePodChange({ verb, names, count }: PodChange): string {
  const shown = names.filter((_, index) => index === 0 || names.slice(0, index + 1).join(', ').length <= 270);
  const more = count > shown.length ? ` and ${count - shown.length} more` : '';
  const [did, manner] = WORDS[verb] ?? [verb, ''];
  return `${did} ${count} ${count === 1 ? 'pod' : 'pods'}${manner}: ${shown.join(', ')}${more}`;
}
