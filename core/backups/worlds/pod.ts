/** The restic pod that backs up or restores a claim. */
import { COMPUTE_API_VERSION, COMPUTE_NODE_BACKUP, MAX_CLAIM_LABELS } from '../../../crds/api.ts';
import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { RecordedServer } from '../../../crds/compute/world-backup.ts';
import type { PersistentVolumeClaim, Pod, PodSpec } from '../../../crds/kubernetes.ts';
import { type Backup, isOpen } from '../../restic/backup.ts';
import { findNewestGoodBackup, SCHEDULE_LABEL } from '../../restic/listed.ts';
import { BACKUP_LABEL } from '../../restic/names.ts';
import { locationOf, type ResticData, type ResticImage, type ResticPodInput } from '../../restic/pod.ts';
import { RESTIC_DIRECTORIES, type ResticTask } from '../../restic/protocol.ts';
import { WORLD_FOLDER } from '../../restic/record.ts';
import { fieldsOf, itemsOf } from '../../util/plain-json.ts';
import { needsLock, worldIdOf, worldPodName } from './observation.ts';

export interface WorldPodInput {
  backup: Backup;
  /** The one that is written to, or for a restore read from. */
  repository: ComputeBackupRepository;
  claim: PersistentVolumeClaim;
  siblings: readonly ComputeNodeBackup[];
  writers: readonly Pod[];
  server: RecordedServer | undefined;
  /** Of the server's pod or template. It says where the claim can be mounted. */
  spec: PodSpec | undefined;
  /** The node that has the volume, or has it attached. */
  node: string | undefined;
  image: ResticImage;
  clusterUid: string;
}

export function describeWorldPod(input: WorldPodInput): ResticPodInput {
  const { backup, repository, claim, spec, node, image } = input;
  const { name, uid = '' } = backup.metadata;
  const { nodeAffinity } = fieldsOf(spec?.affinity);
  const pullSecrets = itemsOf(spec?.imagePullSecrets).map((each) => String(fieldsOf(each).name));
  return {
    repository,
    name: worldPodName(claim.metadata.name),
    labels: { [BACKUP_LABEL]: name },
    owner: { apiVersion: COMPUTE_API_VERSION, kind: COMPUTE_NODE_BACKUP.kind, name, uid, controller: true },
    runtime: { ...image, imagePullSecrets: [...new Set([...image.imagePullSecrets, ...pullSecrets])] },
    task: describeTask(input),
    data: describeData(input),
    // The world must get off a node that is drained, whatever its taints.
    ...(node === undefined
      ? {
          nodeSelector: fieldsOf(spec?.nodeSelector),
          affinity: nodeAffinity ? { nodeAffinity } : undefined,
          tolerations: itemsOf(spec?.tolerations).map(fieldsOf),
        }
      : { nodeName: node, tolerations: [{ operator: 'Exists' }] }),
  };
}

/** A backup that a stop has taken while it waited is at most this old, if the one after the stop relies on its check. */
const TRUSTED_MS = 86_400_000;

function describeTask({ backup, repository, claim, siblings, writers, server, clusterUid }: WorldPodInput): ResticTask {
  const { metadata, spec, status } = backup;
  // Without a transfer, the pod is only for a dry run.
  const base = { id: status.transfer?.id ?? metadata.uid ?? '', ...locationOf(repository) };
  if (!isOpen(backup)) return { ...base, kind: 'WorldRestore', snapshot: status.restore?.snapshot ?? '' };
  const identity = { name: claim.metadata.name, uuid: worldIdOf(claim) };
  const earlier = siblings.filter((each) => each.spec.repository === spec.repository);
  const parent = findNewestGoodBackup(earlier, identity);
  // The server of a lost node may still run.
  const isAfterStop = needsLock(backup) && !writers.some((pod) => pod.metadata.uid === server?.podUid);
  const ageMs = Date.parse(status.startedAt ?? '') - Date.parse(parent?.status?.startedAt ?? '');
  const { storageClassName, accessModes = [], resources } = claim.spec ?? {};
  return {
    ...base,
    kind: 'WorldBackup',
    parent: parent?.status?.snapshot?.id,
    trustsParent: isAfterStop && ageMs < TRUSTED_MS,
    record: {
      backup: metadata.name,
      schedule: metadata.labels?.[SCHEDULE_LABEL],
      world: {
        ...identity,
        namespace: metadata.namespace ?? '',
        clusterUid,
        size: String(resources?.requests?.storage ?? claim.status?.capacity?.storage ?? ''),
        storageClassName,
        accessModes,
        labels: Object.fromEntries(Object.entries(claim.metadata.labels ?? {}).slice(0, MAX_CLAIM_LABELS)),
        server,
        consistency: status.consistency === 'Stopped' || status.consistency === 'Held' ? status.consistency : 'Running',
        isAfterStop: isAfterStop || undefined,
      },
    },
  };
}

/** Pod Security's `baseline` allows these. Only a server that starts as root has a restic pod that does. */
const ROOT_CAPABILITIES = { read: ['DAC_OVERRIDE'], write: ['DAC_OVERRIDE', 'CHOWN', 'FOWNER', 'FSETID'] };

function describeData({ backup, claim, server }: WorldPodInput): ResticData {
  const { runAsUser = 0, runAsGroup, fsGroup, supplementalGroups = [] } = server ?? {};
  const readOnly = isOpen(backup);
  return {
    volumes: [{ name: WORLD_FOLDER, persistentVolumeClaim: { claimName: claim.metadata.name } }],
    volumeMounts: [{ name: WORLD_FOLDER, mountPath: `${RESTIC_DIRECTORIES.temporary}/${WORLD_FOLDER}`, readOnly }],
    capabilities: runAsUser === 0 ? ROOT_CAPABILITIES[readOnly ? 'read' : 'write'] : undefined,
    securityContext: {
      runAsUser,
      runAsGroup,
      runAsNonRoot: runAsUser !== 0,
      // With `fsGroup`, the kubelet may change the files of a running game.
      ...(readOnly
        ? { supplementalGroups: [...supplementalGroups, fsGroup ?? []].flat() }
        : { supplementalGroups, fsGroup }),
      // OpenShift gives every pod an `fsGroup`.
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    },
  };
}
