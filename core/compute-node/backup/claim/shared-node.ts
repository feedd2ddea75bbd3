/** A backup in a claim that is on the node of its VM's disk would be lost together with that disk. */
import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../../crds/compute/compute-node-backup.ts';
import type { Condition, Node } from '../../../../crds/kubernetes.ts';
import type { Backup } from '../../../restic/backup.ts';
import { findCondition } from '../../../util/conditions.ts';
import type { VolumeClaim } from '../../disks/disk.ts';
import type { BackupObservation } from '../observation.ts';

export const SHARES_NODE = 'SharesNode';

interface Nodes {
  get(ref: { name: string }): Node | undefined;
  list(): Node[];
}

/** CSI drivers have topology keys of their own. A volume of a zone outlives the only node in that zone. */
const NODE_KEY = /^metadata\.name$|[./](hostname|node|node-?name|node-?id)$/i;

/** The one node that can reach the claim's volume. Undefined for network storage. */
export function findVolumeNode(claim: Pick<VolumeClaim, 'nodeTerms'> | undefined, nodes: Nodes): string | undefined {
  const [term, ...alternatives] = claim?.nodeTerms ?? [];
  if (term === undefined || alternatives.length > 0) return undefined;
  const pin = [...(term.matchFields ?? []), ...(term.matchExpressions ?? [])].find(
    ({ key, operator, values }) => NODE_KEY.test(key) && operator === 'In' && values?.length === 1,
  );
  const name = pin?.values?.[0];
  if (pin === undefined || name === undefined) return undefined;
  const node = nodes.get({ name }) ?? nodes.list().find(({ metadata }) => metadata.labels?.[pin.key] === name);
  return node?.metadata.name ?? name;
}

/** False for the backup of an earlier VM of the name, and for one whose node names mean other nodes. */
export const isInClusterOf = ({ status }: ComputeNodeBackup, vm: ComputeNode): boolean =>
  status?.source?.uuid === vm.status?.uuid && status?.clusterUid === vm.status?.placement?.clusterUid;

export const listBackupNodes = (vm: ComputeNode, backups: readonly ComputeNodeBackup[]): string[] =>
  backups.flatMap((backup) => (isInClusterOf(backup, vm) ? (backup.status?.node ?? []) : []));

/** The condition stays as it is while the cluster cannot be observed. */
export function sharesNode({ spec, status }: Backup, { cluster }: BackupObservation): Condition | undefined {
  if (cluster.kind !== 'objects') return findCondition(status.conditions, SHARES_NODE);
  if (status.node === undefined || status.node !== cluster.diskNode) return undefined;
  return {
    type: SHARES_NODE,
    status: 'True',
    reason: 'SameNodeAsDisk',
    message: `The backup and the disk of ComputeNode ${spec.computeNode} are both on node ${status.node}, and would be lost together. Move the VM, or take a backup with spec.repository`,
  };
}
