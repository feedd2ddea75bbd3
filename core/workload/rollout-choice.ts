/** Decides whether a template change starts a rollout, and between which revisions. */

import type { Counts } from '../rollout/messages.ts';
import { findPass, type Pass } from '../rollout/passed.ts';
import type { WorkloadState } from './state.ts';

export interface RolloutChoice {
  fromRevision: string;
  toRevision: string;
  /** The template equals the stable revision again, so the steps are skipped. */
  rolledBack: boolean;
  /** Such a rollout is also for released ordinals. */
  hasReleased?: true;
}

interface RevisionObservation {
  updateRevision: string;
  /** See `advanceStable`. */
  stableRevision?: string;
  firstCreation: boolean;
  counts: Pick<Counts, 'perRevision' | 'released' | 'scaledIn'>;
}

/** True if the update revision becomes the stable revision without a rollout. */
export function canSkipRollout(state: WorkloadState, observation: RevisionObservation): boolean {
  const { rollout, hasNeverServed = false } = state;
  const isFree = rollout?.isOpen !== true || (hasNeverServed && rollout.rolledBack);
  return observation.firstCreation && isFree && !wouldReplaceValidTemplate(state, observation);
}

/** No pod can be created from a rejected template, so it must not replace a valid stable revision. */
const wouldReplaceValidTemplate = (
  { stableRevision, invalid, rejectedStable }: WorkloadState,
  { updateRevision }: RevisionObservation,
): boolean =>
  stableRevision !== updateRevision && invalid?.revision === updateRevision && rejectedStable !== stableRevision;

/** Makes the update revision stable. Until one of its pods is ready, another template can replace it the same way. */
export function markRevisionStable(state: WorkloadState, observation: { updateRevision: string; isNew?: true }): void {
  const { updateRevision, isNew } = observation;
  if (isNew === true || state.stableRevision !== updateRevision) state.hasNeverServed = true;
  state.stableRevision = updateRevision;
  if (state.invalid?.revision === updateRevision) state.rejectedStable = updateRevision;
}

/**
 * A template is validated by a dry run before any pod is updated to it. A rejected one is validated again at the next
 * generation, because the cause (such as a policy) may be gone.
 */
export function needsDryRun(
  { dryRun, invalid }: WorkloadState,
  observation: { updateRevision: string | null; stableRevision: string; generation: number },
): boolean {
  if (observation.updateRevision === null || observation.updateRevision === observation.stableRevision) return false;
  if (dryRun.revision !== observation.updateRevision) return true;
  return invalid?.revision === observation.updateRevision && dryRun.generation !== observation.generation;
}

/**
 * Also covers a rejected template that is already stable, as on initial creation. The cause may be another spec field
 * that has since been edited. It may also be a policy, which changes no generation, so each resync validates again.
 */
export const isRejectionOutdated = (
  { dryRun, invalid }: WorkloadState,
  observation: { updateRevision: string | null; generation: number },
): boolean =>
  invalid !== undefined &&
  invalid.revision === observation.updateRevision &&
  (dryRun.generation !== observation.generation || dryRun.isOutdated === true);

/** The target of an open rollout that has passed its steps. */
export interface PassedRevision {
  revision: string;
  pass: Pass;
}

export function findPassedRevision({
  rollout,
  sent,
}: Pick<WorkloadState, 'rollout' | 'sent'>): PassedRevision | undefined {
  if (rollout?.isOpen !== true) return undefined;
  // A rollback that the spec's partition has held back is a manual canary.
  const view = rollout.view && sent.kept !== undefined ? { ...rollout.view, skipReason: undefined } : rollout.view;
  const pass = findPass(view);
  return pass && { revision: rollout.toRevision, pass };
}

/** The observation knows the pods, but the rollout may have been aborted since. */
function findStableForNext(state: WorkloadState, { stableRevision }: RevisionObservation): string {
  const passed = findPassedRevision(state);
  return passed !== undefined && passed.revision === stableRevision ? passed.revision : state.stableRevision;
}

/** Whether a pod that is neither held nor scaled in has another revision. */
export const hasPodsToUpdate = (
  { perRevision, scaledIn = 0 }: RevisionObservation['counts'],
  target?: string,
): boolean =>
  Object.entries(perRevision).reduce((sum, [revision, pods]) => sum + (revision === target ? 0 : pods), 0) > scaledIn;

/** Returns null if no new rollout is needed. */
export function chooseRollout(state: WorkloadState, observation: RevisionObservation): RolloutChoice | null {
  const { rollout, invalid } = state;
  const stableRevision = findStableForNext(state, observation);
  const { updateRevision } = observation;
  if (updateRevision === invalid?.revision) return null;
  const rolledBack = updateRevision === stableRevision;
  const hasReleased = rolledBack && observation.counts.released ? true : undefined;
  // Once its ordinals are held again, an aborted or waiting rollout makes way for one that can complete.
  if (rollout?.isOpen === true && rollout.toRevision === updateRevision && rollout.hasReleased === hasReleased)
    return null;
  const hasOtherRevisions = hasPodsToUpdate(observation.counts, stableRevision);
  if (rolledBack && rollout?.isOpen !== true && !hasOtherRevisions && !hasReleased) return null;
  return { fromRevision: stableRevision, toRevision: updateRevision, rolledBack, ...(hasReleased && { hasReleased }) };
}
