/** Finds the pods that new configuration or variables cannot reach in place. */

import { listOwnCopies } from '../../config-maps/copies.ts';
import { listConfigMapNames } from '../../config-maps/references.ts';
import { type Content, isImplicit, slotsOf } from '../../config-maps/template.ts';
import { findFailedRestart, restartRejectionOf } from '../../pods/in-place/admission.ts';
import { type ContainerWrite, listContainerWrites } from '../../pods/in-place/container-writes.ts';
import type { RevisionDiff } from '../../pods/in-place/diff.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';

function listWrites({ revisions, target, input }: PlanSnapshot, view: PodView, diff: RevisionDiff): ContainerWrite[] {
  if (diff.kind !== 'images' || (diff.restarts === undefined && view.stage.stage === 'none')) return [];
  const [from, to] = [revisions.get(view.revision), revisions.get(target)];
  return from && to ? listContainerWrites(view.pod, from.template, to.template, input.nowMs) : [];
}

/** Returns why the pod cannot get the target's ConfigMaps. One that is older than an implicit content reads the user's ConfigMap. */
function findMissingCopy({ revisions, target, input }: PlanSnapshot, { pod, revision }: PodView): string | undefined {
  const [before, after] = [revision, target].map((name) => slotsOf(revisions.get(name)?.template ?? {}));
  const isLive = ({ configMap, hash }: Content): boolean =>
    input.workload.status?.config?.implicit?.some(
      (each) => each.configMap === configMap && each.hash === hash && !each.isRolledBack,
    ) === true;
  for (const [slot, old] of before!) {
    const next = after!.get(slot);
    const isRenamed = next?.configMap !== old.configMap;
    if (next !== undefined && ((next.hash === old.hash && !isRenamed) || listOwnCopies(pod).has(slot))) continue;
    const readsOriginal = isImplicit(old) && listConfigMapNames(pod.spec).includes(old.configMap);
    if (next === undefined && !readsOriginal)
      return `it has a copy of ${old.configMap}, which no longer belongs to the revision`;
    if (next === undefined) continue;
    const getsContent = readsOriginal ? !isRenamed && isLive(next) : next.hash === old.hash;
    if (!getsContent) return 'it was created without a copy of its own';
  }
  return undefined;
}

export function withInputRequirements(snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): RevisionDiff {
  if (diff.kind === 'other' || diff.kind === 'restart') return diff;
  const missing = findMissingCopy(snapshot, view);
  if (missing !== undefined) return { kind: 'other', where: 'the content of a ConfigMap', cause: missing };
  if (diff.kind !== 'images') return diff;
  const name = listWrites(snapshot, view, diff).find(({ obstacle }) => obstacle === 'noDigest')?.name;
  if (name === undefined) return diff;
  const cause = `container ${name} reports no usable digest of its image, so a restart could start another one`;
  return { kind: 'other', where: diff.restarts?.[name] ?? 'its configuration', cause };
}

/** Applies what a dry run has found. A change of metadata would wait forever for a restart that has failed. */
export function withAdmissionOutcome({ target, input }: PlanSnapshot, view: PodView, diff: RevisionDiff): RevisionDiff {
  if (diff.kind === 'metadata' && view.stage.stage !== 'none') {
    const cause = findFailedRestart(view.pod, input.nowMs);
    return cause === undefined ? diff : { kind: 'other', where: 'its configuration', cause };
  }
  const rejection = restartRejectionOf(view.pod);
  if (diff.kind !== 'images' || rejection?.revision !== target) return diff;
  const [where = 'an image'] = Object.values(diff.restarts ?? {});
  return { kind: 'other', where, cause: rejection.cause };
}

/** Which image a restart must keep is known only once the kubelet has applied the last patch. */
export const isWaitingForDigest = (snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): boolean =>
  listWrites(snapshot, view, diff).some(({ obstacle }) => obstacle === 'patchPending');
