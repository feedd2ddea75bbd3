/** What the CLI and the dashboard say about claimed pods. */
import { isJoined, listHolderIds } from '../../../core/claims/joins.ts';
import type { StoredClaim } from '../../../core/claims/matches.ts';
import { findShare } from '../../../core/claims/share.ts';
import { type Address, addressOf } from '../../../core/pods/host-ports.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import { isAborted } from '../../../core/reasons.ts';
import { isPercent } from '../../../core/util/int-or-percent.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { printable } from '../../../core/util/printable.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { WorkloadView } from '../workload/view.ts';

/** Such as `port players 7003` and `ExternalIP 203.0.113.7`. Anyone who may edit the pod can change its annotation. */
export const listAddress = ({ ports, addresses }: Address): string[] =>
  [
    ...Object.entries(ports).map(([name, number]) => `port ${name} ${number}`),
    ...addresses.map(fieldsOf).map(({ type, address }) => `${type} ${address}`),
  ].map(printable);

/** Printed by `holdfast get -o json`, so the names must not change. */
export interface Claim extends Address {
  /** Absent if the claimant gave none. */
  id?: string;
  pod: string;
  node?: string;
  revision: string;
  claimedAt: string;
  /** Only after a join: the IDs that are yet to be unclaimed. `id` may no longer be among them. */
  heldBy?: string[];
}

export const toClaim = (pod: Pod, { id, atMs }: StoredClaim): Claim => ({
  id: id || undefined,
  pod: pod.metadata.name,
  node: pod.spec.nodeName,
  revision: revisionOf(pod),
  claimedAt: formatRfc3339(atMs),
  ...(isJoined(pod) && { heldBy: listHolderIds(pod) }),
  ...addressOf(pod),
});

export const formatHolders = ([first = '', ...others]: readonly string[]): string =>
  printable(others.length === 0 ? first : `${first} and ${others.length} more`);

/** Such as `6 free, 4 claimed (3 on old revisions)`. Undefined for a workload that takes no claims. */
export function describeClaims({ status = {} }: WorkloadView): string | undefined {
  if (status.fleet === undefined) return undefined;
  const { free, claimed, reserved = 0, revisions = [] } = status.fleet;
  const wanted = isAborted(status) ? status.currentRevision : status.updateRevision;
  const others = revisions.reduce((sum, each) => sum + (each.name === wanted ? 0 : each.claimed), 0);
  const notes = [
    ...(reserved === 0 ? [] : [`${reserved} reserved`]),
    ...(others === 0 ? [] : [`${others} on ${isAborted(status) ? 'aborted or old' : 'old'} revisions`]),
  ];
  return `${free} free, ${claimed} claimed${notes.length === 0 ? '' : ` (${notes.join(', ')})`}`;
}

/** Such as `10% to the canary`. */
export function describeShare(workload: WorkloadView): string | undefined {
  const share = findShare(workload);
  if (share === undefined) return undefined;
  const { free = 0, claimed = 0 } = workload.status?.fleet ?? {};
  return `${isPercent(share) ? share : `${share} in ${Math.max(Number(share), free + claimed)}`} to the canary`;
}

/** Follows a text that says what happens to "all pods". */
export const exemptClaims = ({ status }: WorkloadView): string[] =>
  status?.fleet === undefined ? [] : ['Claimed pods are left alone until their claims end.'];
