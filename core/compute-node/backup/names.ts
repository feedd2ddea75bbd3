/** Names, labels and annotations of the objects behind a ComputeNodeBackup. They are stored in clusters and must not change. */
import type { ObjectMeta } from '../../../crds/kubernetes.ts';
import { shortHash } from '../../util/hash.ts';
import { KEY_PREFIX } from '../names.ts';

/** `BackupRecord` as JSON, on a claim that has a complete backup. */
export const RECORD_ANNOTATION = `${KEY_PREFIX}backup-record`;
/** `GuestConfig` as JSON. A backup's pod has it instead of a Secret. */
export const GUEST_CONFIG_ANNOTATION = `${KEY_PREFIX}guest-config`;

/** The same for every attempt, so that two pods never mount the claim. The hash avoids the names of users' pods. */
export const backupPodName = (backup: string): string => `backup-${backup}-${shortHash(backup)}`;

/** No attempt writes to the claim that an earlier attempt, or an earlier backup of the name, has left. */
export const newVolumeClaimName = ({ name, uid = '' }: ObjectMeta, restarts?: number): string =>
  `backup-${name}-${uid.slice(0, 8)}${restarts ? `-${restarts}` : ''}`;

/** Kubernetes names the claim of an ephemeral volume after the pod and the volume. */
export const stageVolumeClaimName = (backup: string): string => `${backupPodName(backup)}-stage`;
