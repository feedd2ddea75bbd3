/** A default StorageClass with a fixed number of local volumes on each real node. A released volume is not reused. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type ApiCall, createIfAbsent } from '../api.ts';
import type { NodeSettings } from './node-config.ts';

const STORAGE_CLASS = 'local';
const VOLUMES_PER_NODE = 16;

export async function createVolumes(api: ApiCall, node: NodeSettings): Promise<void> {
  await createIfAbsent(api, '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: STORAGE_CLASS, annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node.name] }];
  for (let number = 1; number <= VOLUMES_PER_NODE; number++) {
    const path = join(node.dir, 'volumes', String(number));
    mkdirSync(path, { recursive: true });
    await createIfAbsent(api, '/api/v1/persistentvolumes', {
      metadata: { name: `${node.name}-${number}` },
      spec: {
        storageClassName: STORAGE_CLASS,
        capacity: { storage: '100Gi' },
        accessModes: ['ReadWriteOnce'],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    });
  }
}
