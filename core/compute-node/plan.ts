/** Computes a ComputeNode's status and next step. The status must be stored before the step runs. */

import type { Placement } from '../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { MAX_MESSAGE_LENGTH } from '../cause.ts';
import { isReady } from '../pods/predicates.ts';
import { findCondition, stampConditions } from '../util/conditions.ts';
import { truncateText } from '../util/truncate.ts';
import { guestAddressOf } from './attachment.ts';
import { judgeAttention } from './attention.ts';
import { recordActiveCopy } from './backup/active-copy.ts';
import { backupToRestore } from './backup/restored-vm.ts';
import { listConditions } from './conditions.ts';
import { pointsAtAnotherVmsDisk } from './disks/disk.ts';
import { findNeededRoomGiB, wantsOtherStorage } from './disks/empty-claim.ts';
import { importedSizeGiB, recordRootStorage } from './disks/old-formats.ts';
import { recordUnendedFreeze } from './freeze-status.ts';
import { latestInterruption } from './interruption.ts';
import { recordChange } from './machine-change.ts';
import { countsAsFailure } from './migration/abort.ts';
import { advanceMigration } from './migration/advance.ts';
import { advanceReattachment, needsNewTarget } from './migration/reattach.ts';
import { isReattaching } from './migration/record.ts';
import { type InitializedStatus, type Instance, isPlaced, type Vm, type VmObservation } from './observation.ts';
import { summarize, toOpenStackStatus } from './phase.ts';
import { ownVmPod } from './pod/own-pod.ts';
import { applyObservation, applySpec } from './power.ts';
import { markReady, recordRoot } from './rebuild/record.ts';
import { followRebuild, rebuildForRequest, rebuildForRoom } from './rebuild/request.ts';
import { isImporting } from './rebuild/source.ts';
import { advanceRestore } from './restore/advance.ts';
import { followFence, recordFence } from './restore/fence.ts';
import { advanceRecovery } from './restore/recover.ts';
import { recordSshKeys } from './ssh-keys.ts';
import { keepsStepError, nextStep, type Step } from './steps.ts';

interface PlanOptions {
  nowMs: number;
  /** A placement whose first pod is not scheduled within this time is given up. */
  schedulingTimeoutMs: number;
}

export interface VmPlan {
  status: InitializedStatus;
  step: Step | undefined;
}

const MAX_FAILED_NODES = 16;
const PLACING_STEPS = new Set<Step | undefined>(['placeVm', 'reserveVmChange', 'placeVmTarget', 'recoverVm']);

export function planVm(stored: ComputeNode, observation: VmObservation, options: PlanOptions): VmPlan {
  const { nowMs } = options;
  const observed: Vm = {
    ...stored,
    status: recordObservation({ ...stored, status: initialize(stored, nowMs) }, observation, options),
  };
  const change = isPlaced(observed) && observation.kind === 'instance' && recordChange(observed, observation, nowMs);
  const pod = observation.kind === 'instance' ? observation.pod : undefined;
  const rootSizeGiB = observed.status.rootSizeGiB ?? importedSizeGiB(observed, pod);
  const activeCopy = recordActiveCopy(observed, observation);
  const sshKeys = recordSshKeys(stored, observation.kind === 'instance' ? observation.agent : undefined);
  const changed: Vm = { ...stored, status: { ...observed.status, ...change, rootSizeGiB, activeCopy, sshKeys } };
  const rebuilt = recordRebuild(stored, changed, observation, nowMs);
  const requested: Vm = { ...stored, status: { ...rebuilt.status, recovery: followFence(rebuilt, observation) } };
  const recovery = advanceRecovery(requested, observation);
  const restore = advanceRestore(changed, observation, options);
  const status = recordMigration({ ...stored, status: { ...rebuilt.status, restore, recovery } }, observation, options);
  const step = nextStep({ ...stored, status }, observation, nowMs);
  const stepError = keepsStepError(status.stepError?.step, step) ? status.stepError : undefined;
  const proposedPlacement = PLACING_STEPS.has(step) ? status.proposedPlacement : undefined;
  const vm: Vm = { ...stored, status: { ...status, stepError, proposedPlacement } };
  const { phase, reason, message, isExpected } = summarize(vm, observation, nowMs);
  const summary = { phase, reason, message: message && truncateText(message, MAX_MESSAGE_LENGTH) };
  const conditions = stampConditions(stored, listConditions(vm, observation, summary), nowMs);
  const attention = judgeAttention(vm, { ...summary, isExpected }, conditions, nowMs);
  if (attention !== undefined) conditions.push(attention);
  const root = findCondition(conditions, 'Ready', 'True') && !isImporting(vm) ? markReady(status.root) : status.root;
  return {
    step,
    status: { ...vm.status, ...summary, root, conditions, openstackStatus: toOpenStackStatus(phase, vm) },
  };
}

/** If a request in the spec cannot rebuild the VM, it boots the disk that the VM has. */
function recordRebuild(stored: ComputeNode, changed: Vm, observation: VmObservation, nowMs: number): Vm {
  const instance = observation.kind === 'instance' ? observation : undefined;
  const vm = { ...changed, status: { ...changed.status, root: recordRoot(changed) } };
  const before = { ...vm, status: { ...vm.status, power: stored.status?.power } };
  const result = rebuildForRequest(before, applySpec(stored, nowMs));
  const changes = [rebuildForRoom(vm, stored.status?.imageSizeGiB), result].filter((each) => typeof each !== 'string');
  const requested = { ...vm, status: { ...vm.status, ...changes[0], ...changes[1] } };
  return { ...vm, status: { ...requested.status, ...followRebuild(requested, instance) } };
}

export function initialize(vm: ComputeNode, nowMs: number): InitializedStatus {
  const { uid = '', generation } = vm.metadata;
  return {
    uuid: vm.spec.uuid ?? uid,
    mac: vm.spec.network.mac ?? generateMac(uid),
    bootCount: 0,
    ...vm.status,
    observedGeneration: generation,
    power: applySpec(vm, nowMs),
  };
}

/** A locally administered unicast address, from the last 40 bits of a random UUID. */
const generateMac = (uid: string): string => `02${uid.slice(-10).replace(/../g, ':$&')}`;

function recordObservation(vm: Vm, observation: VmObservation, options: PlanOptions): InitializedStatus {
  const { status } = vm;
  const { power, placement } = status;
  if (placement === undefined) return { ...status, power: { ...power, observedSequence: power.sequence } };
  if (observation.kind !== 'instance') return status;
  const { pod, agent } = observation;
  const dataDiskFiles = agent?.dataDiskFiles ?? status.dataDiskFiles;
  const isRejected = status.stepError?.step === 'createVmPod';
  // A ready pod proves a boot, even if its agent cannot reach the API server. Only the agent can end a restore.
  const provenBoots =
    pod !== undefined && isReady(ownVmPod(pod)) && (backupToRestore(vm) ?? status.restore) === undefined ? 1 : 0;
  // An agent that lost its directory reports 0, which must not make the VM look as if it never had a disk.
  const reportedBoots = agent ? (status.recovery?.earlierBoots ?? 0) + agent.bootCount : provenBoots;
  const bootCount = Math.max(status.bootCount, reportedBoots);
  const placed = { ...vm, status: { ...status, placement, bootCount } };
  const neededGiB = placement.state === 'Releasing' ? undefined : findNeededRoomGiB(placed, observation);
  const isUnsuitable =
    (neededGiB !== undefined && !isImporting(vm)) ||
    (placement.state === 'Reserved' && wantsOtherStorage(placed, observation));
  const state = isUnsuitable ? 'Releasing' : nextPlacementState(placement, observation, isRejected, options);
  const isGivenUp = !isUnsuitable && state === 'Releasing' && placement.state === 'Reserved';
  // A quota or an admission policy would refuse the pod on every node of the cluster.
  const failed = `${placement.cluster}/${isRejected ? '*' : placement.node}`;
  const guestAddresses = agent?.guestAddresses;
  return {
    ...status,
    placement: { ...placement, state },
    failedNodes: isGivenUp ? addFailedNode(status, failed) : status.failedNodes,
    power: applyObservation(power, observation, options.nowMs),
    fencedNode: recordFence(placement, observation),
    podName: pod?.metadata.name,
    guestAddresses,
    address: guestAddressOf({ ...vm, status: { ...status, guestAddresses } }, pod),
    unendedFreeze: recordUnendedFreeze(vm, agent),
    bootCount,
    rootStorage: recordRootStorage(placed, observation),
    crashCount: agent?.crashCount ?? status.crashCount,
    lastInterruption: latestInterruption(status.lastInterruption, observation),
    rootSizeGiB: agent?.rootSizeGiB ?? status.rootSizeGiB,
    imageSizeGiB: neededGiB ?? status.imageSizeGiB,
    dataDiskFiles: dataDiskFiles?.length ? dataDiskFiles : undefined,
    firmware: agent?.firmware ?? status.firmware,
    configDriveSha256: agent?.configDriveSha256 ?? status.configDriveSha256,
  };
}

const addFailedNode = ({ failedNodes = [] }: InitializedStatus, node: string): string[] =>
  [...new Set([node, ...failedNodes])].slice(0, MAX_FAILED_NODES);

function recordMigration(vm: Vm, observation: VmObservation, options: PlanOptions): InitializedStatus {
  if (!isPlaced(vm) || pointsAtAnotherVmsDisk(vm) || observation.kind !== 'instance') return vm.status;
  const { status } = vm;
  const migration = (isReattaching(vm) ? advanceReattachment : advanceMigration)(vm, observation, options);
  const hasFailed =
    migration?.phase === 'Refused' && status.migration?.phase !== 'Refused' && countsAsFailure(migration);
  const failedNodes =
    hasFailed || needsNewTarget(vm, observation, migration)
      ? addFailedNode(status, `${status.placement.cluster}/${migration?.targetNode}`)
      : status.failedNodes;
  return { ...status, migration, failedNodes };
}

/** Only a Bound VM gets a power request. Giving up a Reserved placement therefore loses no data and duplicates no VM. */
function nextPlacementState(
  { state, placedAt }: Placement,
  { pod, node, runtime }: Instance,
  isRejected: boolean,
  options: PlanOptions,
): Placement['state'] {
  if (state !== 'Reserved') return state;
  if (pod?.spec.nodeName !== undefined) return 'Bound';
  const isWaiting = isRejected || pod !== undefined || node !== 'Ready' || runtime === undefined;
  const waitedMs = options.nowMs - Date.parse(pod?.metadata.creationTimestamp ?? placedAt);
  return isWaiting && waitedMs > options.schedulingTimeoutMs ? 'Releasing' : 'Reserved';
}
