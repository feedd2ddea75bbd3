/**
 * Builds the `PodPatch` for each move: its body, a check for whether it was applied, and whether it is disruptive.
 * Sends no requests.
 */

import { withoutOffer } from '../../core/claims/offer.ts';
import { mayCutOffPlayers, withPermitRecord } from '../../core/game-stop/last-check.ts';
import { getLifecycleHook } from '../../core/hooks/lifecycle.ts';
import { FORGET_HOOKED_GAME, recordHookedGame } from '../../core/pods/hooked-game.ts';
import { keepsProgram } from '../../core/pods/hot-patch/aborted-program.ts';
import { type ImageChange, type InPlacePolicy, planNextStep } from '../../core/pods/in-place/next-step.ts';
import {
  buildFence,
  buildImagePatch,
  buildLeaveServicesPatch,
  buildMetadataPatch,
  buildReadinessGateOffPatch,
  buildReadinessGateOnPatch,
} from '../../core/pods/in-place/patches.ts';
import { inPlaceStageOf } from '../../core/pods/in-place/state.ts';
import {
  buildMarkAnnotations,
  causeOfMark,
  getMoveMark,
  getPostUpdateMark,
  isWaitMark,
  type Mark,
  REMOVE_ALL_MARKS,
  REMOVE_MOVE_MARK,
  REMOVE_POST_UPDATE_MARK,
} from '../../core/pods/marks.ts';
import { ownerReference, type Revision } from '../../core/pods/new-pod.ts';
import { conditionOf, getReadinessGateState, hasLeftServices, revisionOf } from '../../core/pods/predicates.ts';
import { controllerOf, isControlledBy } from '../../core/util/ownership.ts';
import { GATE_CLOSED_REASON, GATE_LATE_REASON, READINESS_GATE } from '../../core/well-known-keys.ts';
import { getHookTypeForMark } from '../../core/workload/plan/hooks/pod-hooks.ts';
import { isMoveStillValid } from '../../core/workload/plan/revalidate.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import type { PodPatch } from './writes.ts';

/** The moves that patch a pod. */
export type PatchMove = Exclude<Move, { act: 'create' | 'delete' | 'end-hook' | 'resize' }>;
type MoveOf<A extends Move['act']> = Extract<Move, { act: A }>;

export interface PatchContext {
  workload: GameWorkload;
  revisions: Revision[];
  /** The order in which the containers of a pod are updated. */
  policy?: InPlacePolicy;
  closesGate?: boolean;
  nowMs: () => number;
  /** Returns a unique value for the fence annotation. */
  newSeed: () => string;
}

/** A move needs a ControllerRevision that no longer exists. */
export class RevisionMissing extends Error {
  override readonly name = 'RevisionMissing';
}

/** The returned `body` function throws `RevisionMissing` if a revision that it needs is gone. */
export function buildMovePatch(item: PatchMove, context: PatchContext): PodPatch {
  const patch = buildBasePatch(item, context);
  return {
    ...patch,
    body: (pod) => {
      const body = withPostUpdateMark(patch.body(pod), item);
      // These are complete with their one write, and can go to all pods at once.
      return item.act === 'patch-metadata' || item.act === 'fence' ? body : withoutOffer(body, pod);
    },
    isStillWanted: (pod) =>
      isMoveStillValid(pod, item, context.nowMs(), context.workload) && !isDelivery(item, pod, context),
  };
}

/** Such a patch declares the pod's copies written, so only deliver-files.ts may send it. */
export function isDelivery(move: PatchMove, pod: Pod, context: PatchContext): boolean {
  if (move.act !== 'patch-images' && !(move.act === 'close-gate' && move.thenPatch)) return false;
  const change = toImageChange({ ...move, act: 'patch-images' }, pod, context);
  return planNextStep(pod, change, context.nowMs()).state.delivery?.step === 'deliver';
}

function buildBasePatch(item: PatchMove, context: PatchContext): BasePatch {
  switch (item.act) {
    case 'close-gate':
      return closeGate(item, context);
    case 'patch-images':
      return patchImages(item, context);
    case 'patch-metadata':
      return patchMetadata(item, context);
    case 'leave-services':
      return leaveServices(context);
    case 'open-gate':
      return openGate(context);
    case 'mark':
      return mark(item, context);
    case 'unmark':
      return unmark(item);
    case 'fence':
      return fence(context.newSeed());
    case 'adopt':
      return adopt(context.workload);
    case 'release':
      return orphan(context.workload);
  }
}

type BasePatch = Omit<PodPatch, 'isStillWanted'>;

function closeGate({ revision, spends, isLate }: MoveOf<'close-gate'>, { nowMs }: PatchContext): BasePatch {
  const reason = isLate ? GATE_LATE_REASON : GATE_CLOSED_REASON;
  return {
    body: (pod) => buildReadinessGateOffPatch(pod, revision, nowMs(), reason),
    subresource: 'status',
    isDone: (pod) => {
      const gate = conditionOf(pod, READINESS_GATE);
      return gate?.status === 'False' && gate.reason === reason && gate.message === revision;
    },
    isDisruptive: spends,
  };
}

/** @throws RevisionMissing */
export function toImageChange(move: MoveOf<'patch-images'>, pod: Pod, context: PatchContext): ImageChange {
  const { revision, isHot, permit, leavesGateOpen } = move;
  const { revisions, policy, workload, closesGate } = context;
  const hookAfter = getLifecycleHook(workload, 'postinplace')?.templateName;
  const mayCutOff = mayCutOffPlayers(permit) || undefined;
  const isLoadOnly = isHot || keepsProgram(workload, revisions, pod, revision);
  const from = templateOf(revisions, revisionOf(pod));
  const to = { name: revision, template: templateOf(revisions, revision) };
  return { from, to, policy, isHot, isLoadOnly, hookAfter, mayCutOff, leavesGateOpen, closesGate };
}

function patchImages(move: MoveOf<'patch-images'>, context: PatchContext): BasePatch {
  const { revision, spends, permit } = move;
  const { nowMs, workload } = context;
  return {
    body: (pod) => {
      const patch = buildImagePatch(pod, toImageChange(move, pod, context), nowMs());
      return withPermitRecord(patch as Partial<Pod>, permit, { pod, workload, nowMs: nowMs() });
    },
    // The revision label can change before all images do: in a BCS operator's grace period, and in ordered container
    // updates.
    isDone: (pod) => revisionOf(pod) === revision && !['grace', 'next'].includes(inPlaceStageOf(pod, nowMs()).stage),
    isDisruptive: spends,
  };
}

function patchMetadata({ revision }: MoveOf<'patch-metadata'>, { revisions, nowMs }: PatchContext): BasePatch {
  return {
    body: (pod) => {
      const to = { name: revision, template: templateOf(revisions, revision) };
      return buildMetadataPatch(pod, templateOf(revisions, revisionOf(pod)), to, nowMs());
    },
    isDone: (pod) => revisionOf(pod) === revision,
    isDisruptive: false,
  };
}

function leaveServices({ nowMs }: PatchContext): BasePatch {
  return {
    body: (pod) => buildLeaveServicesPatch(pod, nowMs()),
    subresource: 'status',
    isDone: hasLeftServices,
    isDisruptive: true,
  };
}

function openGate({ nowMs }: PatchContext): BasePatch {
  return {
    body: (pod) => buildReadinessGateOnPatch(pod, nowMs()),
    subresource: 'status',
    isDone: (pod) => getReadinessGateState(pod) === 'open',
    isDisruptive: false,
  };
}

function mark({ mark: wanted }: MoveOf<'mark'>, { workload }: PatchContext): BasePatch {
  const isUpdated = wanted.kind === 'updated';
  const isPreDelete = getHookTypeForMark(wanted) === 'predelete' && !isWaitMark(wanted);
  const record = (pod: Pod) => isPreDelete && recordHookedGame(pod, workload, { cause: causeOfMark(wanted) });
  return {
    body: (pod) => annotate(pod, { ...buildMarkAnnotations(wanted), ...record(pod) }),
    isDone: (pod) => isSameMark(isUpdated ? getPostUpdateMark(pod) : getMoveMark(pod), wanted),
    isDisruptive: false,
  };
}

function unmark({ kind, hasReopened }: MoveOf<'unmark'>): BasePatch {
  const annotations =
    kind === 'updated' ? { ...REMOVE_POST_UPDATE_MARK, ...(hasReopened && FORGET_HOOKED_GAME) } : REMOVE_MOVE_MARK;
  return annotationPatch(annotations);
}

/** Adds the move's `postUpdateMark`, if it has one, to the body of its patch. */
function withPostUpdateMark(body: object, move: Move): object {
  if (!('uid' in move) || move.postUpdateMark === undefined) return body;
  const { metadata } = body as { metadata?: { annotations?: object } };
  const annotations = { ...metadata?.annotations, ...buildMarkAnnotations(move.postUpdateMark) };
  return { ...body, metadata: { ...metadata, annotations } };
}

/** Only bumps the pod's resourceVersion. `value` must be unique, or the patch is a no-op. */
function fence(value: string): BasePatch {
  return annotationPatch(buildFence(value));
}

/** A strategic merge patch merges `ownerReferences` by UID, so other owners are kept. */
function adopt(workload: GameWorkload): BasePatch {
  return {
    body: ({ metadata: { uid, resourceVersion } }) => ({
      metadata: { uid, resourceVersion, ownerReferences: [ownerReference(workload)] },
    }),
    isDone: (pod) => isControlledBy(pod, workload.metadata),
    isDisruptive: false,
  };
}

function orphan({ metadata: { uid: owner } }: GameWorkload): BasePatch {
  return {
    body: ({ metadata: { uid, resourceVersion } }) => ({
      metadata: {
        uid,
        resourceVersion,
        annotations: REMOVE_ALL_MARKS,
        ownerReferences: [{ $patch: 'delete', uid: owner }],
      },
    }),
    isDone: (pod) => controllerOf(pod)?.uid !== owner,
    isDisruptive: false,
  };
}

export function templateOf(revisions: Revision[], name: string): PodTemplateSpec {
  const revision = revisions.find((candidate) => candidate.name === name);
  if (revision === undefined) throw new RevisionMissing(`Revision ${name} is not recorded.`);
  return revision.template;
}

export const annotate = (pod: Pod, annotations: Record<string, string | null>): object => ({
  metadata: { uid: pod.metadata.uid, resourceVersion: pod.metadata.resourceVersion, annotations },
});

export const annotationPatch = (annotations: Record<string, string | null>): BasePatch => ({
  body: (pod) => annotate(pod, annotations),
  isDone: ({ metadata }) =>
    Object.entries(annotations).every(([key, value]) => (metadata.annotations?.[key] ?? null) === value),
  isDisruptive: false,
});

const isSameMark = (left: Mark | undefined, right: Mark): boolean =>
  left?.attempt === right.attempt && left.hookRun === right.hookRun && left.kind === right.kind;
