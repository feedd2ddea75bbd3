/** A default StorageClass with a fixed number of local volumes on each real node. A released volume is not reused. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type ApiCall, createIfAbsent } from '../api.ts';
import type { NodeSettings } from './node-config.ts';

const STORAGE_CLASS = 'local';
const VOLUMES_PER_NODE = 32;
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

export const volumesOf = ({ name, dir }: Pick<NodeSettings, 'name' | 'dir'>): VolumeSet => ({
  storageClass: STORAGE_CLASS,
  namePrefix: name,
  count: VOLUMES_PER_NODE,
  folder: join(dir, 'volumes'),
  nodeLabel: { key: 'kubernetes.io/hostname', value: name },
});

const makeOnHost = (paths: string[]): Promise<unknown> =>
  Promise.all(paths.map((path) => mkdir(path, { recursive: true })));

export async function createVolumes(api: ApiCall, volumes: VolumeSet, makeFolders = makeOnHost): Promise<void> {
  const { storageClass, namePrefix, count, folder, nodeLabel } = volumes;
  await createIfAbsent(api, '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: storageClass, annotations: { [DEFAULT_CLASS_ANNOTATION]: 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const matchExpressions = [{ key: nodeLabel.key, operator: 'In', values: [nodeLabel.value] }];
  const paths = Array.from({ length: count }, (_, index) => join(folder, String(index + 1)));
  await makeFolders(paths);
  for (const [index, path] of paths.entries()) {
    await createIfAbsent(api, '/api/v1/persistentvolumes', {
      metadata: { name: `${namePrefix}-${index + 1}` },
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
