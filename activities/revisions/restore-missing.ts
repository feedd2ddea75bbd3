/**
 * Restores deleted revisions that pods still refer to. If those pods match the spec's template, it is
 * recorded under their revision name, so that they are not restarted over a name. Other templates cannot be recovered.
 */

import { inPlaceStageOf } from '../../core/pods/in-place/state.ts';
import { isActive, revisionOf } from '../../core/pods/predicates.ts';
import { equalGameTemplates } from '../../core/pods/variable-order.ts';
import { matchesDryRunPod } from '../../core/revisions/match-pod-template.ts';
import { newControllerRevision, nextRevisionNumber, templateOf } from '../../core/revisions/revisions.ts';
import { isRevisionName } from '../../core/util/label-syntax.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision, Pod } from '../../crds/kubernetes.ts';
import type { RecorderPorts } from '../ports.ts';
import { getCachedRelatedObjects } from '../workload/sources.ts';
import { getAdmittedPod } from './dry-run.ts';
import { createOrGetRevision, warnRevisionRecreated } from './history.ts';

/** Returns the restored revisions. Makes no request if none is missing. @throws ApiError (retryable). */
export async function restoreMissingRevisions(
  ports: RecorderPorts,
  workload: GameWorkload,
  owned: ControllerRevision[],
  signal: AbortSignal,
): Promise<ControllerRevision[]> {
  const missing = podsByMissingRevision(ports, workload, owned);
  if (missing.size === 0) return [];
  const admitted = await getAdmittedPod(ports, workload, signal);
  if (admitted === undefined) return [];
  const restored: ControllerRevision[] = [];
  for (const [name, pods] of missing) {
    if (!pods.every((pod) => matchesDryRunPod(workload, admitted, pod))) continue;
    const wanted = newControllerRevision(workload, chooseRevisionNumber([...owned, ...restored], workload), name);
    const object = await createOrGetRevision(ports, workload, wanted, signal);
    if (object === null) continue;
    warnRevisionRecreated(ports, workload, name);
    restored.push(object);
  }
  return restored;
}

/** Groups pods by missing revision. Skips pods in an in-place update, whose label and images may disagree. */
function podsByMissingRevision(
  { stores, nowMs }: RecorderPorts,
  workload: GameWorkload,
  owned: ControllerRevision[],
): Map<string, Pod[]> {
  const known = new Set(owned.map(({ metadata }) => metadata.name));
  const missing = new Map<string, Pod[]>();
  for (const pod of getCachedRelatedObjects(stores, workload).pods) {
    const name = revisionOf(pod);
    const isComparable = isActive(pod) && inPlaceStageOf(pod, nowMs()).stage === 'none';
    if (isComparable && isRevisionName(name) && !known.has(name))
      missing.set(name, [...(missing.get(name) ?? []), pod]);
  }
  return missing;
}

/**
 * Makes the restored revision the newest, unless an equal one exists. Then it ranks lowest, so the update revision is
 * unchanged.
 */
function chooseRevisionNumber(owned: ControllerRevision[], { spec }: GameWorkload): number {
  const hasEqual = owned.some((revision) => {
    const template = templateOf(revision);
    return template !== null && equalGameTemplates(template, spec.template);
  });
  const lowest = Math.min(...owned.map(({ revision }) => revision));
  return hasEqual ? Math.max(0, lowest - 1) : nextRevisionNumber(owned);
}
