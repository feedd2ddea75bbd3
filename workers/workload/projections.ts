/**
 * A projection serializes the fields of an object that workflows depend on. Updates that leave it unchanged are
 * ignored.
 */

import { isSharedClaimKey } from '../../core/claims/matches.ts';
import { hasConfig, isConfigChanging } from '../../core/config-maps/template.ts';
import { describeSteps } from '../../core/game-stop/hook-step.ts';
import { lastClaimOf } from '../../core/game-stop/outdated-run.ts';
import { findUnansweredMetric, getsNoAnswers } from '../../core/hooks/unanswered.ts';
import { describeUnschedulableJob } from '../../core/hooks/unschedulable.ts';
import { refusedAtMs } from '../../core/players/drain.ts';
import { recordedHoldsOf, releasedOrdinalsOf } from '../../core/pods/held-ordinals.ts';
import { restartRejectionOf } from '../../core/pods/in-place/admission.ts';
import { COPIES_CONDITION } from '../../core/pods/in-place/delivery.ts';
import { getResizeProgress, resizeRecordOf } from '../../core/pods/in-place/resize.ts';
import { listUpdateStateTexts, patchStageOf } from '../../core/pods/in-place/state.ts';
import { getMoveMark, listMarkTexts } from '../../core/pods/marks.ts';
import { findLeavingTaints } from '../../core/pods/node-taints.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { SILENT_ANNOTATION } from '../../core/pods/silent-game.ts';
import { EARLY_BACKUP_ANNOTATION } from '../../core/restic/on-stop.ts';
import { isReturning } from '../../core/revisions/stand-in.ts';
import { findRestartHold } from '../../core/rollout/restart-hold.ts';
import { stepsOf } from '../../core/rollout/steps-hash.ts';
import { findCondition } from '../../core/util/conditions.ts';
import {
  INDEX_ON_ANNOTATION,
  INDEX_RANGE_ANNOTATION,
  NODE_LOST_ANNOTATION,
  POD_DELETION_COST_ANNOTATION,
  READINESS_GATE,
  RELEASE_LABEL,
} from '../../core/well-known-keys.ts';
import { getFullStatusGeneration } from '../../core/workload/status/stalled.ts';
import { AGONES_SDK_PREFIX, HELD_LABEL, READY_ANNOTATION } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { KubernetesObject, Node, Pod } from '../../crds/kubernetes.ts';

/** Prefix of the annotations that users set to control Holdfast. */
const ANNOTATION_PREFIX = 'holdfast.dev/';
const WORKLOAD_ANNOTATIONS = new Set([INDEX_ON_ANNOTATION, INDEX_RANGE_ANNOTATION]);
const POD_ANNOTATIONS = [
  POD_DELETION_COST_ANNOTATION,
  NODE_LOST_ANNOTATION,
  READY_ANNOTATION,
  SILENT_ANNOTATION,
  EARLY_BACKUP_ANNOTATION,
];
const POD_CONDITIONS = new Set(['Ready', 'PodScheduled', READINESS_GATE, COPIES_CONDITION]);

/** Covers generation, deletion, Holdfast's annotations and the release label. Excludes the status, which the controller writes itself. */
export function workloadProjection({ metadata }: KubernetesObject): string {
  const { uid, generation, deletionTimestamp, annotations = {} } = metadata;
  const isRelevant = (key: string) => key.startsWith(ANNOTATION_PREFIX) || WORKLOAD_ANNOTATIONS.has(key);
  const relevant = Object.entries(annotations).filter(([key]) => isRelevant(key));
  return JSON.stringify([uid, generation, deletionTimestamp, relevant.sort(), metadata.labels?.[RELEASE_LABEL]]);
}

/** A plan waits for the status to record these. */
export const holdsProjection = (workload: GameWorkload): string =>
  JSON.stringify([recordedHoldsOf(workload), releasedOrdinalsOf(workload.status)]);

export const configProjection = (workload: GameWorkload): string =>
  JSON.stringify([workload.status?.config, isConfigChanging(workload), hasConfig(workload)]);

/** Covers which steps pause. `restoreBarePauses` can change that without a new generation. */
export const pausesProjection = ({ spec }: GameWorkload): string =>
  JSON.stringify(stepsOf(spec).map(({ pause }) => pause !== undefined));

/**
 * True if the status does not cover the current generation. A status that only reports a rejected revision does not
 * count.
 */
export const hasUnobservedGeneration = ({ metadata, status }: GameWorkload): boolean =>
  getFullStatusGeneration(status) < (metadata.generation ?? 0);

/** Covers readiness, phase, deletion, ownership, and the fields that show whether an in-place update has finished. */
export function podProjection(pod: Pod): string {
  const { metadata, spec, status } = pod;
  const { uid, deletionTimestamp, labels = {}, annotations, ownerReferences } = metadata;
  const conditions = (status?.conditions ?? [])
    .filter(({ type }) => POD_CONDITIONS.has(type))
    .map(({ type, status: value }) => `${type}=${value}`);
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].map(
    ({ name, ready, started, restartCount, containerID, image, imageID, state }) => [
      ...[name, ready, started, restartCount, containerID, image, imageID],
      state === undefined ? '' : Object.keys(state).join(),
    ],
  );
  const resize = resizeRecordOf(pod);
  const annotationValues = POD_ANNOTATIONS.map((key) => annotations?.[key]);
  const controller = ownerReferences?.find(({ controller: isController }) => isController === true)?.uid;
  return JSON.stringify([
    uid,
    deletionTimestamp,
    // The planner sees a shared pod as claimed, however many matches it has. A game may set labels every second.
    Object.entries(labels)
      .filter(([key]) => !isSharedClaimKey(key) && !key.startsWith(AGONES_SDK_PREFIX) && key !== HELD_LABEL)
      .sort(),
    controller,
    status?.phase,
    spec.nodeName,
    conditions,
    containers,
    annotationValues,
    [listMarkTexts(pod), listUpdateStateTexts(pod), restartRejectionOf(pod), refusedAtMs(pod)],
    // The first answer after a restart may leave the label as it was.
    playerStateOf(pod),
    // A join cancels the hook of an expired claim. Other joins change no plan.
    getMoveMark(pod) && lastClaimOf(pod),
    // Covers status.observedGeneration only when it completes a patch or sets its deadline. Time 0 keeps this pure.
    patchStageOf(pod, 0),
    resize && getResizeProgress(pod, resize, 0),
  ]);
}

/**
 * Covers the status fields that show progress, which resets the work queue's backoff. Readiness is excluded, and so is
 * `moving`, which follows it. Otherwise a flapping pod would cause a reconcile every second indefinitely.
 */
export function progressProjection({ status = {} }: GameWorkload): string {
  const { observedGeneration, replicas, updatedReplicas, currentRevision, updateRevision, currentStepIndex } = status;
  return JSON.stringify([
    ...[observedGeneration, replicas, updatedReplicas],
    ...[currentRevision, updateRevision, currentStepIndex],
    'fleet' in status ? (status.fleet?.claimed ?? 0) - (status.fleet?.reserved ?? 0) : undefined,
  ]);
}

/** Covers the fields that the owning workload waits on. */
export const hookRunProjection = (run: HookRun): string =>
  JSON.stringify([
    run.metadata.uid,
    run.metadata.deletionTimestamp,
    run.status?.phase,
    findUnansweredMetric(run)?.name,
    getsNoAnswers(run),
    describeUnschedulableJob(run),
    describeSteps(run.status),
  ]);

/** Covers only whether the node is Ready and whether it is being emptied, so that heartbeats are ignored. */
export const nodeProjection = (node: Node): string =>
  JSON.stringify([node.metadata.uid, findCondition(node.status?.conditions, 'Ready')?.status, findLeavingTaints(node)]);

/** An edit of an implicit ConfigMap may be waiting for one of these to change, and nothing else would start its rollout. */
export const standInProjection = ({ status }: GameWorkload): string =>
  status?.config?.implicit === undefined
    ? ''
    : [status.updateRevision === status.currentRevision, findRestartHold(status), isReturning(status)].join();
