/** Restores on simulated nodes. The repository is never listed: the tests add its backups, and write the pods' reports. */

import { randomUUID } from 'node:crypto';
import { copyFileSync } from 'node:fs';
import { expect } from 'vitest';
import { USER_DATA_KEY } from '../../../core/compute-node/names.ts';
import { taskSecretName } from '../../../core/restic/pod.ts';
import {
  RESTIC_REPORT_ANNOTATION,
  RESTORES_LABEL,
  type ResticReport,
  TASK_FILE,
} from '../../../core/restic/protocol.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodeBackups, pods, secrets } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { repositoryBackup } from '../../support/fixtures/repository-backup.ts';
import type { ControlPlane, VmCluster } from './fixture.ts';

export const having = (type: string, text: string) => ({
  conditions: expect.arrayContaining([expect.objectContaining({ type, message: expect.stringMatching(text) })]),
});

/** Returns the flags with which `holdfast` sends commands as a user of the namespace, who cannot read nodes. */
export async function createUser(plane: ControlPlane) {
  const path = `${plane.stack.kubeconfig}.user`;
  await plane.kubectl('create', 'serviceaccount', 'team');
  for (const role of ['holdfast-view', 'holdfast-edit'])
    await plane.kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, '--serviceaccount=default:team');
  copyFileSync(plane.stack.kubeconfig, path);
  const token = (await plane.kubectl('create', 'token', 'team')).trim();
  await plane.kubectl('--kubeconfig', path, 'config', 'set-credentials', 'devstack', `--token=${token}`);
  return [`--kubeconfig=${path}`, '--via=kubernetes'];
}

export async function createRepository(plane: ControlPlane) {
  const metadata = { name: 'offsite' };
  const stringData = { RESTIC_PASSWORD: 'password', AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' };
  await plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData });
  const spec = { url: 's3:https://s3.example.com/vms', secretName: 'offsite', readOnly: true };
  await plane.apply({ apiVersion: COMPUTE_API_VERSION, kind: 'ComputeBackupRepository', metadata, spec });
}

export async function addBackup({ client }: ControlPlane, ...args: Parameters<typeof repositoryBackup>) {
  const { status, ...backup } = repositoryBackup(...args);
  await client.create(computeNodeBackups, backup);
  await client.patch(computeNodeBackups, backup.metadata, mergePatch({}, { status }), { subresource: 'status' });
}

interface VolumeOptions {
  accessModes?: string[];
  node?: string;
  volumeMode?: string;
  annotations?: Record<string, string>;
}

export function createVolume(plane: VmCluster, storageClassName: string, options: VolumeOptions = {}) {
  const { node, volumeMode, accessModes = ['ReadWriteOnce'] } = options;
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  const nodeAffinity = node && { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  const spec = {
    storageClassName,
    volumeMode,
    nodeAffinity,
    capacity: { storage: '2Gi' },
    accessModes,
    ...(node ? { hostPath: { path: '/unused' } } : { nfs: { server: 'unused.invalid', path: '/unused' } }),
  };
  return plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: randomUUID() }, spec });
}

/** With a volume, and a StorageClass of the same name. */
export async function createClaim(plane: ControlPlane, name: string, options: VolumeOptions = {}) {
  const { volumeMode, annotations, accessModes = ['ReadWriteOnce'] } = options;
  await createVolume(plane, name, options);
  const spec = {
    storageClassName: name,
    volumeMode,
    accessModes,
    resources: { requests: { storage: '2Gi' } },
  };
  await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name, annotations }, spec });
  await eventually(`claim ${name} is bound`, async () => (await plane.get('pvc', name)).status.phase === 'Bound');
}

const readSecret = async ({ client }: ControlPlane, name: string, key: string) =>
  atob((await client.get(secrets, { namespace: 'default', name })).data![key]!);

export const readUserData = async (plane: ControlPlane, vm: string) =>
  readSecret(plane, (await plane.whenStatus(vm, {})).podName!, USER_DATA_KEY);

export const listRestorePods = async ({ client }: ControlPlane, vm: string) =>
  (await client.list(pods, { labelSelector: `${RESTORES_LABEL}=${vm}` })).items;

/** Waits until the VM has a restic pod. */
export async function whenTask(plane: ControlPlane, vm: string) {
  const { id } = (await plane.whenStatus(vm, { restore: { task: { id: expect.any(String) } } })).restore!.task!;
  const pod = (await listRestorePods(plane, vm))[0]!;
  const whenEnded = () => expect.poll(async () => (await plane.findVm(vm))?.status?.restore?.task?.id).not.toBe(id);
  return {
    pod,
    whenEnded,
    task: JSON.parse(await readSecret(plane, taskSecretName(id), TASK_FILE)),
    async report(report: ResticReport) {
      const annotations = { [RESTIC_REPORT_ANNOTATION]: JSON.stringify(report) };
      await plane.client.patch(pods, pod.metadata, mergePatch({}, { metadata: { annotations } }));
      if (report.state !== 'running') await whenEnded();
    },
  };
}
