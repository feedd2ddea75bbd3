import { expect, test } from 'vitest';
import {
  INSTANCE_LABEL,
  RECLAIM_POLICY_ANNOTATION,
  VOLUME_RECORD_ANNOTATION,
} from '../../../core/compute-node/names.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import type { CachedPod } from '../clusters/cached-pod.ts';
import { StorageCache } from '../clusters/storage.ts';
import { watchDeletedClaims } from './retained-volumes.ts';

const CLAIM = { namespace: 'ci', name: 'vm-db-1', uid: 'claim' };
const RETAINED = {
  [VOLUME_RECORD_ANNOTATION]: JSON.stringify({
    claimName: CLAIM.name,
    instanceId: '1',
    owner: { namespace: 'ci', name: 'db' },
  }),
  [RECLAIM_POLICY_ANNOTATION]: 'Retain',
};

/** A root disk's claim has just been deleted. */
function deleteClaim() {
  const pods = new ObjectStore<CachedPod>();
  const storage = new StorageCache(pods, () => true);
  const reasons: string[] = [];
  let version = 0;
  const setVolume = (annotations: Record<string, string>, claimRef: object = CLAIM) => {
    const resourceVersion = String(++version);
    const metadata = { name: 'volume', uid: 'volume', resourceVersion, annotations };
    storage.volumes.replace(
      [{ metadata, spec: { claimRef, persistentVolumeReclaimPolicy: 'Retain' } }],
      resourceVersion,
    );
  };
  const ports = { log: { info() {} }, recorder: { record: ({ reason }: { reason: string }) => reasons.push(reason) } };
  watchDeletedClaims(ports as never, { name: 'local', cache: { pods, storage } as never });
  setVolume(RETAINED);
  const metadata = { ...CLAIM, resourceVersion: '1', labels: { [INSTANCE_LABEL]: '1' } };
  storage.claims.replace([{ metadata, spec: { volumeName: 'volume' } }], '1');
  storage.claims.replace([], '2');
  return { reasons, setVolume };
}

test('nobody is told to erase a volume that gets a new claim', () => {
  const { reasons, setVolume } = deleteClaim();
  setVolume(RETAINED);
  setVolume(RETAINED, { namespace: 'holdfast-vm-system', name: CLAIM.name });
  expect(reasons).toEqual([]);
});

test('a volume that Holdfast gives up with its data is reported once', () => {
  const { reasons, setVolume } = deleteClaim();
  setVolume(RETAINED);
  setVolume({});
  setVolume({});
  expect(reasons).toEqual(['VolumeNotErased']);
});
