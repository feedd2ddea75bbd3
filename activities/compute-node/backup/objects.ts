/** Reads and writes the pods and claims of backups in one cluster. Every write is idempotent. */

import {
  type BackupPodInput,
  renderBackupPod,
  renderBackupVolumeClaim,
} from '../../../core/compute-node/backup/claim/pod.ts';
import { toRecord } from '../../../core/compute-node/backup/claim/record.ts';
import { backupPodName, newVolumeClaimName, RECORD_ANNOTATION } from '../../../core/compute-node/backup/names.ts';
import type { BackupObjects } from '../../../core/compute-node/backup/observation.ts';
import type { Side } from '../../../core/compute-node/backup/side.ts';
import { listSavedVolumeClaims, toRecordedVolumeClaim } from '../../../core/compute-node/backup/upload-task.ts';
import type { StoredVm } from '../../../core/compute-node/observation.ts';
import type { PodPatch } from '../../../core/compute-node/pod-updates.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { type Backup, isComplete } from '../../../core/restic/backup.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import type { RecordedVolumeClaim } from '../../../crds/compute/backup-snapshot.ts';
import {
  type BackupRecord,
  backupRecordSchema,
  type ComputeNodeBackup,
} from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject, Pod, Secret } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, remove } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch, strategicPatch } from '../../../kubernetes/patches.ts';
import { type ObjectRef, persistentVolumeClaims, pods, secrets } from '../../../kubernetes/resource-types.ts';
import { withLimitRanges } from '../../limit-ranges.ts';
import { parseAnnotation } from '../../parse-annotation.ts';
import { StepError } from '../../step-runner.ts';
import type { ClusterCache } from '../clusters/cache.ts';
import { discardClaim } from '../qemu/discard-claim.ts';
import { instanceMetadata } from '../qemu/objects.ts';
import { readPowerStatus } from '../qemu/reports.ts';

type Objects = Omit<BackupObjects, 'clusterUid'>;

type Marked = { claimName: string; record: BackupRecord };

export class ClusterBackups {
  readonly #client: KubernetesClient;
  readonly #cache: ClusterCache;

  constructor(client: KubernetesClient, cache: ClusterCache) {
    this.#client = client;
    this.#cache = cache;
  }

  readCachedPod(backup: ObjectRef): Side {
    return toSide(backup, this.#cache.pods.get(podRefOf(backup)));
  }

  observeCached(backup: ComputeNodeBackup): Objects {
    const claims = claimRefsOf(backup).map((ref) => this.#cache.storage.claims.get(ref));
    return this.#describe(backup, this.#cache.pods.get(podRefOf(backup.metadata)), claims);
  }

  async observe(backup: ComputeNodeBackup): Promise<Objects> {
    const claims = claimRefsOf(backup).map((ref) => findObject(this.#client, persistentVolumeClaims, ref));
    const pod = findObject(this.#client, pods, podRefOf(backup.metadata));
    return this.#describe(backup, ...(await Promise.all([pod, Promise.all(claims)])));
  }

  #describe(...found: Parameters<typeof toObjects>): Objects {
    const objects = toObjects(...found);
    const [{ metadata, status }] = found;
    const node = objects.pod?.spec.nodeName;
    return {
      ...objects,
      isNodeDown: node !== undefined && this.#cache.describeNode(node).node !== 'Ready',
      missingClass: this.#cache.storage.findVolumeClaim(metadata.namespace ?? '', status?.claimName ?? '')
        ?.missingClass,
    };
  }

  listMarkedCached(backup: ObjectRef): Marked[] {
    const claims = this.#cache.storage.claims.in(backup.namespace).byIndex('backup', backup.name);
    return claims.flatMap((claim) => toMarked(backup, claim));
  }

  /** A lagging cache could still have the claim of a backup that was deleted and created again. */
  async listMarked(backup: ObjectRef): Promise<Marked[]> {
    const claims = this.listMarkedCached(backup).map(({ claimName: name }) =>
      findObject(this.#client, persistentVolumeClaims, { namespace: backup.namespace, name }),
    );
    return (await Promise.all(claims)).flatMap((claim) => toMarked(backup, claim));
  }

  /** What the record of a backup needs. The cache has no Secrets, and only a part of each claim. */
  async readVmObjects(vm: StoredVm): Promise<{ claims: RecordedVolumeClaim[]; secret: Secret | undefined }> {
    const { namespace } = vm.metadata;
    const claims = listSavedVolumeClaims(vm).map(async (use) =>
      toRecordedVolumeClaim(use, await this.#client.get(persistentVolumeClaims, { namespace, name: use.name })),
    );
    return { claims: await Promise.all(claims), secret: await findObject(this.#client, secrets, instanceMetadata(vm)) };
  }

  async markClaim(backup: Backup): Promise<void> {
    const ref = { namespace: backup.metadata.namespace, name: backup.status.claimName ?? '' };
    const annotations = { [RECORD_ANNOTATION]: JSON.stringify(toRecord(backup)) };
    await this.#client.patch(persistentVolumeClaims, ref, mergePatch({}, { metadata: { annotations } }));
  }

  /** The VM's pod is in the same namespace, so the agent's ServiceAccount exists. */
  async create(input: Omit<BackupPodInput, 'limitRanges'>): Promise<void> {
    const { backup, vm } = input;
    if (!isComplete(backup)) await this.#ensureOwn(backup, persistentVolumeClaims, renderBackupVolumeClaim(backup, vm));
    await withLimitRanges(
      this.#client,
      backup.metadata.namespace ?? '',
      (limitRanges) => this.#ensureOwn(backup, pods, renderBackupPod({ ...input, limitRanges })),
      "The backup's pod",
    );
  }

  async #ensureOwn(
    { metadata }: Backup,
    type: typeof pods | typeof persistentVolumeClaims,
    object: KubernetesObject,
  ): Promise<void> {
    const stored =
      (await ensure<KubernetesObject>(this.#client, type, object)) ??
      (await this.#client.get<KubernetesObject>(type, object.metadata));
    if (!isOwn(metadata, stored))
      throw new StepError({
        reason: 'NameTaken',
        message: `${type.kind} ${object.metadata.name} exists, and does not belong to the backup`,
      });
  }

  /** The preconditions keep a delayed request from overwriting a newer one. */
  async patchPod({ metadata }: Pod, body: PodPatch): Promise<void> {
    await this.#client.patch(pods, metadata, strategicPatch(metadata, body));
  }

  deletePod({ metadata }: Pod): Promise<void> {
    return remove(this.#client, pods, metadata, { uid: metadata.uid });
  }

  /** What an unfinished copy has left is erased first. The reclaim policy alone decides about a complete backup. */
  async deleteClaim(backup: Backup, name: string): Promise<void> {
    const ref = { namespace: backup.metadata.namespace, name };
    const isBackupItself = isComplete(backup) && name === backup.status.claimName;
    const claim = isBackupItself ? undefined : await findObject(this.#client, persistentVolumeClaims, ref);
    if (claim !== undefined && (await discardClaim(this.#client, claim, backup.spec.computeNode))) return;
    await remove(this.#client, persistentVolumeClaims, ref);
  }
}

export const podRefOf = ({ namespace, name }: ObjectRef): ObjectRef => ({ namespace, name: backupPodName(name) });

function claimRefsOf({ metadata, status }: ComputeNodeBackup): ObjectRef[] {
  const names = new Set([newVolumeClaimName(metadata), status?.claimName ?? []].flat());
  return [...names].map((name) => ({ namespace: metadata.namespace, name }));
}

const isOwn = (backup: ObjectRef, object: KubernetesObject | undefined): object is KubernetesObject =>
  object?.metadata.labels?.[BACKUP_LABEL] === backup.name;

const toSide = (backup: ObjectRef, pod: Pod | undefined): Side =>
  isOwn(backup, pod) ? { pod, agent: readPowerStatus(pod) } : {};

function toMarked(backup: ObjectRef, claim: KubernetesObject | undefined): Marked[] {
  if (!isOwn(backup, claim) || isTerminating(claim)) return [];
  const record = parseAnnotation(claim, RECORD_ANNOTATION, backupRecordSchema);
  return record === undefined ? [] : [{ claimName: claim.metadata.name, record }];
}

function toObjects(
  { metadata }: ComputeNodeBackup,
  pod: Pod | undefined,
  claims: (KubernetesObject | undefined)[],
): Objects {
  const names = claims.flatMap((claim) => (isOwn(metadata, claim) && !isTerminating(claim) ? claim.metadata.name : []));
  const marked = claims.flatMap((claim) =>
    claim?.metadata.annotations?.[RECORD_ANNOTATION] ? claim.metadata.name : [],
  );
  return { kind: 'objects', ...toSide(metadata, pod), claims: names, markedClaims: marked };
}
