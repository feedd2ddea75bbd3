/** The conditions that exist only while something needs a user's attention. The VM may well be running. */

import type { Condition } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { findCondition } from '../util/conditions.ts';
import { truncateText } from '../util/truncate.ts';
import { findOutdatedAgent } from './agent-protocol.ts';
import { explainIsoImage, explainMissingCd, WAITING_FOR_CDROM } from './cdrom.ts';
import { explainDataDiskSize } from './disks/data-disk-size.ts';
import { diskName, isNodeLocal, rootDiskOf } from './disks/disk.ts';
import { explainSize } from './disks/growth.ts';
import { findTerminatingVolumeClaim } from './disks/protection.ts';
import { explainUnusedFiles } from './disks/unused-files.ts';
import { explainSuspendedFreeze } from './freeze-status.ts';
import { explainInactiveProbe } from './liveness.ts';
import { listChangedFields } from './machine-change.ts';
import { AWAITING_DRAIN, explainBlockedDrain, explainDisksLeftOnNode } from './migration/cordon.ts';
import { NAME_LABEL } from './names.ts';
import { type Instance, isPlaced, type Leftovers, type PlacedVm, type Vm, type VmObservation } from './observation.ts';
import { listRebuildDisks } from './rebuild/record.ts';
import { explainAbort } from './rebuild/request.ts';
import { formatUndoCommand, undoableDisks } from './restore/earlier-disks.ts';
import { explainReplacedVolumeClaims } from './restore/recover.ts';
import { explainPartialRestore } from './restore/summary.ts';
import { explainPendingSshKeys } from './ssh-keys.ts';

const MAX_NAMES = 3;
const MAX_MESSAGE_LENGTH = 1024;

const OF_INSTANCE: Record<string, (vm: PlacedVm, instance: Instance) => Cause | undefined> = {
  AgentOutdated: findOutdatedAgent,
  ChangeBlocked: explainBlockedChange,
  DiskResizePending: (vm, instance) => explainSize(vm, instance) ?? explainDataDiskSize(vm, instance),
  DataDiskUnused: explainUnusedFiles,
  DiskAtRisk: explainRisk,
  DrainBlocked: explainBlockedDrain,
  PartlyRestored: explainPartialRestore,
  ClaimReplaced: explainReplacedVolumeClaims,
  LivenessProbeInactive: explainInactiveProbe,
  FreezeSuspended: explainSuspendedFreeze,
  SshKeysPending: explainPendingSshKeys,
  CdromUnavailable: explainMissingCd,
  RebuildAborted: explainAbort,
  ImageIsIso: explainIsoImage,
};

const OF_LEFTOVERS: Record<string, (leftovers: Leftovers, vm: Vm) => Cause | undefined> = {
  RetainedDiskExists: explainRetainedDisks,
  DuplicatePod: explainDuplicatePods,
};

/** These reasons are steps of a normal resize, drain, restore or change of the CD. */
const HARMLESS_REASONS = new Set([
  'WaitingForGuest',
  'WaitingForClaim',
  'TooManyMigrations',
  'DiskReplaced',
  'Returning',
  AWAITING_DRAIN,
  WAITING_FOR_CDROM,
]);

export const deservesWarningEvent = ({ type, reason = '' }: Condition): boolean =>
  (type in OF_INSTANCE || type in OF_LEFTOVERS) && !HARMLESS_REASONS.has(reason);

/** A condition stays as it is while its cause cannot be observed. */
export function listWarnings(vm: Vm, observation: VmObservation): (Condition | undefined)[] {
  const stored = (type: string): Condition | undefined => findCondition(vm.status.conditions, type);
  const { leftovers } = observation;
  const ofInstance = Object.entries(OF_INSTANCE).map(([type, explain]) => {
    if (!isPlaced(vm)) return undefined;
    return observation.kind === 'instance' ? toCondition(type, explain(vm, observation)) : stored(type);
  });
  const ofLeftovers = Object.entries(OF_LEFTOVERS).map(([type, explain]) =>
    leftovers === undefined ? stored(type) : toCondition(type, explain(leftovers, vm)),
  );
  return [...ofInstance, ...ofLeftovers];
}

const toCondition = (type: string, cause: Cause | undefined): Condition | undefined =>
  cause && { type, status: 'True', reason: cause.reason, message: truncateText(cause.message, MAX_MESSAGE_LENGTH) };

function explainBlockedChange(vm: PlacedVm, { change }: Instance): Cause | undefined {
  const { placement, nextPlacement, refusedChange } = vm.status;
  const fields = listChangedFields(vm, placement).join(', ');
  if (fields === '' || nextPlacement !== undefined) return undefined;
  const blocked = ({ reason, message }: Cause): Cause => ({
    reason,
    message: `The change of ${fields} is not applied, and the VM stays as it is. ${message}`,
  });
  if (refusedChange !== undefined) return blocked({ reason: 'PodRefused', message: refusedChange.message });
  if (change === undefined)
    return blocked({ reason: 'NodeAgentNotReady', message: `Node ${placement.node} or its node agent is not ready` });
  return 'reason' in change ? blocked(change) : undefined;
}

function explainRisk(vm: PlacedVm, instance: Instance): Cause | undefined {
  const claim = findTerminatingVolumeClaim(vm, instance);
  if (claim === undefined) return explainNodeRemoval(vm, instance) ?? explainDisksLeftOnNode(vm, instance);
  return {
    reason: 'ClaimTerminating',
    message: `PersistentVolumeClaim ${claim.name} is being deleted, and goes when the VM's pod does. To save its data, make sure now that its PersistentVolume has persistentVolumeReclaimPolicy: Retain`,
  };
}

function explainNodeRemoval(vm: PlacedVm, instance: Instance): Cause | undefined {
  if (!instance.isBeingRemoved || !isNodeLocal(vm, vm.status.placement)) return undefined;
  const blocked = explainBlockedDrain(vm, instance);
  if (blocked === undefined || blocked.reason === 'NoDisk' || HARMLESS_REASONS.has(blocked.reason)) return undefined;
  return {
    reason: 'NodeBeingRemoved',
    message: `An autoscaler is about to delete the node, and the root disk will be lost with it. Move or back up the VM now. ${blocked.message}`,
  };
}

const listNames = (names: string[]): string =>
  names.slice(0, MAX_NAMES).join(', ') + (names.length > MAX_NAMES ? ' and more' : '');

function explainRetainedDisks(leftovers: Leftovers, vm: Vm): Cause | undefined {
  const disks = leftovers.disks.filter((name) => !listRebuildDisks(vm).includes(name));
  if (disks.length === 0) return undefined;
  const earlier = undoableDisks(vm);
  if (earlier !== undefined && disks.length === 1 && disks[0] === diskName(rootDiskOf(vm, earlier.placement)))
    return {
      reason: 'DiskReplaced',
      message: `A restore has replaced ${disks[0]}. Return to it with ${formatUndoCommand(vm)}, or delete it once it is not needed`,
    };
  if (vm.spec.root.disk !== undefined)
    return {
      reason: 'DiskAmbiguous',
      message: `The name in spec.root.disk also finds ${listNames(disks)}, which this VM does not use. Check which disk has the right data, and delete the other`,
    };
  return {
    reason: 'DiskNotUsed',
    message: `This VM does not use ${listNames(disks)}, which it or an earlier VM of its name left. To use that data, create a VM with spec.root.disk`,
  };
}

function explainDuplicatePods({ pods }: Leftovers): Cause | undefined {
  if (pods.length === 0) return undefined;
  return {
    reason: 'OrphanedPod',
    message: `An earlier VM of this name left pod ${listNames(pods)}. Services that select ${NAME_LABEL} reach both guests until you delete that pod`,
  };
}
