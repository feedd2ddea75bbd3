/** Finds the existing disks that a spec names, and checks that the VM may open them. */

import type { Allocation, AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { NodeSelectorTerm } from '../../../crds/kubernetes.ts';
import { matchesLabelSelector } from '../../util/label-selector.ts';
import { keepsVolumeClaim } from '../migration/record.ts';
import { INSTANCE_LABEL } from '../names.ts';
import { listInstanceIds } from '../observation.ts';
import type { ClusterInventory, NodeInventory } from '../placement/types.ts';
import { isUuid } from '../pod/layout.ts';
import { DISK_MISSING, type DiskOwner } from '../protocol.ts';
import { isImporting } from '../rebuild/source.ts';
import { volumeClaimInUse } from '../restore/overrides.ts';
import { isRestorePodOf } from '../restore/record.ts';
import { chooseDisk, listNamedDisks, nameWithNode, rejectReplacedVolumeClaim } from './aliases.ts';
import {
  type DiskRef,
  type DiskRejection,
  describeHolder,
  type FindHolder,
  hasNoDiskYet,
  isLocalTo,
  isNodeLocal,
  listDisksOf,
  rootDiskOf,
  type VolumeClaim,
} from './disk.ts';
import { isSystemMover, ownerNamespaceOf } from './mover.ts';
import { attachedSizeMiB } from './volume-claim-size.ts';

/** A disk that limits the VM to some nodes. */
interface Found {
  field: string;
  reaches(node: NodeInventory): boolean;
}

export interface ResolvedDisks {
  root: Pick<Allocation, 'diskId' | 'claimName'>;
  /** The VM that last used an existing root disk. */
  owner?: DiskOwner;
  dataDisks: AttachedDisk[];
  found: Found[];
}

interface Context {
  vm: ComputeNode;
  cluster: ClusterInventory;
  /** Of the other ComputeNodes. */
  findHolder: FindHolder;
  /** The target of a migration gets a new root disk on any node, unless the VM has `root.claimName`. */
  isMigrating?: boolean;
  /** The name of the disk that a new VM takes back. */
  keptDisk?: string;
}

export function resolveDisks(context: Context): ResolvedDisks | DiskRejection {
  const root = resolveRoot(context);
  if ('reason' in root) return root;
  const resolved: ResolvedDisks = { ...root, dataDisks: [] };
  const { vm } = context;
  const placement = vm.status?.placement;
  const rootClaim = placement === undefined ? root.root.claimName : rootDiskOf(vm, placement).claimName;
  for (const [index, { name, claimName: nameInSpec }] of (vm.spec.dataDisks ?? []).entries()) {
    if (nameInSpec === undefined) {
      resolved.dataDisks.push({ name, volumeMode: 'Filesystem' });
      continue;
    }
    const claimName = volumeClaimInUse(vm, nameInSpec);
    const field = `spec.dataDisks[${index}].claimName`;
    if (claimName === rootClaim)
      return { reason: 'DiskInUse', message: `${field}: PersistentVolumeClaim ${claimName} has the root disk` };
    const claim =
      rejectReplacedVolumeClaim(vm, context.cluster.storage, field, claimName) ??
      resolveClaim(context, field, claimName);
    if ('reason' in claim) return claim;
    const { volumeMode, isShared } = claim;
    const size = volumeMode === 'Filesystem' && { sizeMiB: attachedSizeMiB(claim, placement?.machine?.dataDisks) };
    resolved.dataDisks.push({ name, claimName, volumeMode, ...size, isShared });
    resolved.found.push(foundClaim(context, field, claim));
  }
  return resolved;
}

type RootResult = Omit<ResolvedDisks, 'dataDisks'> | DiskRejection;

function resolveRoot(context: Context): RootResult {
  const { vm, cluster } = context;
  const placement = vm.status?.placement;
  if (placement === undefined) return resolveNewRoot(context);
  if (context.isMigrating) return keepsVolumeClaim(vm) ? resolveNewRoot(context) : { root: {}, found: [] };
  const root = { diskId: placement.diskId, claimName: placement.claimName };
  const isSameCluster = placement.clusterUid === cluster.uid;
  const cannotTell = isSameCluster && (isNodeLocal(vm, placement) || !cluster.storage.isKnownIn(namespaceOf(context)));
  if (hasNoDiskYet(vm) || isImporting(vm) || cannotTell) return { root, found: [] };
  const { diskId, claimName } = rootDiskOf(vm, placement);
  const result =
    diskId === undefined
      ? resolveRootClaim(context, 'spec.root', claimName)
      : resolveLocal(context, 'spec.root', diskId);
  if (!('reason' in result)) return { root, found: result.found };
  return result.reason === 'DiskNotFound' ? { ...result, reason: DISK_MISSING } : result;
}

function resolveNewRoot(context: Context): RootResult {
  const { disk, claimName } = context.vm.spec.root;
  if (claimName !== undefined)
    return (
      rejectReplacedVolumeClaim(context.vm, context.cluster.storage, 'spec.root.claimName', claimName) ??
      resolveRootClaim(context, 'spec.root.claimName', volumeClaimInUse(context.vm, claimName))
    );
  const { keptDisk } = context;
  if (keptDisk !== undefined) return resolveByName(context, 'The kept disk of this VM', keptDisk);
  if (disk === undefined) return { root: {}, found: [] };
  const field = 'spec.root.disk';
  const disks = listNamedDisks(context.vm, context.cluster.storage);
  const chosen = chooseDisk(context.vm, disks);
  if (chosen !== undefined && 'reason' in chosen) {
    // A VM that is migrating holds two disks of the name.
    const users = disks.map((each) => findUser(context, `${field}: disk ${each.name}`, each));
    return (users.every(Boolean) && users[0]) || chosen;
  }
  if (chosen?.isOffline && 'node' in chosen)
    return {
      reason: 'DiskNotFound',
      message: `${field}: the disk is ${nameWithNode(chosen)}, whose node agent is not ready`,
    };
  return resolveByName(context, field, chosen?.name ?? disk);
}

/** A claim that Holdfast created never has a UUID as its name. */
const resolveByName = (context: Context, field: string, name: string): RootResult =>
  (isUuid(name) ? resolveLocal : resolveRootClaim)(context, field, name);

function resolveLocal(context: Context, field: string, diskId: string): RootResult {
  const namespace = ownerNamespaceOf(context.vm);
  // The status of a restored VM vouches for a disk that has no recorded owner.
  const mayBeUnowned = context.vm.status?.placement !== undefined || isSystemMover(context.vm);
  const copies = context.cluster.storage
    .findLocalDisks(diskId)
    .filter(({ owner }) => (owner === undefined ? mayBeUnowned : owner.namespace === namespace));
  const chosen = copies.find(({ node }) => node === context.vm.spec.placement?.nodeName);
  if (chosen === undefined && copies.length > 1) {
    const nodes = [...new Set(copies.map(({ node }) => node))].sort();
    const message = `${field}: disk ${diskId} exists on the nodes ${nodes.join(' and ')}. Choose one with spec.placement.nodeName`;
    return { reason: 'DiskAmbiguous', message };
  }
  const disk = chosen ?? copies[0];
  // One message for both cases, so that it says nothing about other namespaces.
  if (disk === undefined)
    return {
      reason: 'DiskNotFound',
      message: `${field}: no node with a ready node agent has a disk ${diskId} of namespace ${namespace}. See holdfast get disks`,
    };
  const found = [{ field, reaches: ({ name }: NodeInventory) => name === disk.node }];
  return findUser(context, `${field}: disk ${diskId}`, { diskId }) ?? { root: { diskId }, owner: disk.owner, found };
}

function resolveRootClaim(context: Context, field: string, claimName: string): RootResult {
  const claim = resolveClaim(context, field, claimName);
  if ('reason' in claim) return claim;
  if (claim.volumeMode === 'Block')
    return {
      reason: 'InvalidClaim',
      message: `${field}: PersistentVolumeClaim ${claimName} is a block volume, but a root disk needs a file system for the VM's state`,
    };
  return { root: { claimName }, owner: claim.owner, found: [foundClaim(context, field, claim)] };
}

function resolveClaim(context: Context, field: string, claimName: string): VolumeClaim | DiskRejection {
  const { storage } = context.cluster;
  const namespace = namespaceOf(context);
  if (!storage.isKnownIn(namespace)) return { reason: 'ClaimsUnknown', message: `${field}: ${CLAIMS_UNKNOWN}` };
  const subject = `${field}: PersistentVolumeClaim ${claimName}`;
  const claim = storage.findVolumeClaim(namespace, claimName);
  if (claim === undefined) return { reason: 'DiskNotFound', message: `${subject} does not exist` };
  if (claim.isTerminating) return { reason: 'InvalidClaim', message: `${subject} is being deleted` };
  if (claim.backup !== undefined)
    return {
      reason: 'InvalidClaim',
      message: `${subject} is a backup, which no VM may change. Use spec.image.backup: ${claim.backup}`,
    };
  return findUser(context, subject, { namespace, claimName }) ?? claim;
}

export const CLAIMS_UNKNOWN =
  "the controller has not listed the cluster's claims. If this lasts, check its permissions in that cluster";

function findUser({ vm, cluster, findHolder }: Context, subject: string, disk: DiskRef): DiskRejection | undefined {
  const holder = findHolder(cluster.uid, disk);
  if (holder !== undefined)
    return { reason: 'DiskInUse', message: `${subject} is in use by ${describeHolder(holder, vm)}` };
  const instanceIds = listInstanceIds(vm);
  const [pod] = cluster.storage
    .podsUsing(vm.metadata.namespace ?? '', disk)
    .filter((each) => !isRestorePodOf(each, vm))
    .filter(({ metadata }) => !instanceIds.includes(metadata.labels?.[INSTANCE_LABEL] ?? ''))
    .map(({ metadata }) => metadata.name)
    .sort();
  return pod === undefined ? undefined : { reason: 'DiskInUse', message: `${subject} is in use by pod ${pod}` };
}

const namespaceOf = ({ vm }: Context): string => vm.metadata.namespace ?? '';

type NodeIdentity = Pick<NodeInventory, 'name' | 'labels'>;

export const reachesVolumeClaim = ({ nodeTerms }: Pick<VolumeClaim, 'nodeTerms'>, node: NodeIdentity): boolean =>
  nodeTerms?.some((term) => matchesTerm(term, node)) ?? true;

function foundClaim({ vm, isMigrating }: Context, field: string, claim: VolumeClaim): Found {
  const source = isMigrating ? vm.status?.placement : undefined;
  // Any node would mount a hostPath volume without node affinity, and find it empty.
  const staysBehind =
    source !== undefined &&
    listDisksOf(vm).some(({ claimName }) => claimName === claim.name) &&
    isLocalTo(claim, source.node);
  return { field, reaches: (node) => !staysBehind && reachesVolumeClaim(claim, node) };
}

/** `Gt` and `Lt` are left to kube-scheduler. */
function matchesTerm({ matchExpressions = [], matchFields }: NodeSelectorTerm, node: NodeIdentity): boolean {
  const known = matchExpressions.filter(({ operator }) => !['Gt', 'Lt'].includes(operator));
  return (
    matchesLabelSelector({ matchExpressions: known }, node.labels) &&
    matchesLabelSelector({ matchExpressions: matchFields }, { 'metadata.name': node.name })
  );
}
