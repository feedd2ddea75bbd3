/** A default StorageClass with a fixed number of local volumes on each real node. A released volume is not reused. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type ApiCall, createIfAbsent } from '../api.ts';
import type { NodeSettings } from './node-config.ts';

const STORAGE_CLASS = 'local';
const VOLUMES_PER_NODE = 16;
export const DEFAULT_CLASS_ANNOTATION = 'storageclass.kubernetes.io/is-default-class';

export interface VolumeSet {
  /** Is created as a default class. */
  storageClass: string;
  namePrefix: string;
  count: number;
  /** Gets a subfolder for each volume. */
  folder: string;
  /** The nodes with this label can mount the volumes. */
  nodeLabel: { key: string; value: string };
}

export const volumesOf = ({ name, dir }: NodeSettings): VolumeSet => ({
  storageClass: STORAGE_CLASS,
  namePrefix: name,
  count: VOLUMES_PER_NODE,
  folder: join(dir, 'volumes'),
  nodeLabel: { key: 'kubernetes.io/hostname', value: name },
});

export async function createVolumes(api: ApiCall, volumes: VolumeSet): Promise<void> {
  const { storageClass, namePrefix, count, folder, nodeLabel } = volumes;
  await createIfAbsent(api, '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: storageClass, annotations: { [DEFAULT_CLASS_ANNOTATION]: 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const matchExpressions = [{ key: nodeLabel.key, operator: 'In', values: [nodeLabel.value] }];
  for (let number = 1; number <= count; number++) {
    const path = join(folder, String(number));
    mkdirSync(path, { recursive: true });
    await createIfAbsent(api, '/api/v1/persistentvolumes', {
      metadata: { name: `${namePrefix}-${number}` },
      spec: {
        storageClassName: storageClass,
        capacity: { storage: '100Gi' },
        accessModes: ['ReadWriteOnce'],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    });
  }
}
