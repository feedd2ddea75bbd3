/** Keeps a game workload's `status.previousRevisions`, and finds from it why the next rollout skips its steps. */
import { MAX_PREVIOUS_REVISIONS } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { implicitContentsOf } from '../config-maps/template.ts';
import { equalTemplates } from '../pods/normalize-template.ts';
import { findSkipReason, previousAfter, type StableHistory } from '../rollout/skip-steps.ts';
import { readSummary } from '../rollout/summary.ts';
import type { SkipReason } from '../rollout/types.ts';
import { derivePreviousRevisions } from './old-formats.ts';
import type { PlanInput } from './plan/types.ts';

type Input = Pick<PlanInput<GameWorkload>, 'workload' | 'revisions' | 'controllerRevisions' | 'stableRevision'>;

/** The default of `revisionHistoryLimit`. */
const MIN_KEPT = 10;

export const findWorkloadSkipReason = (input: Input & { updateRevision: string }): SkipReason | undefined =>
  findSkipReason(input.workload.spec.updateStrategy?.canary ?? {}, readStableHistory(input), input.updateRevision);

/** Whether a new revision only takes back the last version, and keeps the implicit contents that have passed since. */
export function isRevert(input: Input & { updateRevision: string }): boolean {
  const history = readStableHistory(input);
  const { updateRevision: target } = input;
  if (implicitContentsOf(history.templates.get(target) ?? {}).length === 0) return false;
  return !history.previous.includes(target) && findSkipReason({}, history, target) === 'rollback';
}

/** The stored status may still have the stable revision before `stableRevision`. */
export function readStableHistory(input: Input): StableHistory {
  const { workload, revisions, controllerRevisions = [], stableRevision: stable } = input;
  const { currentRevision = stable, updateRevision, previousRevisions, readyReplicas } = workload.status ?? {};
  const fleet = workload.kind === 'GameDeployment' ? workload.status?.fleet : undefined;
  const stored: StableHistory = {
    stable: currentRevision,
    previous: previousRevisions ?? derivePreviousRevisions(controllerRevisions, currentRevision),
    templates: new Map(revisions.map(({ name, template }) => [name, template])),
    isEqual: equalTemplates,
  };
  // Without pods, and until a first one is ready, a template becomes stable with no rollout. It may never have run.
  const hasRun =
    Boolean(readyReplicas || fleet?.claimed) ||
    (updateRevision ?? currentRevision) !== currentRevision ||
    controllerRevisions.some((each) => each.metadata.name === currentRevision && readSummary(each));
  const previous = previousAfter(stored, stable).filter((name) => hasRun || name !== currentRevision);
  const kept = Math.max(MIN_KEPT, workload.spec.updateStrategy?.canary?.rollbackWindow?.revisions ?? 0);
  return { ...stored, stable, previous: previous.slice(0, Math.min(kept, MAX_PREVIOUS_REVISIONS)) };
}
