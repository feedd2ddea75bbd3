/** The objects of the one world that the model has. */
import { planWorldLock } from '../../../core/pods/world-lock.ts';
import { REVISION_LABEL } from '../../../core/well-known-keys.ts';
import { API_GROUP, GUARD_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Pod } from '../../../crds/kubernetes.ts';

export const NAMESPACE = 'default';
export const CLAIM = { namespace: NAMESPACE, name: 'data' };
export const REPOSITORY = 'offsite';
export const CREDENTIALS = { RESTIC_PASSWORD: 'eA==', AWS_ACCESS_KEY_ID: 'eA==', AWS_SECRET_ACCESS_KEY: 'eA==' };
export const HOOK_DEADLINE_SECONDS = 30;
export const HOOKS = {
  before: { templateName: 'save-off', activeDeadlineSeconds: HOOK_DEADLINE_SECONDS },
  after: { templateName: 'save-on', activeDeadlineSeconds: HOOK_DEADLINE_SECONDS },
};

/** A game workload with ordinals, and a Deployment with a PlayerGuard. */
export const KINDS = ['GameStatefulSet', 'Deployment'] as const;
export type Kind = (typeof KINDS)[number];

export function serverPod(kind: Kind, revision: string, suffix: number): Pod {
  const isOrdinal = kind === 'GameStatefulSet';
  const owner = isOrdinal
    ? { apiVersion: `${API_GROUP}/v1alpha1`, kind, name: 'world' }
    : { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: revision };
  return {
    metadata: {
      namespace: NAMESPACE,
      name: isOrdinal ? 'world-0' : `${revision}-${suffix}`,
      labels: isOrdinal ? { [REVISION_LABEL]: revision } : {},
      ownerReferences: [{ ...owner, uid: owner.name, controller: true }],
    },
    spec: {
      containers: [{ name: 'game', image: `game:${revision}`, volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: CLAIM.name } }],
    },
  };
}

/** The labels and annotations that Holdfast keeps on a server, apart from those of `backupOnStop`. */
export function serverKeys(kind: Kind, pod: Pod) {
  const { labels, annotations } = planWorldLock(pod, {
    worlds: [{ kind: 'claim', name: CLAIM.name, volume: 'data' }],
    isLeaving: false,
  });
  return { labels: { ...labels, ...(kind === 'Deployment' && { [GUARD_LABEL]: 'world' }) }, annotations };
}

export const claimBackup = (
  name: string,
  spec: Partial<ComputeNodeBackup['spec']>,
  labels?: Record<string, string>,
): ComputeNodeBackup =>
  ({
    metadata: { namespace: NAMESPACE, name, labels },
    spec: { claim: CLAIM.name, repository: REPOSITORY, ...spec },
  }) as ComputeNodeBackup;
