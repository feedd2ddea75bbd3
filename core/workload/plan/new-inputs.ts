/** Finds the pods that new configuration or variables cannot reach in place. */
import { listOwnCopies } from '../../config-maps/copies.ts';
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

export function withInputRequirements(snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'images') return diff;
  if (diff.slots !== undefined && listOwnCopies(view.pod).size === 0) {
    const cause = 'it was created without a copy of its own';
    return { kind: 'other', where: 'the content of a ConfigMap', cause };
  }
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
