/** The claims, volumes and node-local disks of one cluster that runs VMs. */

import { RECORD_ANNOTATION } from '../../../core/compute-node/backup/names.ts';
import { isDiscarded } from '../../../core/compute-node/disks/discarded-claim.ts';
import { type Disk, type DiskRef, diskKey, type VolumeClaim } from '../../../core/compute-node/disks/disk.ts';
import { creatorOf } from '../../../core/compute-node/disks/old-formats.ts';
import type { RetainedVolume } from '../../../core/compute-node/disks/retained-volume.ts';
import {
  DISK_OWNER_ANNOTATION,
  ERASURE_LABEL,
  INSTANCE_LABEL,
  KEY_PREFIX,
  NAME_LABEL,
  RECLAIM_POLICY_ANNOTATION,
  SYSTEM_NAMESPACE,
  USED_BY_LABEL,
  VOLUME_RECORD_ANNOTATION,
} from '../../../core/compute-node/names.ts';
import { toMiB } from '../../../core/compute-node/placement/requests.ts';
import type { ClusterStorage } from '../../../core/compute-node/placement/types.ts';
import { isUuid } from '../../../core/compute-node/pod/layout.ts';
import type { DiskOwner } from '../../../core/compute-node/protocol.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import type { KubernetesObject, PersistentVolume, PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import type { ObjectRef } from '../../../kubernetes/resource-types.ts';
import { ObjectStore, type StoreOptions } from '../../../kubernetes/store.ts';
import type { StoreReader } from '../../../kubernetes/store-reader.ts';
import { readVolumeClaimOwner, readVolumeRecord } from '../qemu/reports.ts';
import type { CachedPod } from './cached-pod.ts';

/** The API server accepts both annotations. */
const DEFAULT_CLASS_KEYS = [
  'storageclass.kubernetes.io/is-default-class',
  'storageclass.beta.kubernetes.io/is-default-class',
];

const ownerKey = ({ namespace, name }: Partial<DiskOwner>): string => `${namespace}/${name}`;

/** The indexes of the pod store that this module reads. */
export const POD_DISK_INDEXES = {
  indexes: {
    mountedDisk: ({ mountedDisks = [] }: CachedPod): string[] => mountedDisks,
    erasure: ({ metadata }: CachedPod): string[] => (metadata.labels?.[ERASURE_LABEL] === undefined ? [] : ['']),
  },
  clusterIndexes: {
    mountedDirectory: ({ mountedDisks = [] }: CachedPod): string[] => mountedDisks.filter(isUuid),
    // The rest is from the reports of node agents.
    localDisk: (pod: CachedPod): string[] => localDisksOf(pod).map(({ name }) => name),
    offline: ({ offlineDisks }: CachedPod): string[] => (offlineDisks === undefined ? [] : ['true']),
    diskName: (pod: CachedPod): string[] => [...new Set(reportedDisksOf(pod).flatMap(nameKeys))],
    diskOwner: (pod: CachedPod): string[] => [...new Set(ownerKeys(reportedDisksOf(pod)))],
  },
};

const CLAIM_INDEXES: StoreOptions<PersistentVolumeClaim> = {
  indexes: {
    usedBy: ({ metadata }) => [metadata.labels?.[USED_BY_LABEL] ?? []].flat(),
    backup: ({ metadata }) => [metadata.labels?.[BACKUP_LABEL] ?? []].flat(),
    diskName: (claim) => namedDisksOf(claim).flatMap(namesOf),
    diskOwner: (claim) => managedDisksOf(claim).flatMap(({ owner }) => owner?.name ?? []),
  },
  clusterIndexes: {
    // The label must have the claim's own UID.
    discarded: (claim) => (isDiscarded(claim) ? ['true'] : []),
    managed: (claim) => (isManaged(claim) ? ['true'] : []),
  },
};

const VOLUME_INDEXES: StoreOptions<PersistentVolume> = {
  clusterIndexes: {
    retainedFor: (volume) => toRetained(volume).map(() => ownerKey(volume.spec?.claimRef ?? {})),
    diskOwner: (volume) => toRetained(volume).map(({ owner }) => ownerKey(owner)),
  },
};

export class StorageCache implements ClusterStorage {
  readonly claims: ObjectStore<PersistentVolumeClaim>;
  readonly volumes = new ObjectStore<PersistentVolume>({ ...VOLUME_INDEXES, trim: trimVolume });
  readonly classes = new ObjectStore<KubernetesObject>();
  readonly #pods: StoreReader<CachedPod>;

  constructor(pods: StoreReader<CachedPod>, isServed: (object: KubernetesObject) => boolean) {
    this.claims = new ObjectStore({ ...CLAIM_INDEXES, trim: (claim) => trimClaim(claim, isServed(claim)) });
    this.#pods = pods;
  }

  isKnownIn(namespace: string | undefined): boolean {
    return this.claims.in(namespace).isSynced && this.volumes.isSynced;
  }

  hasDefaultClass(): boolean | undefined {
    if (!this.classes.isSynced) return undefined;
    return this.classes
      .list()
      .some(({ metadata }) => DEFAULT_CLASS_KEYS.some((key) => metadata.annotations?.[key] === 'true'));
  }

  findVolumeClaim(namespace: string, name: string): VolumeClaim | undefined {
    const claim = this.claims.get({ namespace, name });
    if (claim === undefined) return undefined;
    const { metadata, spec, status } = claim;
    const volume = this.findVolumeOf(claim);
    const capacity = status?.capacity?.storage;
    return {
      name,
      volumeMode: spec?.volumeMode ?? 'Filesystem',
      isShared: spec?.accessModes?.includes('ReadWriteMany') || undefined,
      isTerminating: isTerminating(claim),
      createdAt: metadata.creationTimestamp,
      isManaged: isManaged(claim),
      requestMiB: toMiB(spec?.resources?.requests?.storage),
      capacityMiB: capacity === undefined ? undefined : toMiB(capacity),
      nodeTerms: volume?.spec?.nodeAffinity?.required?.nodeSelectorTerms,
      isHostPath: volume?.spec?.hostPath && true,
      isUnlimited: (volume && isDirectory(volume)) || undefined,
      storageClass: spec?.storageClassName,
      missingClass: this.#findMissingClass(claim),
      usedBy: metadata.labels?.[USED_BY_LABEL],
      backup: metadata.labels?.[BACKUP_LABEL],
      owner: readVolumeClaimOwner(claim),
    };
  }

  /** A claim can name any volume, so this leaves out one that is bound to another namespace. */
  findVolumeOf({ metadata, spec }: PersistentVolumeClaim): PersistentVolume | undefined {
    const volume = spec?.volumeName ? this.volumes.get({ name: spec.volumeName }) : undefined;
    return (volume?.spec?.claimRef?.namespace ?? metadata.namespace) === metadata.namespace ? volume : undefined;
  }

  /** `claim` need not exist any more. */
  findRetainedVolume(claim: ObjectRef): RetainedVolume | undefined {
    return this.volumes.byClusterIndex('retainedFor', ownerKey(claim)).flatMap(toRetained)[0];
  }

  /** The retained volumes whose claim is gone or terminating. */
  listUnclaimedVolumes(owners: readonly string[] = this.volumes.clusterIndexKeys('diskOwner')): RetainedVolume[] {
    const isClaimed = ({ metadata, spec }: PersistentVolume): boolean => {
      const claim = this.claims.get({ namespace: spec?.claimRef?.namespace, name: spec?.claimRef?.name ?? '' });
      return claim?.spec?.volumeName === metadata.name && !isTerminating(claim);
    };
    return owners
      .flatMap((key) => this.volumes.byClusterIndex('diskOwner', key))
      .filter((volume) => !isClaimed(volume))
      .flatMap(toRetained);
  }

  /** A volume that was made by hand needs no StorageClass object. */
  #findMissingClass({ spec }: PersistentVolumeClaim): string | undefined {
    const name = spec?.storageClassName;
    return name && !spec.volumeName && this.classes.isSynced && !this.classes.get({ name }) ? name : undefined;
  }

  /** The names of the claims that are marked as used by an instance. */
  listMarkedClaims(namespace: string, instanceId: string): string[] {
    const marked = this.claims.in(namespace).byIndex('usedBy', instanceId);
    return marked.map(({ metadata }) => metadata.name);
  }

  findLocalDisks(id: string): LocalDisk[] {
    return this.#pods
      .byClusterIndex('localDisk', id)
      .flatMap(localDisksOf)
      .filter(({ name }) => name === id);
  }

  findDisks(namespace: string, name: string): Disk[] {
    const key = ownerKey({ namespace, name });
    const local = this.#pods
      .byClusterIndex('diskName', key)
      .flatMap(reportedDisksOf)
      .filter((disk) => nameKeys(disk).includes(key))
      .filter(({ node, isOffline }) => !isOffline || this.#pods.byClusterIndex('runtime', node).length === 0);
    return [...local, ...this.#findClaims(namespace, 'diskName', name, namedDisksOf)];
  }

  /** Includes the claims that `SYSTEM_NAMESPACE` keeps for the namespace. */
  #findClaims(namespace: string | undefined, index: string, key: string | undefined, toDisks: typeof disksOf): Disk[] {
    return [...new Set([namespace, SYSTEM_NAMESPACE])]
      .flatMap((each) => this.claims.in(each).byIndex(index, key))
      .flatMap(toDisks)
      .filter(({ owner }) => owner?.namespace === namespace);
  }

  podsUsing(namespace: string, disk: DiskRef): readonly Pod[] {
    return this.#pods.in(namespace).byIndex('mountedDisk', diskKey(disk));
  }

  /** For a disk that no VM holds. Besides its owner's pods, an administrator's count. Without an owner, all do. */
  listUsersOf(disk: DiskRef & Pick<Disk, 'owner'>): readonly Pod[] {
    if (disk.diskId === undefined) return this.podsUsing(disk.namespace, disk);
    if (disk.owner === undefined) return this.#pods.byClusterIndex('mountedDirectory', disk.diskId);
    return [disk.owner.namespace, SYSTEM_NAMESPACE].flatMap((namespace) => this.podsUsing(namespace, disk));
  }

  listErasePods(): readonly Pod[] {
    return this.#pods.in(SYSTEM_NAMESPACE).byIndex('erasure');
  }

  /** The root disks that Holdfast created, in use or not, and remnants. Those of a node without a ready node agent are missing. */
  listDisks(): Disk[] {
    const nodeAgents = this.#pods
      .clusterIndexKeys('runtime')
      .flatMap((node) => this.#pods.byClusterIndex('runtime', node)[0] ?? []);
    return [
      ...nodeAgents.flatMap(directoriesOf),
      ...this.claims.list().flatMap(managedDisksOf),
      ...this.listUnclaimedVolumes().map(toOfflineDisk),
    ];
  }

  /** The disks in the last reports of the node agents that are not ready. */
  listOfflineDisks(): LocalDisk[] {
    return this.#pods.byClusterIndex('offline', 'true').flatMap(directoriesOf);
  }

  /** The disks that a VM of this namespace and name used last, including offline ones. */
  listDisksOwnedBy(vm: Partial<DiskOwner>): Disk[] {
    const key = ownerKey(vm);
    const local = this.#pods
      .byClusterIndex('diskOwner', key)
      .flatMap(reportedDisksOf)
      .filter(({ node, isOffline }) => !isOffline || this.#pods.byClusterIndex('runtime', node).length === 0);
    const onClaims = this.#findClaims(vm.namespace, 'diskOwner', vm.name, managedDisksOf);
    const unclaimed = this.listUnclaimedVolumes([key]).map(toOfflineDisk);
    return [...local, ...onClaims, ...unclaimed].filter(({ owner }) => owner !== undefined && ownerKey(owner) === key);
  }
}

/** A `local` volume that no provisioner has made for its claim is usually a whole device. */
const isDirectory = ({ metadata, spec }: PersistentVolume): boolean =>
  spec?.hostPath !== undefined || (spec?.local !== undefined && metadata.name.startsWith('pvc-'));

type LocalDisk = Extract<Disk, { diskId: string }>;

const ownerKeys = (disks: Disk[]): string[] =>
  disks.flatMap(({ owner }) => (owner === undefined ? [] : ownerKey(owner)));

/** The name is the ID, which stays the same when another VM takes the disk. */
const directoriesOf = ({ spec, runtime, offlineDisks }: CachedPod): LocalDisk[] =>
  (runtime?.disks ?? offlineDisks ?? []).map(({ id, owner, sizeMiB, remnant }) => ({
    name: id,
    diskId: id,
    node: spec.nodeName ?? '',
    owner,
    sizeMiB,
    remnant,
    isOffline: runtime === undefined,
  }));

const reportedDisksOf = (pod: CachedPod): LocalDisk[] => directoriesOf(pod).filter(({ remnant }) => !remnant);

const localDisksOf = (pod: CachedPod): LocalDisk[] => (pod.runtime === undefined ? [] : reportedDisksOf(pod));

const namesOf = ({ name, owner }: Disk): string[] => [...new Set([name, ...(owner?.aliases ?? [])])];

const nameKeys = (disk: Disk): string[] =>
  namesOf(disk).map((name) => ownerKey({ namespace: disk.owner?.namespace, name }));

const isManaged = ({ metadata: { labels = {} } }: PersistentVolumeClaim): boolean =>
  labels[NAME_LABEL] !== undefined && labels[INSTANCE_LABEL] !== undefined;

export const managedDisksOf = (claim: PersistentVolumeClaim): Disk[] => (isManaged(claim) ? disksOf(claim) : []);

/** The replacement of a data disk's claim has an alias, although it is no root disk. */
const namedDisksOf = (claim: PersistentVolumeClaim): Disk[] =>
  isManaged(claim) || readVolumeClaimOwner(claim)?.aliases !== undefined ? disksOf(claim) : [];

function disksOf(claim: PersistentVolumeClaim): Disk[] {
  if (isTerminating(claim)) return [];
  const { namespace = '', name } = claim.metadata;
  const recorded = readVolumeClaimOwner(claim);
  // Any editor can write the annotation, and a backup can be restored into another namespace.
  const owner =
    namespace === SYSTEM_NAMESPACE && recorded ? recorded : { ...(recorded ?? creatorOf(claim)), namespace };
  const sizeMiB = toMiB(claim.status?.capacity?.storage ?? claim.spec?.resources?.requests?.storage);
  return [{ name, namespace, claimName: name, owner, sizeMiB, storageClass: claim.spec?.storageClassName }];
}

/** Empty if an administrator has given the volume to another claim. */
function toRetained(volume: PersistentVolume): RetainedVolume[] {
  const [record, { namespace, name } = {}] = [readVolumeRecord(volume), volume.spec?.claimRef];
  if (record === undefined || name !== record.claimName || isTerminating(volume)) return [];
  return namespace === record.owner.namespace || namespace === SYSTEM_NAMESPACE ? [{ ...record, volume }] : [];
}

function toOfflineDisk({ claimName, owner, volume }: RetainedVolume): Disk {
  return { name: claimName, namespace: volume.spec?.claimRef?.namespace ?? '', claimName, owner, isOffline: true };
}

/** The reclaim policy that applies when Holdfast deletes the volume's claim. */
export const ownPolicyOf = (volume: PersistentVolume | undefined): string | undefined =>
  volume?.metadata.annotations?.[RECLAIM_POLICY_ANNOTATION] ?? volume?.spec?.persistentVolumeReclaimPolicy;

function trimClaim({ metadata, spec, status }: PersistentVolumeClaim, isServed: boolean): PersistentVolumeClaim {
  const { name, namespace, uid, resourceVersion, creationTimestamp, deletionTimestamp } = metadata;
  if (!isServed) return { metadata: { name, namespace, uid, resourceVersion } };
  const labels = Object.fromEntries(
    Object.entries(metadata.labels ?? {}).filter(([key]) => key.startsWith(KEY_PREFIX)),
  );
  const kept = Object.entries(metadata.annotations ?? {}).filter(
    ([key]) => key === DISK_OWNER_ANNOTATION || key === RECORD_ANNOTATION,
  );
  const annotations = kept.length === 0 ? undefined : Object.fromEntries(kept);
  return {
    metadata: { name, namespace, uid, resourceVersion, creationTimestamp, deletionTimestamp, labels, annotations },
    spec: {
      volumeMode: spec?.volumeMode,
      accessModes: spec?.accessModes,
      volumeName: spec?.volumeName,
      storageClassName: spec?.storageClassName,
      resources: spec?.resources,
    },
    status: { capacity: status?.capacity },
  };
}

function trimVolume({ metadata, spec, status }: PersistentVolume): PersistentVolume {
  const { name, uid, resourceVersion, deletionTimestamp } = metadata;
  const kept = Object.entries(metadata.annotations ?? {}).filter(
    ([key]) => key === VOLUME_RECORD_ANNOTATION || key === RECLAIM_POLICY_ANNOTATION,
  );
  const { claimRef, nodeAffinity, hostPath, local, persistentVolumeReclaimPolicy } = spec ?? {};
  return {
    metadata: { name, uid, resourceVersion, deletionTimestamp, annotations: Object.fromEntries(kept) },
    spec: { claimRef, nodeAffinity, hostPath, local, persistentVolumeReclaimPolicy },
    status: { phase: status?.phase },
  };
}
