/** Decides whether a new rollout is a rollback or a restart, and so skips its steps. */

import type { Canary } from '../../crds/canary.ts';
import type { GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { listChangedNames } from '../config-maps/keys.ts';
import { implicitContentsOf, withoutImplicit } from '../config-maps/template.ts';
import { RESTARTED_AT, RESTARTED_IN_PLACE_AT } from '../pods/in-place/diff.ts';
import type { SkipReason } from './types.ts';

export interface StableHistory {
  stable: string;
  /** The revisions that were stable before it, the latest first. Those that a rollback has left are not among them. */
  previous: readonly string[];
  /** Lacks the revisions that have been deleted. */
  templates: ReadonlyMap<string, PodTemplateSpec>;
  isEqual(left: PodTemplateSpec, right: PodTemplateSpec): boolean;
}

export function findSkipReason(canary: Canary, history: StableHistory, target: string): SkipReason | undefined {
  if (target === history.stable) return undefined;
  const index = findPrevious(history, target);
  const between = history.previous.slice(0, Math.max(0, index));
  const relevant = ignoreKeptContents(history, target);
  const versions = between.filter((name, at) => !isSameVersion(relevant, name, between[at - 1] ?? history.stable));
  if (index >= 0 && versions.length < (canary.rollbackWindow?.revisions ?? 1)) return 'rollback';
  const isRestart = canary.skipStepsOnRestart && isSameVersion(history, history.stable, target);
  return isRestart ? 'skipStepsOnRestart' : undefined;
}

/**
 * What `previous` is once `next` has become stable. A return drops every revision that it passes. A version keeps only its
 * last revision, so that restarts displace no other.
 */
export function previousAfter(history: StableHistory, next: string): string[] {
  const { stable, previous } = history;
  if (next === stable) return [...previous];
  const index = findPrevious(history, next);
  if (index >= 0) return previous.slice(index + 1);
  return [stable, ...previous.filter((name) => !isSameVersion(history, name, stable))];
}

/**
 * The spec names a revision that was stable earlier. An abort or another rollback leads to the one that it is leaving.
 * Unlike `isRollback`, this needs only the status, and also holds beyond `rollbackWindow`, where the steps run.
 */
export const targetsFormerStable = (status: Partial<GameWorkloadStatus> = {}): boolean =>
  status.isRevert === true || status.previousRevisions?.includes(status.updateRevision ?? '') === true;

/** A revert does not take back the edits of a shared ConfigMap. Those that `target` has in common with the stable revision have passed. */
function ignoreKeptContents(history: StableHistory, target: string): StableHistory {
  const [from, to] = [history.stable, target].map((name) => history.templates.get(name));
  if (from === undefined || to === undefined || implicitContentsOf(to).length === 0) return history;
  const isKept = (name: string): boolean =>
    implicitContentsOf(from).some(({ configMap }) => configMap === name) && !listChangedNames(from, to).includes(name);
  const listOthers = (template: PodTemplateSpec): string =>
    JSON.stringify(implicitContentsOf(template).filter(({ configMap }) => !isKept(configMap)));
  const isEqual = (left: PodTemplateSpec, right: PodTemplateSpec): boolean =>
    history.isEqual(withoutImplicit(left), withoutImplicit(right)) && listOthers(left) === listOthers(right);
  return { ...history, isEqual };
}

/** A revert in Git keeps the annotation of a restart in between, so its template is that of no earlier revision. */
function findPrevious(history: StableHistory, target: string): number {
  const { stable, previous } = history;
  if (previous.includes(target) || isSameVersion(history, stable, target)) return previous.indexOf(target);
  const relevant = ignoreKeptContents(history, target);
  return previous.findIndex((name) => isSameVersion(relevant, name, target));
}

/** Whether the revisions differ at most in a restart. */
export function isSameVersion(
  { templates, isEqual }: Pick<StableHistory, 'templates' | 'isEqual'>,
  ...names: [string, string]
): boolean {
  const [left, right] = names.map((name) => templates.get(name));
  return left !== undefined && right !== undefined && isEqual(versionOf(left), versionOf(right));
}

/** Comparisons are cached for each object, so a template always gives the same one. */
const versionCache = new WeakMap<PodTemplateSpec, PodTemplateSpec>();

/** The template without the annotations of a restart. */
export function versionOf(template: PodTemplateSpec): PodTemplateSpec {
  const { [RESTARTED_AT]: at, [RESTARTED_IN_PLACE_AT]: inPlace, ...annotations } = template.metadata?.annotations ?? {};
  if ((at ?? inPlace) === undefined) return template;
  return versionCache.getOrInsert(template, { ...template, metadata: { ...template.metadata, annotations } });
}
