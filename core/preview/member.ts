/** Judges a member as its Release will, once the controller has observed the apply. */

import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { LOCAL_CLUSTER } from '../../crds/release/constants.ts';
import { listChangedFields } from '../compute-node/machine-change.ts';
import { applySpec } from '../compute-node/power.ts';
import { hashConfigSpec } from '../config-maps/template.ts';
import { hasCanaryAnnotation } from '../deployment/forms.ts';
import { hashOfRevision, toMember } from '../release/member.ts';
import type { Member, MemberObjects } from '../release/types.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import type { RolloutPreview, VmPreview } from './types.ts';

export type MemberObject = MemberObjects['object'];

export function judgeAppliedMember(
  { live, applied }: { live: MemberObject | undefined; applied: MemberObject },
  replicaSets: ReplicaSet[],
  nowMs: number,
): Member {
  const metadata = { ...applied.metadata, generation: live?.status?.observedGeneration ?? 1 };
  const object = { ...applied, metadata, status: live && expectStatus(live, applied, nowMs) } as MemberObject;
  return toMember(LOCAL_CLUSTER, { object, replicaSets });
}

interface Outlook {
  rollout: RolloutPreview | undefined;
  power: VmPreview['power'] | undefined;
  /** It waits for its admission. */
  isAwaitingAdmission: boolean;
  hasReplicas: boolean;
  /** Only for a member that the apply creates. */
  createdAtMs: number | undefined;
}

/** Adds the revisions that the controller has yet to report. Like the whole plan, it assumes that pods get ready. */
export function expectMember(
  member: Member,
  { rollout, power, isAwaitingAdmission, hasReplicas, createdAtMs }: Outlook,
): Member {
  // A stopped VM counts as available.
  const isOn = power === 'start' || (power !== 'stop' && (member.isServing || !member.isAvailable));
  const expected = { ...member, isServing: member.kind === 'ComputeNode' ? isOn : hasReplicas };
  if (createdAtMs !== undefined) return { ...expected, createdAtMs, state: 'Current', template: 'new', stable: 'new' };
  if (rollout === undefined || member.state === 'Unmanaged') return expected;
  const revisions = { template: hashOfRevision(rollout.toRevision), stable: hashOfRevision(rollout.fromRevision) };
  if (isAwaitingAdmission) return { ...expected, ...revisions, state: 'Waiting', gate: 'Waiting' };
  const isEnded = rollout.state === 'rollsBack' && rollout.supersedes !== undefined;
  return { ...expected, ...revisions, ...(isEnded && { state: 'Current', gate: undefined }) };
}

function expectStatus(live: MemberObject, applied: MemberObject, nowMs: number): MemberObject['status'] {
  if (live.kind === 'ComputeNode') return expectVmStatus(live, applied as ComputeNode, nowMs);
  if (live.kind !== 'Deployment') {
    // Only a member whose ConfigMaps have been read counts as observed.
    const config = { specHash: hashConfigSpec(applied as GameWorkload), contents: [] };
    return live.status && { ...live.status, config };
  }
  // Without the annotation, the controller has had no reason to take the Deployment over.
  return hasCanaryAnnotation(live as Deployment) ? live.status : undefined;
}

/** Leaves out the conditions that are about a change which the apply replaces or takes back. */
function expectVmStatus(live: ComputeNode, applied: ComputeNode, nowMs: number): ComputeNode['status'] {
  const status = { ...live.status, power: applySpec(live, nowMs) };
  const isEdited = canonicalJson(live.spec) !== canonicalJson(applied.spec);
  const isPending = status.placement !== undefined && listChangedFields(applied, status.placement).length > 0;
  const conditions = status.conditions?.filter(({ type, reason }) =>
    type === 'ChangeBlocked' ? !isEdited : isPending || type !== 'RestartRequired' || reason !== 'SpecChanged',
  );
  return { ...status, conditions, power: applySpec({ ...applied, status } as ComputeNode, nowMs) };
}

export const describeUnmanaged = ({ id, state, cause }: Member): string[] =>
  state === 'Unmanaged' ? [`A Release cannot update ${id}: ${cause}.`] : [];
