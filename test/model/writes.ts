/** Applies moves to the fake API server with the same compare-and-swap writes that the activities send. */

import {
  closeGatePatch,
  openGatePatch,
  patchImagesPatch,
  patchMetadataPatch,
} from '../../core/pods/in-place/patches.ts';
import { withIndex } from '../../core/pods/pod-index.ts';
import { gateOf } from '../../core/pods/predicates.ts';
import { FENCE_ANNOTATION, REVISION_LABEL, UPDATED_ANNOTATION } from '../../core/well-known-keys.ts';
import { spends } from '../../core/workload/plan/disruption.ts';
import { markAnnotations, UNCHOSEN } from '../../core/workload/plan/hooks/mark-annotations.ts';
import { stillWanted } from '../../core/workload/plan/revalidate.ts';
import type { Move, Revision } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { ModelApi, WriteAnswer } from './api-server.ts';
import type { Demand } from './desired-state.ts';
import type { Judge } from './invariants.ts';

export interface WriteScene {
  api: ModelApi;
  judge: Judge;
  revisions: Map<string, Revision>;
  demand: Demand;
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
const hookAfter = ({ demand: workload }: WriteScene) => workload.spec.postInplaceUpdateStrategy?.hook?.templateName;
const policyOf = ({ demand: workload }: WriteScene) => workload.spec.updateStrategy?.inPlaceUpdateStrategy?.policy;

const annotated = (annotations: Record<string, string | null>): object => ({ metadata: { annotations } });

function buildPatch(pod: Pod, move: Move, context: WriteScene): object {
  const { revisions, api } = context;
  const from = revisions.get(pod.metadata.labels?.[REVISION_LABEL] ?? '');
  const to = 'revision' in move ? revisions.get(move.revision) : undefined;
  switch (move.act) {
    case 'close-gate':
      return closeGatePatch(pod, move.revision, api.nowMs);
    case 'patch-images':
      return patchImagesPatch(
        pod,
        { from: from!.template, to: to!, policy: policyOf(context), isHot: isHot(move), hookAfter: hookAfter(context) },
        api.nowMs,
      );
    case 'patch-metadata':
      return patchMetadataPatch(pod, from!.template, to!);
    case 'open-gate':
      return openGatePatch(pod, api.nowMs);
    case 'mark':
      return annotated(markAnnotations(move.mark));
    case 'unmark':
      return annotated(move.kind === 'updated' ? { [UPDATED_ANNOTATION]: null } : UNCHOSEN);
    default:
      return annotated({ [FENCE_ANNOTATION]: String(api.version) });
  }
}

/** Checks and commits one write if its preconditions match. */
function commit(
  context: WriteScene,
  move: Exclude<Move, { act: 'create' }>,
  expected: { uid: string; resourceVersion: string },
): WriteAnswer {
  const { api, demand: workload, judge: checker, sentMs } = context;
  const pod = api.pods.get(move.pod);
  const isCurrent = pod?.metadata.uid === expected.uid && pod.metadata.resourceVersion === expected.resourceVersion;
  if (pod === undefined || !isCurrent) return pod === undefined ? 'notFound' : 'conflict';
  workload.writing(pod, move, sentMs);
  if (move.act === 'end-hook') {
    workload.hookEnded(move);
    return 'ok';
  }
  if (move.act === 'delete') {
    if (move.force === true) checker.forcing(pod, sentMs);
    checker.spending(pod, 'delete', sentMs);
    checker.deleting(pod, sentMs);
    workload.written(pod);
    return api.delete(move.pod, expected, move.force);
  }
  if (move.act === 'close-gate' || (move.act === 'patch-images' && spends(move)))
    checker.spending(pod, move.act, sentMs);
  if (move.act === 'open-gate') checker.opening(pod);
  if (move.act === 'patch-images') checker.turning(pod, move.revision, sentMs);
  const next = applyPatch(pod, buildPatch(pod, move, context) as Body);
  if (move.act === 'patch-images' && !isHot(move)) checker.patching(pod, next, policyOf(context));
  if (move.act === 'mark') workload.hookAsked(pod, move);
  workload.written(pod, next);
  return api.patch(move.pod, expected, () => next);
}

/** Performs the first write of a move. After a create, also sets the readiness gate True unless `isInterrupted`. */
export function write(context: WriteScene, move: Move, isInterrupted: boolean): WriteAnswer {
  if (move.act !== 'create') return commit(context, move, move);
  const { api, judge: checker, revisions, demand: workload, sentMs } = context;
  if (api.pods.has(move.pod)) return 'exists';
  const pod = withIndex(workload.newPod(move.pod, revisions.get(move.revision)!), move);
  api.makeClaims(move.claims ?? []);
  checker.creating(move.pod, move.index, sentMs);
  checker.making(pod, sentMs);
  const result = api.create(pod);
  if (!isInterrupted) openNewGate(api, move.pod);
  return result;
}

/** Sets a missing readiness gate condition to True, as the controller does for every new pod. */
export function openNewGate(api: ModelApi, name: string): void {
  const pod = api.pods.get(name);
  if (pod !== undefined && gateOf(pod) === 'absent') api.put(name, api.openGate(pod));
}

/**
 * Sends the image patch that follows the readiness-gate-off patch. The pod is already out of service, so the patch may
 * use a newer resourceVersion.
 */
export function patchAfterGate(context: WriteScene, move: Extract<Move, { act: 'close-gate' }>): WriteAnswer {
  const pod = context.api.pods.get(move.pod);
  const { uid, revision, reason } = move;
  const resourceVersion = pod?.metadata.resourceVersion ?? '';
  const next: Move = { act: 'patch-images', pod: move.pod, uid, resourceVersion, reason, revision, spends: false };
  if (pod === undefined || !stillWanted(pod, next, context.api.nowMs)) return 'conflict';
  return commit(context, next, next);
}
