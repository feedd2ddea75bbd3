/** Backups on simulated nodes. */

import { expect, vi } from 'vitest';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import type { BackupStatus } from '../../../crds/compute/compute-node-backup.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { UNTIL_HUNG } from '../../support/hang-limit.ts';
import type { VmCluster } from './fixture.ts';

/** Simulated agents report no size, so a VM needs this in its spec to be backed up. */
export const SIZED = { root: { sizeGiB: 2 } };

/** A volume for one claim of the StorageClass `name`. */
export const createVolume = (cluster: VmCluster, name: string, spec: object = {}) =>
  cluster.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name },
    spec: {
      storageClassName: name,
      capacity: { storage: '3Gi' },
      accessModes: ['ReadWriteOnce'],
      hostPath: { path: '/unused' },
      ...spec,
    },
  });

export const createBackup = (cluster: VmCluster, name: string, computeNode: string, spec: object = {}) =>
  cluster.apply({
    apiVersion: COMPUTE_API_VERSION,
    kind: 'ComputeNodeBackup',
    metadata: { name },
    spec: { computeNode, storageClassName: name, ...spec },
  });

export const whenBackup = ({ client }: VmCluster, name: string, expected: object): Promise<BackupStatus> =>
  vi.waitFor(async () => {
    const { status = {} } = await client.get(computeNodeBackups, { namespace: 'default', name });
    expect(status, `${name}: ${status.reason} ${status.message}`).toMatchObject(expected);
    return status;
  }, UNTIL_HUNG);

export const whenBackupHas = (cluster: VmCluster, name: string, kinds: string[]) =>
  expect
    .poll(async () => (await cluster.get('pods,pvc', `--selector=${BACKUP_LABEL}=${name}`)).items)
    .toMatchObject(kinds.map((kind) => ({ kind })));
