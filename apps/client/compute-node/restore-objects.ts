/** Builds the ComputeNode and the claims that bring back the VM of a snapshot. */
import { z } from 'zod';
import { volumeClaimGiBFor, volumeClaimMiBFor } from '../../../core/compute-node/disks/volume-claim-size.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { RESTORE_OF_ANNOTATION } from '../../../core/restic/listed.ts';
import { dataDiskFile, ROOT_FILE } from '../../../core/restic/record.ts';
import { parseObject, unlessEmpty } from '../../../core/util/plain-json.ts';
import { printable } from '../../../core/util/printable.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import { COMPUTE_API_VERSION, COMPUTE_NODE } from '../../../crds/api.ts';
import type { RecordedVolumeClaim, VmSnapshotStatus } from '../../../crds/compute/backup-snapshot.ts';
import { type ComputeNode, type ComputeNodeSpec, computeNodeSpecSchema } from '../../../crds/compute/compute-node.ts';
import type { PersistentVolumeClaim } from '../../../crds/kubernetes.ts';

export interface RestoreRequest {
  namespace: string;
  backup: string;
  /** Defaults to the recorded name. */
  name?: string;
  storageClass?: string;
}

export interface RestoreObjects {
  vm: ComputeNode;
  claims: PersistentVolumeClaim[];
  /** A VM with another name or namespace can run beside the original, so it shares no identity with it. */
  isCopy: boolean;
  warnings: string[];
}

interface Context extends RestoreRequest {
  name: string;
  snapshot: VmSnapshotStatus;
}

const MIB = 2 ** 20;
/** With these, a Release would restart a copy, and Argo CD or `kubectl apply --prune` would delete it. */
const MEMBERSHIP_LABELS = [RELEASE_LABEL, 'app.kubernetes.io/instance', 'applyset.kubernetes.io/part-of'];

const manifestSchema = z.object({ labels: z.record(z.string(), z.string()).default({}), spec: computeNodeSpecSchema });

/** @throws UserFacingError if the recorded manifest is not that of a ComputeNode. */
export function buildRestoreObjects(snapshot: VmSnapshotStatus, request: RestoreRequest): RestoreObjects {
  const recorded = snapshot.vm;
  const { namespace, backup, name = recorded.name } = request;
  const context = { ...request, name, snapshot };
  const { labels, spec: original } = parseManifest(context);
  const isCopy = name !== recorded.name || namespace !== recorded.namespace;
  const { root, claims: rootClaims } = buildRoot(context, original.root);
  // The spec can have a change of the disks that the guest had not got yet.
  const disks = recorded.claims.flatMap((claim) => {
    const { dataDisk } = claim;
    if (dataDisk === undefined) return [];
    // A recovered VM uses other claims than its manifest names.
    const claimName = original.dataDisks?.find((disk) => disk.name === dataDisk)?.claimName ?? claim.name;
    const diskMiB = diskMiBOf(snapshot, dataDiskFile(dataDisk));
    return { name: dataDisk, claim: buildClaim(context, { ...claim, name: claimName }, diskMiB) };
  });
  const dataDisks: ComputeNodeSpec['dataDisks'] = disks.map(({ name, claim }) => ({
    name,
    claimName: claim.metadata.name,
  }));
  // Guests name their disks by this order.
  for (const [index, disk] of (original.dataDisks ?? []).entries())
    if (recorded.dataDiskFiles?.includes(disk.name)) dataDisks.splice(index, 0, disk);
  const { onImageChange } = original.root;
  const { nodeName: _, ...placement } = original.placement ?? {};
  const spec: ComputeNodeSpec = {
    ...original,
    ...(isCopy
      ? withoutIdentity(original)
      : { uuid: recorded.uuid, network: { ...original.network, mac: recorded.mac } }),
    // A VM that can be rebuilt must know which image its disk has.
    image: onImageChange === 'Rebuild' ? { ...original.image, backup } : { backup },
    // The VM would not start if the CD's source has gone, or would boot a rescue system.
    cdrom: undefined,
    root: { ...root, onImageChange },
    dataDisks: unlessEmpty(dataDisks),
    placement: unlessEmpty(placement),
    restart: undefined,
    powerState: 'Running',
    // A recorded `Delete` may be the default of an earlier release, or have applied to another disk.
    deletionPolicy: 'Retain',
  };
  const keptLabels = Object.entries(labels).filter(([key]) => !isCopy || !MEMBERSHIP_LABELS.includes(key));
  const metadata = { namespace, name, labels: unlessEmpty(Object.fromEntries(keptLabels)) };
  const vm: ComputeNode = { apiVersion: COMPUTE_API_VERSION, kind: COMPUTE_NODE.kind, metadata, spec };
  const claims = [...rootClaims, ...disks.map(({ claim }) => claim)];
  return { vm, claims, isCopy, warnings: listWarnings(request, original, { vm, claims }) };
}

function parseManifest({ snapshot, backup }: Context): z.infer<typeof manifestSchema> {
  const result = manifestSchema.safeParse(parseObject(snapshot.vm.manifest));
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const problem = printable([issue?.path.join('.'), issue?.message].filter(Boolean).join(': '));
  throw new UserFacingError(
    `status.snapshot.vm.manifest of computenodebackup/${backup} is not valid (${problem}). Write a ComputeNode with spec.image.backup: ${backup}`,
  );
}

function withoutIdentity({ network }: ComputeNodeSpec): Partial<ComputeNodeSpec> {
  // In Bridge mode, a static address needs the fixed pod address that a copy does not get.
  const addressing = network.mode === 'Bridge' ? 'DHCP' : network.addressing;
  const ofSource = { address: undefined, gateway: undefined, nameservers: undefined, allowedMACs: undefined };
  // In User mode, a card must have an address.
  const extra = network.mode === 'User' ? undefined : network.extra?.map(({ attachment }) => ({ attachment }));
  return {
    uuid: undefined,
    hostname: undefined,
    podLabels: undefined,
    network: { ...network, ...ofSource, extra, addressing, mac: undefined, podAnnotations: undefined },
  };
}

const diskMiBOf = ({ files }: VmSnapshotStatus, file: string): number =>
  Math.ceil((files.find(({ name }) => name === file)?.virtualBytes ?? 0) / MIB);

type Root = ComputeNodeSpec['root'];

function buildRoot(context: Context, root: Root): { root: Root; claims: PersistentVolumeClaim[] } {
  const { snapshot, storageClass } = context;
  const recorded = snapshot.vm.claims.find(({ dataDisk }) => dataDisk === undefined);
  const diskMiB = diskMiBOf(snapshot, ROOT_FILE);
  const neededGiB = Math.max(root.sizeGiB ?? 1, Math.ceil(diskMiB / 1024));
  // Without a size, the disk keeps exactly the one that it has.
  const sizeGiB = root.sizeGiB === undefined ? undefined : neededGiB;
  if (root.claimName !== undefined) {
    const sizeBytes = Math.max(recorded?.sizeBytes ?? 0, volumeClaimGiBFor(sizeGiB ?? 0) * 1024 * MIB);
    const wanted = { accessModes: [], ...recorded, name: root.claimName, sizeBytes };
    const claim = buildClaim(context, { ...wanted, volumeMode: 'Filesystem' }, diskMiB);
    return { root: { ...root, sizeGiB, claimName: claim.metadata.name }, claims: [claim] };
  }
  if (recorded === undefined && root.storage !== 'PersistentVolumeClaim')
    return { root: { storage: 'NodeLocal', sizeGiB }, claims: [] };
  const ownClass = root.disk === undefined ? root.storageClassName : recorded?.storageClassName || undefined;
  const storageClassName = storageClass ?? ownClass;
  return { root: { storage: 'PersistentVolumeClaim', sizeGiB, storageClassName }, claims: [] };
}

function buildClaim(context: Context, recorded: RecordedVolumeClaim, diskMiB: number): PersistentVolumeClaim {
  const { namespace, name, snapshot, storageClass } = context;
  const { volumeMode, dataDisk } = recorded;
  const newName = dataDisk === undefined ? `${name}-root` : `${name}-data-${dataDisk}`;
  const neededMiB = volumeMode === 'Block' ? diskMiB : volumeClaimMiBFor(diskMiB);
  // The API server refuses the claim's old manifest if that has another size, even by a byte.
  const sizeBytes = Math.max(recorded.sizeBytes, neededMiB * MIB);
  // The restic pod mounts the claim beside the VM's pod.
  const modes = recorded.accessModes.map((mode) => (mode === 'ReadWriteOncePod' ? 'ReadWriteOnce' : mode));
  const spec = {
    accessModes: unlessEmpty(modes) ?? ['ReadWriteOnce'],
    volumeMode,
    storageClassName: storageClass ?? recorded.storageClassName,
    resources: { requests: { storage: formatSize(sizeBytes) } },
  };
  const metadata = {
    namespace,
    name: name === snapshot.vm.name ? recorded.name : newName,
    annotations: { [RESTORE_OF_ANNOTATION]: snapshot.id },
  };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec };
}

function formatSize(bytes: number): string {
  if (bytes % MIB !== 0) return `${bytes}`;
  return bytes % (1024 * MIB) === 0 ? `${bytes / 1024 / MIB}Gi` : `${bytes / MIB}Mi`;
}

function listWarnings(
  { storageClass }: RestoreRequest,
  original: ComputeNodeSpec,
  { vm: { spec }, claims }: Pick<RestoreObjects, 'vm' | 'claims'>,
): string[] {
  const warnings = (original.dataDisks ?? [])
    .filter(({ name }) => !spec.dataDisks?.some((disk) => disk.name === name))
    .map(
      ({ name }) =>
        `The data disk ${name} is left out, because the backup does not have it. To attach a disk, add it to spec.dataDisks`,
    );
  const countAddresses = ({ network }: ComputeNodeSpec): number =>
    [network, ...(network.extra ?? [])].filter(({ address }) => address).length;
  if (countAddresses(spec) < countAddresses(original))
    warnings.push(
      'The copy gets no static address, and cloud-init switches its cards to DHCP. Windows, and a guest that was configured by hand, may keep the address of the original: change that on the console',
    );
  if (original.cdrom !== undefined) warnings.push('spec.cdrom is left out, because a backup does not have the CD');
  if (storageClass !== undefined && claims.length === 0 && spec.root.storage === 'NodeLocal')
    warnings.push(`The StorageClass ${storageClass} is not used, because the VM has only a node-local disk`);
  if (claims.length > 0 && (spec.placement?.clusterSelector ?? spec.availabilityZone) !== undefined)
    warnings.push('The VM runs only in a cluster that has its claims. If it selects another one, create them there');
  return warnings;
}
