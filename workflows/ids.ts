/** Workflow ids. Users type them, so they must not change. */
import { shortHash } from '../core/util/hash.ts';
import { objectWorkflowId } from '../core/util/workflow-id.ts';

export interface ObjectKey {
  kind: string;
  namespace: string;
  name: string;
}

/** `gamedeployment/default/lobby` */
export const workloadId = ({ kind, namespace, name }: ObjectKey): string => objectWorkflowId(kind, namespace, name);
/** `gamedeployment/default/lobby/rollout`: one run per rollout. */
export const rolloutId = (key: ObjectKey) => `${workloadId(key)}/rollout`;
/** `gamedeployment/default/lobby/prewarm` or `imageloader/default/season-2/prewarm` */
export const prewarmId = (key: ObjectKey): string => `${workloadId(key)}/prewarm`;
/** `hookrun/default/canary-lobby-6f7-1-drain` */
export const hookRunId = (namespace: string, name: string): string => objectWorkflowId('HookRun', namespace, name);
/** `computenode/default/db-1` */
export const computeNodeId = ({ namespace, name }: { namespace?: string; name: string }): string =>
  `computenode/${namespace}/${name}`;
/** `computedisk/default/vm-db-1` or `persistentvolumeclaim/default/backup-monday-stage`: one run per erasure. */
export const erasureId = ({ kind, namespace, name }: ObjectKey): string => objectWorkflowId(kind, namespace, name);
/** `computenodebackup/default/db-monday` */
export const computeNodeBackupId = ({ namespace, name }: { namespace?: string; name: string }): string =>
  `computenodebackup/${namespace}/${name}`;
/** `computebackuprepository/default/offsite` */
export const computeBackupRepositoryId = ({ namespace, name }: { namespace?: string; name: string }): string =>
  `computebackuprepository/${namespace}/${name}`;
/** `notification/games/ops/5d41402abc4b2a76b9719d911017c592`: one for each message of a Notifier. */
export const notificationId = ({ namespace, name }: { namespace: string; name: string }, id: string): string =>
  `notification/${namespace}/${name}/${id}`;
/** `deployment/default/web` */
export const deploymentId = ({ namespace = '', name }: { namespace?: string; name: string }): string =>
  workloadId({ kind: 'Deployment', namespace, name });
/** `release/games/shards` */
export const releaseId = ({ namespace, name }: { namespace?: string; name: string }): string =>
  `release/${namespace}/${name}`;
/** `computebackupschedule/default/nightly`: the ID of the Temporal Schedule, which adds the time to it for each run. */
export const computeBackupScheduleId = ({ namespace, name }: { namespace?: string; name: string }): string =>
  `computebackupschedule/${namespace}/${name}`;
/** `pod/games/world-0/x7k2p9f`, or below the ID of the workload if the record is about no single server. */
export const auditRecordId = (key: ObjectKey & { pod?: string }, record: string): string =>
  `${workloadId(key.pod === undefined ? key : { ...key, kind: 'Pod', name: key.pod })}/${shortHash(record)}`;
