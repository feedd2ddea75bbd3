/** Builds the `Observation` that the observe activities return to the workflow. */

import { createHash } from 'node:crypto';
import { hasConfig } from '../../core/config-maps/template.ts';
import { recordedHoldsOf, releasedOrdinalsOf } from '../../core/pods/held-ordinals.ts';
import { readChangeCause } from '../../core/rollout/change.ts';
import { deadlineSecondsOf } from '../../core/rollout/progress-deadline.ts';
import { toSafeguards, withReleased } from '../../core/rollout/safeguards.ts';
import { hashSteps, stepsOf, toSteps } from '../../core/rollout/steps-hash.ts';
import {
  PAUSED_AT_ANNOTATION,
  RELEASE_LABEL,
  RESUME_ANNOTATION,
  SUSPEND_ANNOTATION,
  WRITE_PAUSED_ANNOTATION,
} from '../../core/well-known-keys.ts';
import { isFirstCreation } from '../../core/workload/first-creation.ts';
import { countExcessRevisions } from '../../core/workload/history-limit.ts';
import { NO_PODS } from '../../core/workload/plan/counts.ts';
import { isCreatedInFull } from '../../core/workload/plan/create-batch.ts';
import { findObsoleteCommandPods } from '../../core/workload/plan/hooks/deleted-pods.ts';
import { getActiveSpecPartition } from '../../core/workload/plan/limits.ts';
import { fitWaveToPayloadLimit } from '../../core/workload/plan/payload-size.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites } from '../../core/workload/plan/unresolved-writes.ts';
import { MAX_BLOCKERS, selectWave } from '../../core/workload/plan/wave.ts';
import { findWorkloadSkipReason } from '../../core/workload/skip-steps.ts';
import { isRolloutStopped } from '../../core/workload/stable-revision.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Ports } from '../ports.ts';
import type { ObservedState, ObservedStateResult } from './plan-input.ts';
import { recoverRollout } from './recover-rollout.ts';
import { buildStatusKeyInput } from './status-key.ts';
import type { ObserveRequest, RolloutSpec, WorkloadObservation } from './types.ts';

/** Hashes the annotations and the label through which users control the workload, its ConfigMaps, and the revisions of its held and released ordinals. None raises the generation. */
export function hashTriggerAnnotations(workload: GameWorkload): string {
  const { metadata, status } = workload;
  const { annotations = {} } = metadata;
  const values = [RESUME_ANNOTATION, SUSPEND_ANNOTATION].map((key) => annotations[key] ?? null);
  // These are hashed only if present. Workflow state stores the digest, so its format must not change.
  const optional = [WRITE_PAUSED_ANNOTATION, PAUSED_AT_ANNOTATION].filter((key) => key in annotations);
  const release = metadata.labels?.[RELEASE_LABEL];
  const all = [
    ...values,
    ...optional.map((key) => [key, annotations[key]]),
    ...(release ? [[RELEASE_LABEL, release]] : []),
    ...(status?.config ? [status.config] : []),
    ...recordedHoldsOf(workload),
    ...releasedOrdinalsOf(workload.status),
  ];
  return createHash('sha256').update(JSON.stringify(all)).digest('hex').slice(0, 16);
}

const LIFECYCLE_HOOK_FIELDS = [
  'preDeleteUpdateStrategy',
  'preInplaceUpdateStrategy',
  'postInplaceUpdateStrategy',
] as const;

function buildRolloutSpec(workload: GameWorkload): RolloutSpec {
  const { spec, metadata } = workload;
  const changeCause = readChangeCause(workload);
  const { annotations = {} } = metadata;
  const pausedAt = annotations[PAUSED_AT_ANNOTATION];
  const retried = LIFECYCLE_HOOK_FIELDS.filter((field) => spec[field]?.retry === true);
  return {
    steps: toSteps(spec),
    stepsHash: hashSteps(stepsOf(spec)),
    pausedByUser: spec.updateStrategy?.paused === true,
    ...(annotations[WRITE_PAUSED_ANNOTATION] === 'true' ? { writePaused: true } : {}),
    ...(pausedAt === undefined ? {} : { pausedAt }),
    resumeToken: annotations[RESUME_ANNOTATION],
    progressDeadlineSeconds: deadlineSecondsOf(spec),
    ...toSafeguards(spec.updateStrategy?.canary, metadata),
    ...(changeCause && { changeCause }),
    retryGates: retried.length > 0,
    retried,
  };
}

/**
 * Without a running pod, such a template becomes stable with no rollout, and so with no allowance that would cause another
 * plan. Failed pods would go on waiting for the next attempt of the old one.
 */
const isNewTemplate = ({ handled }: ObserveRequest, { workload, input }: ObservedState): boolean =>
  input.pods.length > 0 &&
  input.updateRevision !== input.stableRevision &&
  (workload.metadata.generation !== handled.generation ||
    (hasConfig(workload) && hashTriggerAnnotations(workload) !== handled.triggers));

export function buildObservation(
  request: ObserveRequest,
  observed: ObservedState,
  plan: Plan,
  isQuiet: boolean,
): WorkloadObservation {
  const { context } = request;
  const { workload, input, asOfMs } = observed;
  const { retired } = plan;
  const { hooks, unseen } = buildStatusKeyInput(observed, plan);
  const isRecorded = observed.isRecorded;
  const isStopped = context.stableRevision === undefined && isRolloutStopped(workload.status, input.updateRevision);
  const isFirst = isFirstCreation(input) && !isStopped;
  const isNew = context.stableRevision === undefined && isFirst && workload.status?.currentRevision === undefined;
  const needsRecovery = context.stableRevision === undefined && !isFirst && isRecorded;
  const unresolved = pruneUnresolvedWrites(observed.unresolved, input.pods, retired);
  const issued = pruneIssuedPods(observed.issued, input.pods, { unresolved, isQuorum: false, retired });
  // The revision must be recorded as the newest before pods move to it.
  const moves = isRecorded ? fitWaveToPayloadLimit(selectWave(plan.moves), { unresolved, issued }) : [];
  const excessRevisions = countExcessRevisions(input);
  const staleCommandPods = findObsoleteCommandPods(input);
  const skipReason = findWorkloadSkipReason(input);
  const partition = getActiveSpecPartition(input);
  const { spec, ...identity } = identityOf(workload);
  const safeguards = plan.worlds.withSafeguard(withReleased(spec.safeguards, plan.counts));
  return {
    ...identity,
    spec: safeguards ? { ...spec, safeguards } : spec,
    gone: false,
    deleting: false,
    updateRevision: isRecorded ? input.updateRevision : null,
    stableRevision: input.stableRevision,
    firstCreation: isFirst,
    ...(isNew ? { isNew } : {}),
    ...(skipReason === undefined ? {} : { skipReason }),
    recovered: needsRecovery ? recoverRollout(observed) : undefined,
    sequences: context.stableRevision === undefined ? workload.status?.sequences : undefined,
    hookCommands: context.stableRevision === undefined ? workload.status?.hookCommands : undefined,
    moves,
    counts: plan.counts,
    ...(moves.some(({ act }) => act === 'create') ? { podCount: plan.podCount } : {}),
    ...(excessRevisions === 0 ? {} : { excessRevisions }),
    partition: plan.resolved.partition,
    asked: {
      replicas: plan.resolved.replicas,
      ...(partition === undefined ? {} : { partition, isEmpty: plan.resolved.replicas === 0 }),
    },
    reached: plan.reached && isRecorded,
    blockers: plan.blockers.slice(0, MAX_BLOCKERS),
    ...(hooks === undefined ? {} : { hooks }),
    ...(plan.trouble && { trouble: plan.trouble }),
    ...(unseen && { unseen }),
    inTransition: plan.inTransition,
    ...(isCreatedInFull(input, plan.counts) ? { createdInFull: true as const } : {}),
    isQuiet,
    lookAgainAtMs: isFirst && isNewTemplate(request, observed) ? asOfMs : plan.lookAgainAtMs,
    ...(plan.startFailures && { startFailures: plan.startFailures }),
    unresolved,
    issued,
    ...(staleCommandPods.length === 0 ? {} : { idleWords: staleCommandPods }),
    fence: observed.fence,
    asOfMs,
  };
}

/** For a workload that is gone, terminating or recreated. Plans nothing and passes unresolved writes through. */
export function buildEmptyObservation(
  ports: Ports,
  { context, uid, fence }: ObserveRequest,
  result: Exclude<ObservedStateResult, { state: 'live' }>,
): WorkloadObservation {
  const isGone = result.state === 'gone';
  const emptySpec: RolloutSpec = { steps: [], stepsHash: '', pausedByUser: false, retryGates: false };
  return {
    ...(isGone ? { uid: uid ?? '', generation: 0, triggers: '', spec: emptySpec } : identityOf(result.workload)),
    gone: isGone,
    deleting: !isGone && result.workload.metadata.deletionTimestamp !== undefined,
    updateRevision: null,
    stableRevision: context.stableRevision ?? '',
    firstCreation: false,
    moves: [],
    counts: NO_PODS,
    partition: 0,
    reached: false,
    blockers: [],
    inTransition: false,
    isQuiet: true,
    unresolved: context.unresolved,
    issued: context.issued,
    fence,
    asOfMs: isGone ? ports.nowMs() : result.asOfMs,
  };
}

function identityOf(workload: GameWorkload): Pick<WorkloadObservation, 'uid' | 'generation' | 'triggers' | 'spec'> {
  return {
    uid: workload.metadata.uid ?? '',
    generation: workload.metadata.generation ?? 0,
    triggers: hashTriggerAnnotations(workload),
    spec: buildRolloutSpec(workload),
  };
}
