/** Applies moves to the fake API server with the same compare-and-swap writes that the activities send. */

import {
  buildImagePatch,
  buildMetadataPatch,
  buildReadinessGateOffPatch,
  buildReadinessGateOnPatch,
} from '../../core/pods/in-place/patches.ts';
import { withIndex } from '../../core/pods/pod-index.ts';
import { getReadinessGateState } from '../../core/pods/predicates.ts';
import { FENCE_ANNOTATION, REVISION_LABEL, UPDATED_ANNOTATION } from '../../core/well-known-keys.ts';
import { isDisruptiveMove } from '../../core/workload/plan/disruption.ts';
import {
  buildMarkAnnotations,
  REMOVE_MOVE_MARK,
  withPostUpdateMark,
} from '../../core/workload/plan/hooks/mark-annotations.ts';
import { isMoveStillValid } from '../../core/workload/plan/revalidate.ts';
import type { Move, Revision } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { ModelApi, WriteResult } from './api-server.ts';
import type { ModelWorkload } from './desired-state.ts';
import type { InvariantChecker } from './invariants.ts';

export interface ModelWriteContext {
  api: ModelApi;
  checker: InvariantChecker;
  revisions: Map<string, Revision>;
  workload: ModelWorkload;
  /** When the worker sent the write. It may commit later. */
  sentMs: number;
}

type Body = {
  metadata?: { labels?: Record<string, string | null>; annotations?: Record<string, string | null> };
  spec?: { containers?: { name: string; image: string }[] };
  status?: { conditions?: NonNullable<NonNullable<Pod['status']>['conditions']> };
};

function merged(into: Record<string, string> = {}, from: Record<string, string | null> = {}): Record<string, string> {
  const entries = Object.entries({ ...into, ...from }).filter((entry): entry is [string, string] => entry[1] !== null);
  return Object.fromEntries(entries);
}

/** Implements the subset of strategic merge patch that the controller uses. */
function applyPatch(pod: Pod, body: Body): Pod {
  const images = new Map(body.spec?.containers?.map(({ name, image }) => [name, image]));
  const containers = pod.spec.containers.map((c) => (images.has(c.name) ? { ...c, image: images.get(c.name)! } : c));
  const conditions = new Map(pod.status?.conditions?.map((condition) => [condition.type, condition]));
  for (const condition of body.status?.conditions ?? []) {
    conditions.set(condition.type, { ...conditions.get(condition.type), ...condition });
  }
  return {
    ...pod,
    metadata: {
      ...pod.metadata,
      generation: (pod.metadata.generation ?? 0) + (images.size > 0 ? 1 : 0),
      labels: merged(pod.metadata.labels, body.metadata?.labels),
      annotations: merged(pod.metadata.annotations, body.metadata?.annotations),
    },
    spec: { ...pod.spec, containers },
    status: { ...pod.status, conditions: [...conditions.values()] },
  };
}

const isHot = (move: Move): boolean => 'isHot' in move && move.isHot === true;
const hookAfter = ({ workload }: ModelWriteContext) => workload.spec.postInplaceUpdateStrategy?.hook?.templateName;
const policyOf = ({ workload }: ModelWriteContext) => workload.spec.updateStrategy?.inPlaceUpdateStrategy?.policy;

const annotated = (annotations: Record<string, string | null>): object => ({ metadata: { annotations } });

function buildPatch(pod: Pod, move: Move, context: ModelWriteContext): object {
  const { revisions, api } = context;
  const from = revisions.get(pod.metadata.labels?.[REVISION_LABEL] ?? '');
  const to = 'revision' in move ? revisions.get(move.revision) : undefined;
  switch (move.act) {
    case 'close-gate':
      return buildReadinessGateOffPatch(pod, move.revision, api.nowMs);
    case 'patch-images':
      return buildImagePatch(
        pod,
        { from: from!.template, to: to!, policy: policyOf(context), isHot: isHot(move), hookAfter: hookAfter(context) },
        api.nowMs,
      );
    case 'patch-metadata':
      return buildMetadataPatch(pod, from!.template, to!);
    case 'open-gate':
      return buildReadinessGateOnPatch(pod, api.nowMs);
    case 'mark':
      return annotated(buildMarkAnnotations(move.mark));
    case 'unmark':
      return annotated(move.kind === 'updated' ? { [UPDATED_ANNOTATION]: null } : REMOVE_MOVE_MARK);
    default:
      return annotated({ [FENCE_ANNOTATION]: String(api.version) });
  }
}

/** Checks and commits one write if its preconditions match. */
function commit(
  context: ModelWriteContext,
  move: Exclude<Move, { act: 'create' }>,
  expected: { uid: string; resourceVersion: string },
): WriteResult {
  const { api, workload, checker, sentMs } = context;
  const pod = api.pods.get(move.pod);
  const isCurrent = pod?.metadata.uid === expected.uid && pod.metadata.resourceVersion === expected.resourceVersion;
  if (pod === undefined || !isCurrent) return pod === undefined ? 'notFound' : 'conflict';
  workload.beforeWrite(pod, move, sentMs);
  if (move.act === 'end-hook') {
    workload.terminateHook(move);
    return 'ok';
  }
  if (move.act === 'delete') {
    if (move.force === true) checker.checkForceDelete(pod, sentMs);
    checker.checkDisruptiveWrite(pod, 'delete', sentMs);
    checker.checkDelete(pod, sentMs);
    workload.afterWrite(pod);
    return api.delete(move.pod, expected, move.force);
  }
  if (move.act === 'close-gate' || (move.act === 'patch-images' && isDisruptiveMove(move)))
    checker.checkDisruptiveWrite(pod, move.act, sentMs);
  if (move.act === 'open-gate') checker.checkReadinessGateOn(pod);
  if (move.act === 'patch-images') checker.checkUpdate(pod, move.revision, sentMs);
  const next = applyPatch(pod, withPostUpdateMark(buildPatch(pod, move, context), move) as Body);
  if (move.act === 'patch-images' && !isHot(move)) checker.checkImageOrder(pod, next, policyOf(context));
  if (hookAfter(context) !== undefined) checker.checkDrainedPod(pod, next);
  if (move.act === 'mark') workload.startHook(pod, move);
  workload.afterWrite(pod, next);
  return api.patch(move.pod, expected, () => next);
}

/** Performs the first write of a move. After a create, also sets the readiness gate True unless `isInterrupted`. */
export function write(context: ModelWriteContext, move: Move, isInterrupted: boolean): WriteResult {
  if (move.act !== 'create') return commit(context, move, move);
  const { api, checker, revisions, workload, sentMs } = context;
  if (api.pods.has(move.pod)) return 'exists';
  const pod = withIndex(workload.newPod(move.pod, revisions.get(move.revision)!), move);
  api.ensureClaims(move.claims ?? []);
  checker.checkCreate(move.pod, move.index, sentMs);
  checker.checkNewPod(pod, sentMs);
  const result = api.create(pod);
  if (!isInterrupted) initReadinessGate(api, move.pod);
  return result;
}

/** Sets a missing readiness gate condition to True, as the controller does for every new pod. */
export function initReadinessGate(api: ModelApi, name: string): void {
  const pod = api.pods.get(name);
  if (pod !== undefined && getReadinessGateState(pod) === 'absent') api.put(name, api.openReadinessGate(pod));
}

/**
 * Sends the image patch that follows the readiness-gate-off patch. The pod is already out of service, so the patch may
 * use a newer resourceVersion.
 */
export function patchAfterGate(context: ModelWriteContext, move: Extract<Move, { act: 'close-gate' }>): WriteResult {
  const pod = context.api.pods.get(move.pod);
  const { uid, revision, reason } = move;
  const resourceVersion = pod?.metadata.resourceVersion ?? '';
  const next: Move = { act: 'patch-images', pod: move.pod, uid, resourceVersion, reason, revision, spends: false };
  if (pod === undefined || !isMoveStillValid(pod, next, context.api.nowMs)) return 'conflict';
  return commit(context, next, next);
}
