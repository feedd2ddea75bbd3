/** Claims that grow with their template. The API server's admission is real, and the test plays the storage driver. */
import { expect } from 'vitest';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { GameFixture, WorkloadScenarios } from '../game-deployment/fixture.ts';
import { conditionOf, type GameNamespace } from '../game-deployment/game-namespace.ts';
import { gameStatefulSet, persistentVolumes, withDataVolume } from './manifests.ts';

const CONDITION = 'VolumeSizeMismatch';

async function createWorld(fixture: GameFixture, name: string, allowVolumeExpansion: boolean) {
  const ns = await fixture.namespace(name);
  const sets = ns.statefulSets;
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: ns.name },
    provisioner: 'kubernetes.io/no-provisioner',
    allowVolumeExpansion,
  };
  await ns.apply(
    storageClass,
    ...persistentVolumes(ns, 1),
    gameStatefulSet('world', { replicas: 1, ...withDataVolume(ns) }),
  );
  await sets.untilReady('world');
  const resize = (size: string) =>
    sets.patch('world', { spec: { volumeClaimTemplates: withDataVolume(ns, size).volumeClaimTemplates } });
  return { sets, resize };
}

type Sets = GameNamespace<GameStatefulSet>;

const setClaimStatus = (sets: Sets, status: object) =>
  sets.kubectl('patch', 'pvc/data-world-0', '--subresource=status', '--type=merge', '-p', JSON.stringify({ status }));
const readRequest = (sets: Sets) =>
  sets.kubectl('get', 'pvc/data-world-0', '-o=jsonpath={.spec.resources.requests.storage}');
const untilCleared = (sets: Sets) =>
  sets.until('the sizes match', 'world', (set) => conditionOf(set, CONDITION) === undefined);

export const volumeGrowth: WorkloadScenarios = {
  'grows a claim once its class allows that, and rolls out meanwhile': async (fixture) => {
    const { sets, resize } = await createWorld(fixture, 'volume-class', false);
    await resize('5Gi');
    expect(await sets.untilReason('world', CONDITION, 'VolumeResizeRefused')).toContain('must support resize');
    expect(await sets.untilEvent('VolumeResizeRefused')).toMatchObject({
      type: 'Warning',
      regarding: 'GameStatefulSet/world',
    });
    await sets.setImage('world', 'game:2');
    await sets.untilPods({ 'game:2': 1 });
    const rolled = await sets.untilReady('world');
    expect([conditionOf(rolled, CONDITION)?.reason, conditionOf(rolled, 'NeedsAttention')]).toEqual([
      'VolumeResizeRefused',
      undefined,
    ]);

    await sets.kubectl('patch', 'storageclass', sets.name, '-p', '{"allowVolumeExpansion":true}');
    await sets.untilReason('world', CONDITION, 'VolumeResizing');
    expect(await readRequest(sets)).toBe('5Gi');
    await setClaimStatus(sets, { capacity: { storage: '5Gi' } });
    await untilCleared(sets);
  },

  'reports a quota, a resize that fails or waits, and a smaller size': async (fixture) => {
    const { sets, resize } = await createWorld(fixture, 'volume-quota', true);
    await sets.kubectl('create', 'quota', 'disks', '--hard=requests.storage=3Gi');
    const dryRun = [
      'patch',
      'pvc/data-world-0',
      '--dry-run=server',
      '-p',
      '{"spec":{"resources":{"requests":{"storage":"5Gi"}}}}',
    ];
    await expect.poll(() => sets.kubectl(...dryRun).catch(String)).toContain('exceeded quota');
    await resize('5Gi');
    expect(await sets.untilReason('world', CONDITION, 'VolumeResizeRefused')).toContain('exceeded quota: disks');

    await resize('2Gi');
    await sets.untilReason('world', CONDITION, 'VolumeResizing');
    await setClaimStatus(sets, {
      conditions: [{ type: 'ControllerResizeError', status: 'True', message: 'pool is full' }],
    });
    expect(await sets.untilReason('world', CONDITION, 'VolumeResizeFailed')).toContain('pool is full');
    await setClaimStatus(sets, { conditions: [{ type: 'FileSystemResizePending', status: 'True' }] });
    await sets.untilReason('world', CONDITION, 'FileSystemResizePending');
    await setClaimStatus(sets, { conditions: null, capacity: { storage: '2Gi' } });
    await untilCleared(sets);

    await resize('1Gi');
    await sets.untilReason('world', CONDITION, 'VolumeCannotShrink');
    await sets.untilReady('world');
    expect(await readRequest(sets)).toBe('2Gi');
  },
};
