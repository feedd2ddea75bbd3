/**
 * Decides which revision is stable when a new template ends a rollout. One that has passed its steps and reached every
 * pod that exists is, although an unready or missing pod keeps it from completing. An abort of the next rollout would
 * otherwise go back two versions, and a game may be unable to read the saves of a later one.
 */

import { isPausedByBackgroundHook } from './background-hook.ts';
import type { RolloutView } from './types.ts';

/** `unchecked`: the rollout has neither steps nor an open background hook. `rollback`: its target passed earlier. */
export type Pass = 'checked' | 'unchecked' | 'rollback';

type Position = Pick<
  RolloutView,
  'phase' | 'pause' | 'stepIndex' | 'stepCount' | 'backgroundHook' | 'release' | 'skipReason'
>;

/** A member of a Release has not passed until it is confirmed, because the Release may still abort it. */
export function findPass(view: Position | null | undefined): Pass | undefined {
  if (!view || view.phase === 'Aborted' || view.pause?.reason === 'PausedForWorlds') return undefined;
  const { gate = 'Passed', isWithdrawn } = view.release ?? {};
  // A rollback passes with its first admission.
  if (view.skipReason === 'rollback' && (gate !== 'Waiting' || isWithdrawn)) return 'rollback';
  if (view.stepIndex < view.stepCount || isPausedByBackgroundHook(view) || gate !== 'Passed') return undefined;
  if (view.stepCount > 0) return 'checked';
  return (view.backgroundHook?.status ?? 'ended') === 'ended' ? 'unchecked' : undefined;
}

/**
 * The target of a rollback becomes stable however few pods it has, so that no later abort undoes the rollback. Without steps,
 * only an available pod shows that the revision can run at all, unlike an image with a typo.
 */
export const becomesStable = (pass: Pass | undefined, pods: { hasAll: boolean; hasAvailable: boolean }): boolean =>
  pass === 'rollback' || (pass !== undefined && pods.hasAll && (pass === 'checked' || pods.hasAvailable));
