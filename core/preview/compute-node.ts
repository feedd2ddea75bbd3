/** Previews an apply of a ComputeNode. */

import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { networkModeOf, requestedStorageOf } from '../compute-node/defaults.ts';
import { usesExistingDisk } from '../compute-node/disks/disk.ts';
import { listChangedFields, needsSameAddress } from '../compute-node/machine-change.ts';
import { applySpec } from '../compute-node/power.ts';
import { describePendingRebuild, rebuildStateOf } from '../compute-node/rebuild/state.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { findCondition } from '../util/conditions.ts';
import { judgeAppliedMember } from './member.ts';
import type { VmPreview } from './types.ts';

export function previewVm(live: ComputeNode | undefined, applied: ComputeNode, nowMs: number): VmPreview {
  if (live === undefined) {
    const settings = {
      networkMode: networkModeOf(applied),
      storage: requestedStorageOf(applied),
      isExistingDisk: usesExistingDisk(applied),
    };
    return { power: 'create', settings, blockers: [], warnings: [] };
  }
  const before = applySpec(live, nowMs);
  const vm = { ...applied, status: { ...live.status, power: before } } as ComputeNode;
  const after = applySpec(vm, nowMs);
  const isRestarted = after.restart?.result === 'Pending' && after.restart.sequence > before.sequence;
  const stateChange = after.state === 'Running' ? 'start' : 'stop';
  const power = after.state === before.state ? (isRestarted ? 'restart' : 'none') : stateChange;
  const placement = live.status?.placement;
  const rebuild = rebuildStateOf(vm) === 'pending' ? describePendingRebuild(vm) : undefined;
  const changed = placement === undefined ? [] : listChangedFields(vm, placement);
  const fields = rebuild === undefined ? changed : [...changed, 'spec.image or spec.userDataSecretRef'];
  const member = hasReleaseLabel(vm) ? judgeAppliedMember({ live, applied }, [], nowMs) : undefined;
  const isReleased = member?.state === 'Waiting' || member?.state === 'Pending';
  const appliesAt = findMoment(power, after.state === 'Stopped' || live.status?.phase === 'Stopped', isReleased);
  const required = findCondition(live.status?.conditions, 'RestartRequired')?.reason;
  const upgrade = appliesAt === 'release' && required !== 'SpecChanged' ? required : undefined;
  const { sizeGiB } = applied.spec.root;
  const nodeName = applied.spec.placement?.nodeName;
  const isMoved = nodeName !== live.spec.placement?.nodeName && placement && nodeName && nodeName !== placement.node;
  return {
    power,
    machineChange: fields.length === 0 && upgrade === undefined ? undefined : { fields, upgrade, appliesAt },
    growsDiskToGiB: (sizeGiB ?? 0) > (live.spec.root.sizeGiB ?? live.status?.rootSizeGiB ?? 0) ? sizeGiB : undefined,
    blockers: [],
    warnings: [
      ...(rebuild === undefined ? [] : [`The change ${rebuild}.`]),
      ...(fields.includes('spec.resources') ? [`The new size must fit on node ${placement?.node}.`] : []),
      ...(fields.length > 0 && needsSameAddress(vm)
        ? ['The new pod may not get the static address of the guest.']
        : []),
      ...(ejectsCd(live, applied) ? ['The running guest loses its CD at once, even if it uses it.'] : []),
      ...(isMoved ? ['spec.placement.nodeName moves only a stopped VM whose disk is on a claim.'] : []),
    ],
  };
}

function ejectsCd({ spec, status }: ComputeNode, { spec: { cdrom } }: ComputeNode): boolean {
  if (status?.phase !== 'Running' || !spec.cdrom || !status.placement?.machine?.cdrom) return false;
  return cdrom === undefined || (cdrom.url !== undefined && cdrom.sha256 !== spec.cdrom.sha256);
}

function findMoment(
  power: VmPreview['power'],
  isStopped: boolean,
  isReleased: boolean,
): NonNullable<VmPreview['machineChange']>['appliesAt'] {
  if (power === 'start' || power === 'restart') return 'now';
  if (isStopped) return 'nextStart';
  return isReleased ? 'release' : 'nextRestart';
}
