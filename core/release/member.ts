/** Judges a member from its status, as `holdfast status` does. */

import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { LOCAL_CLUSTER } from '../../crds/release/constants.ts';
import type { ReleaseGate } from '../../crds/workload-status.ts';
import { listStatusContents } from '../config-maps/sources.ts';
import { findNewReplicaSet } from '../deployment/find-new-replica-set.ts';
import { hasCanaryAnnotation, isPausedByUser } from '../deployment/forms.ts';
import { findHeldStable } from '../deployment/held.ts';
import { buildReplicaSet } from '../deployment/new-replica-set.ts';
import { judgeDeployment } from '../deployment/outcome.ts';
import { isActive, outcomeOf } from '../deployment/replica-sets.ts';
import { readRecord } from '../deployment/rollout-record.ts';
import { SCALED_TO_ZERO } from '../deployment/rollout-status.ts';
import { isFailure, readAttention } from '../outcome/attention.ts';
import { NOT_OBSERVED, type RolloutOutcome } from '../outcome/outcome.ts';
import { countHeldReplicas, recordedHoldsOf, updatesOnlyReleased } from '../pods/held-ordinals.ts';
import { protectsWorlds } from '../pods/world-record.ts';
import { hasOpenRollout } from '../rollout/release-gate.ts';
import { targetsFormerStable } from '../rollout/skip-steps.ts';
import { toSteps } from '../rollout/steps-hash.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { MEMBER_VERSION_ANNOTATION } from '../well-known-keys.ts';
import { judgeGameWorkload } from '../workload/status/outcome.ts';
import type { Judgment, Member, MemberObject, MemberObjects } from './types.ts';
import { judgeVm, listVmImages } from './vm-member.ts';

export function toMember(cluster: string, objects: MemberObjects): Member {
  const { object, lastCommand } = objects;
  const { name, uid = '', generation = 0, labels = {}, annotations } = object.metadata;
  const id = `${cluster === LOCAL_CLUSTER ? '' : `${cluster}/`}${object.kind.toLowerCase()}/${name}`;
  const version = annotations?.[MEMBER_VERSION_ANNOTATION];
  const createdAtMs = Date.parse(object.metadata.creationTimestamp ?? '');
  const identity = { id, cluster, kind: object.kind, name, uid, generation, createdAtMs };
  const attention = readAttention(object.status?.conditions);
  const trouble = attention && isFailure(attention) ? { trouble: attention.message } : undefined;
  const inputs = { images: listImages(object), contents: listContents(object) };
  return { ...identity, labels, version, ...inputs, lastCommand, ...trouble, ...judge(objects) };
}

/** The part of a revision's name that `status.revisions` stores. */
export const hashOfRevision = (name: string): string => name.slice(name.lastIndexOf('-') + 1).slice(-63);

/** A game workload's template is stored without validation. */
function listImages(object: MemberObject): string[] {
  if (object.kind === 'ComputeNode') return listVmImages(object);
  const { containers, initContainers } = fieldsOf(fieldsOf(object.spec.template).spec);
  const images = [containers, initContainers].flat().map((container) => fieldsOf(container).image);
  return images.filter((image) => typeof image === 'string');
}

const listContents = (object: MemberObject): Member['contents'] =>
  object.kind === 'ComputeNode' || object.kind === 'Deployment'
    ? undefined
    : object.status?.config && listStatusContents(object.status.config);

function judge({ object, replicaSets, lastCommand }: MemberObjects): Judgment {
  if (object.kind === 'ComputeNode') return judgeVm(object, lastCommand);
  return object.kind === 'Deployment' ? judgePlainDeployment(object, replicaSets) : judgeGameMember(object);
}

interface Rollout {
  outcome: RolloutOutcome;
  isOpen: boolean;
  isPausedInSpec: boolean;
  gate: ReleaseGate | undefined;
  revision: string | undefined;
  /** The names of the template's revision and of the stable one. */
  names: [template: string | undefined, stable: string | undefined];
  step: number | undefined;
}

function judgeGameMember(workload: GameWorkload): Judgment {
  const { spec, status = {} } = workload;
  const { release, updateRevision, currentRevision, currentStepIndex = 0 } = status;
  // Only the pods show a return whose rollout has not reported yet. One that a scale-in removes counts too, as it does in
  // a rollout: it has players on a version that the next stage may not work with.
  const hasOtherPods =
    spec.replicas !== 0 && (status.updatedReplicas ?? 0) + countHeldReplicas(workload) < (status.replicas ?? 0);
  const judgment = judgeRollout(workload, {
    outcome: judgeGameWorkload(workload),
    isOpen: hasOpenRollout(status) || hasOtherPods,
    isPausedInSpec: spec.updateStrategy?.paused === true,
    gate: release?.gate,
    revision: updateRevision,
    names: [updateRevision, currentRevision],
    step: currentStepIndex < toSteps(spec).length ? currentStepIndex : undefined,
  });
  if (judgment.state === 'Pending' && judgment.template !== undefined && !hasOpenRollout(status))
    judgment.cause = 'it still has pods of another revision';
  judgment.oldServers = judgeOldServers(workload);
  const held = recordedHoldsOf(workload).filter(({ revision = updateRevision }) => revision !== updateRevision);
  if (held.length > 0) judgment.heldOrdinals = held.map(({ ordinal }) => ordinal);
  if (status.isRevert) judgment.isRevert = true;
  if (judgment.gate === undefined) return judgment;
  if (judgment.state === 'Waiting' && updatesOnlyReleased(status))
    return { ...judgment, state: 'Current', gate: undefined, hasWaitingZones: true };
  return {
    ...judgment,
    ...(release?.withdrawn && { gate: 'Admitted' }),
    waitsForPlayers: release?.waitsForPlayers === true && judgment.cause === undefined,
    ...(targetsFormerStable(status) && judgment.step === undefined && { isRollingBack: true }),
    ...(protectsWorlds(workload) && { hasWorlds: status.newerWorlds ? 'newer' : 'any' }),
    hasUpdatedPods: status.updatedReplicas !== 0,
    sequence: status.sequences?.rollout,
  };
}

/** Only a free server can get a match, so once there are none, a status that lags can only prolong a wait. */
function judgeOldServers(workload: GameWorkload): Judgment['oldServers'] {
  if (workload.kind !== 'GameDeployment') return undefined;
  const { fleet, updateRevision } = workload.status ?? {};
  if (fleet === undefined) return workload.spec.fleet && 'free';
  const old = fleet.revisions?.filter(({ name }) => name !== updateRevision) ?? [];
  return old.some(({ free }) => free > 0) ? 'free' : old.some(({ claimed }) => claimed > 0) ? 'claimed' : undefined;
}

function judgePlainDeployment(deployment: Deployment, sets: ReplicaSet[]): Judgment {
  const outcome = judgeDeployment(deployment, sets);
  const record = readRecord(deployment);
  const cause = findWhyUnmanaged(deployment, sets, outcome);
  if (cause !== undefined) return { state: 'Unmanaged', cause, isServing: false, isAvailable: false, isAborted: false };
  const newSet = findNewReplicaSet(deployment, sets);
  const stableSet = findHeldStable(sets) ?? sets.find(isActive) ?? newSet;
  const isStable = newSet !== undefined && stableSet === newSet;
  // The native controller chooses the name of a first ReplicaSet.
  const target = stableSet || record ? (newSet ?? buildReplicaSet(deployment, sets)) : undefined;
  const { release, stepIndex = 0, stepCount = 0 } = record?.last?.view ?? {};
  const judgment = judgeRollout(deployment, {
    outcome,
    isOpen: record !== undefined || !isStable,
    isPausedInSpec: isPausedByUser(deployment),
    gate: release?.gate,
    revision: record?.to,
    names: [target?.metadata.name, record?.from ?? stableSet?.metadata.name],
    step: stepIndex < stepCount ? stepIndex : undefined,
  });
  if (record?.last?.view.skipReason === 'rollback') judgment.isRollingBack = true;
  return judgment;
}

/** Holdfast labels the stable ReplicaSet of a Deployment with the annotation, in both modes. */
function findWhyUnmanaged(deployment: Deployment, sets: ReplicaSet[], { state }: RolloutOutcome): string | undefined {
  if (!hasCanaryAnnotation(deployment)) return `it lacks the annotation ${CANARY_ANNOTATION}, for which "{}" is enough`;
  const isIgnored = state === 'completed' && sets.every((set) => outcomeOf(set) === undefined);
  return isIgnored ? 'its controller does not run with --deployments (chart value deployments.mode)' : undefined;
}

/** `availableReplicas` leaves out claimed pods, so it is 0 in a fleet whose free pods have all just been claimed. */
function hasUpdatedMatch(workload: GameWorkload | Deployment): boolean {
  if (workload.kind !== 'GameDeployment') return false;
  const { fleet, updateRevision } = workload.status ?? {};
  return fleet?.revisions?.some(({ name, claimed }) => name === updateRevision && claimed > 0) === true;
}

/** `updatedReplicas` leaves out the free pods of an aborted revision, although they can be claimed until they are gone. */
function findRemains(workload: GameWorkload | Deployment): Judgment['remains'] {
  const { fleet, updateRevision } = (workload.kind === 'GameDeployment' && workload.status) || {};
  const isOffered = fleet?.revisions?.some(({ name, free }) => name === updateRevision && free > 0);
  if (isOffered || workload.status?.updatedReplicas) return 'pods';
  return hasUpdatedMatch(workload) ? 'matches' : undefined;
}

function judgeRollout(workload: GameWorkload | Deployment, rollout: Rollout): Judgment {
  const { outcome, gate, revision, step } = rollout;
  const { conditions = [], availableReplicas = 0 } = workload.status ?? {};
  const isTrue = (wanted: string): boolean =>
    conditions.some(({ type, status }) => type === wanted && status === 'True');
  const isDown = workload.spec.replicas !== 0 && availableReplicas === 0 && !hasUpdatedMatch(workload);
  // Held pods say nothing about the version, and they may be the available ones.
  const held = workload.kind === 'Deployment' ? 0 : countHeldReplicas(workload);
  const isServing =
    workload.spec.replicas !== 0 &&
    !isDown &&
    (held === 0 || (workload.status as GameWorkload['status'])?.updatedReadyReplicas !== 0);
  // The condition alone would accept a single pod that crashes, if `maxUnavailable` is 1.
  const isAvailable = workload.spec.replicas === 0 || (isTrue('Available') && !isDown);
  if (outcome.reason === NOT_OBSERVED.reason) {
    const mayHideFailure = rollout.isOpen && conditions.some(({ reason }) => reason === 'ConfigChanging');
    return {
      state: 'Pending',
      isServing,
      isAvailable,
      isAborted: false,
      hadFailed: isTrue('Stalled') || mayHideFailure,
    };
  }
  const isAborted = outcome.reason === 'RolloutAborted';
  const [template, stable] = rollout.names.map((name) => (name ? hashOfRevision(name) : undefined));
  const remains = isAborted && template !== stable ? findRemains(workload) : undefined;
  const pods = { isServing, isAvailable, isDown, ...(remains && { remains }) };
  return { ...findState(rollout), gate, revision, template, stable, step, isAborted, ...pods };
}

function findState({ outcome, isOpen, isPausedInSpec, gate }: Rollout): Pick<Judgment, 'state' | 'cause'> {
  // Messages have pod counts and times, which would change the status of the Release again and again.
  const { reason } = outcome;
  if (outcome.state === 'failed') return { state: 'Failed', cause: reason };
  // Steps at zero replicas wait for pods, which may never come.
  if (!isOpen || reason === SCALED_TO_ZERO.reason) return { state: 'Current' };
  const isPausedByOwner = outcome.state === 'paused' && reason !== 'PausedByRelease';
  const pause = isPausedByOwner ? reason : isPausedInSpec ? 'PausedByUser' : undefined;
  if (gate === 'Updated') return { state: 'Updated' };
  if (gate === 'Admitted' || gate === 'Passed') return { state: 'Updating', cause: pause };
  if (pause !== undefined) return { state: 'Paused', cause: pause };
  return { state: gate === undefined ? 'Pending' : 'Waiting' };
}
