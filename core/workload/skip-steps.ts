/** Finds why a game workload's next rollout skips its steps, from the rollout summaries on its ControllerRevisions. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { equalTemplates } from '../pods/normalize-template.ts';
import { findSkipReason } from '../rollout/skip-steps.ts';
import { readSummary, replacedRevisionOf } from '../rollout/summary.ts';
import type { SkipReason } from '../rollout/types.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { FIRST_REPLACED_ANNOTATION } from '../well-known-keys.ts';
import type { PlanInput } from './plan/types.ts';

type Input = Pick<
  PlanInput<GameWorkload>,
  'workload' | 'revisions' | 'controllerRevisions' | 'stableRevision' | 'updateRevision'
>;

export function findWorkloadSkipReason(input: Input): SkipReason | undefined {
  const { workload, revisions, stableRevision, updateRevision } = input;
  const [stable, update] = [stableRevision, updateRevision].map((name) => revisions.find((each) => each.name === name));
  if (stable === undefined || update === undefined || stable === update) return undefined;
  return findSkipReason(workload.spec.updateStrategy?.canary ?? {}, {
    templates: { stable: stable.template, update: update.template },
    isEqual: equalTemplates,
    completedRank: () => rankByCompletion(input),
  });
}

/** Revision numbers do not give the order, because the target has already got the highest. */
function rankByCompletion({ controllerRevisions = [], stableRevision, updateRevision }: Input): number | undefined {
  const replaced = new Set(
    controllerRevisions.flatMap((each) => [
      replacedRevisionOf(each),
      each.metadata.annotations?.[FIRST_REPLACED_ANNOTATION],
    ]),
  );
  const rank = controllerRevisions
    .map((revision) => ({ name: revision.metadata.name, atMs: completedAtMs(revision, replaced) }))
    .filter(({ name, atMs }) => name !== stableRevision && !Number.isNaN(atMs))
    .sort((left, right) => right.atMs - left.atMs)
    .findIndex(({ name }) => name === updateRevision);
  return rank < 0 ? undefined : rank;
}

/** NaN if it did not complete. A first revision has no rollout, so only the one that replaced it shows that it was stable. */
function completedAtMs(revision: ControllerRevision, replaced: ReadonlySet<string | undefined>): number {
  const { name, creationTimestamp } = revision.metadata;
  const summary = readSummary(revision);
  if (summary === undefined) return replaced.has(name) ? parseTimestampMs(creationTimestamp) : Number.NaN;
  // A return to the stable revision leaves it stable, even if another template supersedes that rollout.
  const wasStable = summary.fromRevision === name && summary.outcome !== 'Aborted';
  return summary.outcome === 'Completed' || wasStable ? parseTimestampMs(summary.endedAt) : Number.NaN;
}
