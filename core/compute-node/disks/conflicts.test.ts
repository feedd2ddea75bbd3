import { expect, test } from 'vitest';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { clusterInventory, withPlacement } from '../../../test/support/fixtures/placement.ts';
import { INSTANCE_LABEL } from '../names.ts';
import type { PlacedVm } from '../observation.ts';
import { findOtherUser, isRootDiskTaken } from './conflicts.ts';
import { indexHolders, type VolumeClaim } from './disk.ts';

const HEIR = withPlacement(computeNode('heir'), { diskId: 'instance-db' });
const podOf = (instanceId: string) => ({
  metadata: { name: 'pod', labels: { [INSTANCE_LABEL]: instanceId } },
  spec: { containers: [] },
});

test.for([
  ['its own', { owner: 'db', pods: [podOf('instance-db')] }, undefined, false],
  ['without a recorded owner', {}, undefined, false],
  ['open in an orphaned pod', { owner: 'db', pods: [podOf('other')] }, 'Pod pod of another VM', true],
  ['held by a VM between two pods', { owner: 'heir', others: [HEIR] }, 'ComputeNode heir', true],
  ['also named by a restored VM', { owner: 'db', others: [HEIR] }, undefined, true],
  ['assigned to a VM of the same name in another namespace', { owner: 'db', namespace: 'other' }, undefined, true],
  [
    'held in another namespace',
    { owner: 'heir', namespace: 'other', others: [{ ...HEIR, metadata: { namespace: 'other', name: 'heir' } }] },
    'a VM of another namespace',
    true,
  ],
  ['retained by a later VM', { owner: 'heir' }, undefined, true],
] as const)('a node-local disk that is %s', ([, state, rival, isTaken]) => {
  const {
    owner,
    namespace = 'default',
    pods = [],
    others = [],
  } = state as { owner?: string; namespace?: string; pods?: []; others?: [] };
  const findLocalDisks = () => [{ node: 'n1', owner: owner ? { namespace, name: owner } : undefined }];
  const storage = { ...clusterInventory('a').storage, findLocalDisks, podsUsing: () => pods };
  const context = { vm: withPlacement(computeNode('db')) as PlacedVm, storage, findHolder: indexHolders(others) };
  expect([findOtherUser(context), isRootDiskTaken(context)]).toEqual([rival, isTaken]);
});

test('of two VMs that hold one claim, the one that it is marked for gets a pod', () => {
  const vms = ['a', 'b'].map((name) => withPlacement(computeNode(name), { claimName: 'shared' }) as PlacedVm);
  const storage = {
    ...clusterInventory('a').storage,
    findVolumeClaim: () => ({ usedBy: 'instance-b' }) as VolumeClaim,
  };
  const rivals = vms.map((vm) =>
    findOtherUser({ vm, storage, findHolder: indexHolders(vms.filter((each) => each !== vm)) }),
  );
  expect(rivals).toEqual(['ComputeNode b', undefined]);
});
