/** Asks the Release planner's own rules what they will make of the members after an apply. */
import { LOCAL_CLUSTER } from '../../crds/release/constants.ts';
import type { Release } from '../../crds/release/release.ts';
import { restoreBareFields } from '../release/bare-fields.ts';
import { clustersOf, createDraft, type Draft, hasVersion } from '../release/draft.ts';
import { checkEvidence, findMissingEvidence, listUntestedImages } from '../release/evidence.ts';
import { hasChange, isEdited, isReverted, listAhead, recordRevisions } from '../release/revisions.ts';
import type { ClusterView, Member } from '../release/types.ts';
import { type Findings, toFinding } from './types.ts';

export interface Forecast extends Findings {
  isRollback: boolean;
  /** They return to an earlier template under the same version. */
  reverted: Member[];
  /** They get a template that cannot join the version any more. */
  edited: Member[];
  /** They run the version before their stage. */
  ahead: Member[];
}

/** `release` has its new spec and its current status. `members` are those of its own cluster. */
export function forecastRelease(release: Release, members: Member[], nowMs: number): Forecast {
  const clusters: ClusterView[] = [
    { name: LOCAL_CLUSTER, state: 'ready', members },
    ...(release.spec.clusters ?? []).map(({ name }): ClusterView => ({ name, state: 'connecting', members: [] })),
  ];
  const draft = createDraft({
    release: restoreBareFields(release),
    clusters,
    hookRuns: [],
    findHookTemplate: () => undefined,
    nowMs,
  });
  recordRevisions(draft);
  const { abort, completionTime, rollback } = draft.status;
  const isOpen = abort === undefined && completionTime === undefined;
  const staged = abort === undefined ? draft.stages.flatMap((stage) => stage.members) : [];
  return {
    isRollback: isOpen && rollback === true,
    reverted: staged.filter((member) => hasVersion(draft, member) && isReverted(draft, member)),
    edited: staged.filter((member) => isEdited(draft, member)),
    ahead: listAhead(draft),
    ...(isOpen && hasChange(draft, 'Forward') ? checkStages(draft) : { blockers: [], warnings: [] }),
  };
}

function checkStages(draft: Draft): Findings {
  const findings: Findings = { blockers: [], warnings: [] };
  checkEvidence(draft);
  let isAllKnown = true;
  for (const stage of draft.stages) {
    if (stage.status.phase === 'Passed') continue;
    isAllKnown &&= clustersOf(stage.spec).every((name) => name === LOCAL_CLUSTER);
    const missing = findMissingEvidence(draft, stage);
    stage.status.untestedImages = listUntestedImages(draft, stage);
    if (missing === undefined) continue;
    if (isAllKnown)
      findings.blockers.push(toFinding(`${missing}. The stage waits until one does, or until you skip it.`));
    else findings.warnings.push(`${missing}. The stage waits, unless a pod in another cluster does.`);
  }
  return findings;
}
