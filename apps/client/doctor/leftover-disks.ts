/** The guests' data that no ComputeNode holds. After an uninstall, nothing lists or erases it. */
import { isDiscarded, outlivesClaim } from '../../../core/compute-node/disks/discarded-claim.ts';
import { NODE_AGENT_LABEL, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { isUuid, nodeDirectory } from '../../../core/compute-node/pod/layout.ts';
import type { ComputeDiskSpec } from '../../../crds/compute/compute-disk.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import {
  computeDisks,
  computeNodes,
  persistentVolumeClaims,
  persistentVolumes,
  pods,
} from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { describeFailure, type Finding, orOk, problem, skipped, warning } from './findings.ts';
import { reportOf } from './node-agents.ts';
import { argsOf, listAll } from './resources.ts';

/** A released volume keeps only the name of its claim. These are the names of disks, backups and stages. */
const CLAIM_NAME = /^(vm|backup|restore)-.+-([0-9a-f]{8}(-.+)?|stage)$/;

const IN_MEMBER = skipped(
  "A member cluster cannot tell which disks on its nodes are left over. Run `kubectl get computedisks -A` in the controller's cluster",
);

export async function findLeftoverDisks({ client, installation }: DoctorContext): Promise<Finding[]> {
  const listed = (await listAll(client, computeDisks)).map(({ spec }) => spec);
  const parts = [
    installation.isMember ? Promise.resolve([IN_MEMBER]) : findUnlisted(client, listed),
    findDiscardedClaims(client),
    findReleasedVolumes(client),
  ];
  const findings = await Promise.all(parts.map((part) => part.catch(describeFailure)));
  return orOk([...listed.map(describeDisk), ...findings.flat()], 'No disk of a deleted VM is left');
}

async function findUnlisted(client: KubernetesClient, listed: ComputeDiskSpec[]): Promise<Finding[]> {
  return (await listReported(client))
    .filter((disk) => !listed.some(({ node, path }) => node === disk.node && path === disk.path))
    .map(describeDisk);
}

/** A ComputeDisk appears only some seconds after its VM has gone, and only while the controller runs. */
async function listReported(client: KubernetesClient): Promise<ComputeDiskSpec[]> {
  const hasVms = (await listAll(client, computeNodes)).length > 0;
  const agents = await client.list(pods, { namespace: SYSTEM_NAMESPACE, labelSelector: NODE_AGENT_LABEL });
  return (hasVms ? [] : agents.items).flatMap((agent) =>
    (reportOf(agent).disks ?? []).map(({ id, owner }): ComputeDiskSpec => {
      const location = { cluster: 'local', node: agent.spec.nodeName, path: nodeDirectory(id) };
      return { state: 'Retained', storage: 'NodeLocal', ...location, lastUsedBy: owner };
    }),
  );
}

function describeDisk(disk: ComputeDiskSpec): Finding {
  const { lastUsedBy: vm, cluster, node, path, claimName } = disk;
  const subject = vm === undefined ? 'A disk without an owner' : `A disk of VM ${vm.namespace}/${vm.name}`;
  const place = claimName === undefined ? `${path} on node ${node}` : `PersistentVolumeClaim ${claimName}`;
  const message = `${subject} would stay in ${place} of cluster ${cluster}`;
  if (disk.state === 'Lost') return warning(message, 'The node was deleted. If its storage still exists, erase that.');
  if (disk.reason === 'UsedByPod') return warning(message, disk.message ?? 'A pod still uses it.');
  if (claimName !== undefined)
    return warning(message, 'If nobody needs it, delete its ComputeDisk while Holdfast runs.');
  return warning(message, `If nobody needs it, delete its ComputeDisk while Holdfast runs, or ${howToErase(disk)}.`);
}

/** The path comes from an object in the cluster, so only a disk's directory may become part of a command for root. */
function howToErase({ node, path = '' }: ComputeDiskSpec): string {
  const id = path.split('/').at(-1) ?? '';
  const isDiskDirectory = isUuid(id) && path === nodeDirectory(id);
  return isDiskDirectory ? `run \`sudo rm -r ${path}\` on node ${node}` : `remove the disk on node ${node}`;
}

async function findDiscardedClaims(client: KubernetesClient): Promise<Finding[]> {
  return (await listAll(client, persistentVolumeClaims))
    .filter(isDiscarded)
    .map((claim) => problem(`Holdfast has yet to erase and delete ${argsOf(claim)}`, 'Wait until it is gone.'));
}

async function findReleasedVolumes(client: KubernetesClient): Promise<Finding[]> {
  const released = (await listAll(client, persistentVolumes))
    .filter((volume) => volume.status?.phase === 'Released' && outlivesClaim(volume))
    .filter(({ spec }) => CLAIM_NAME.test(spec?.claimRef?.name ?? ''))
    .map(({ metadata }) => metadata.name);
  if (released.length === 0) return [];
  const message = `These retained PersistentVolumes have held a VM's disk or backup, and may still: ${released.join(', ')}`;
  return [warning(message, 'If nobody needs them, erase their storage and delete them.')];
}
