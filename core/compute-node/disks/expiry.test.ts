import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { keepsDisk } from '../migration/advance.ts';
import { renderErasePod, renderRetainPod } from '../pod/cleanup-pod.ts';
import { describeDisks } from './compute-disks.ts';
import { type ExpiryInput, GRACE_PERIOD_MS, getsGracePeriod, indexReplaced, indexUses, planExpiry } from './expiry.ts';
import { dateLosses, findNodeEvent, LIST_LOST_MS } from './node-loss.ts';

const NOW = '2026-01-02T00:00:00Z';
const IMAGE = { vmImage: 'vm', imagePullSecrets: [] };
const DISK = { diskId: '00000000-0000-4000-8000-000000000001', node: 'n1', expiresAt: NOW };
const KEEPS = { keepsDeletedDisks: true };

const plan = (input: Partial<ExpiryInput>) =>
  planExpiry({
    disks: [DISK],
    pods: [],
    findUse: () => 'Unused',
    isMounted: () => false,
    isReplaced: () => false,
    describeNode: () => ({ node: 'Ready' }),
    nowMs: Date.parse(NOW),
    ...input,
  }).map(({ verb }) => verb);

const ended = (pod: Pod, phase: 'Failed' | 'Succeeded', creationTimestamp = NOW): Pod => ({
  metadata: { ...pod.metadata, creationTimestamp },
  spec: { ...pod.spec, schedulingGates: undefined },
  status: { phase },
});
const [ERASE, RETAIN] = [renderErasePod(DISK, IMAGE), renderRetainPod(DISK, IMAGE)];
const EARLIER = '2026-01-01T00:00:00Z';

test.each<[string, Partial<ExpiryInput>, string[]]>([
  ['it has expired', {}, ['erase']],
  ['it has time left', { nowMs: Date.parse(NOW) - 1 }, []],
  ['a pod mounts it', { isMounted: () => true }, []],
  ['its VM is still being deleted', { findUse: () => 'Releasing' }, []],
  ['its node is down', { describeNode: () => ({ node: 'NotReady' }) }, []],
  ['an earlier leader left a gated pod', { pods: [ERASE] }, ['erase']],
  ['a VM has taken it since', { pods: [ERASE], findUse: () => 'Taken' }, ['retain', 'deletePod']],
  ['the erase pod has just failed', { pods: [ended(ERASE, 'Failed')] }, []],
  ['the erase pod failed earlier', { pods: [ended(ERASE, 'Failed', EARLIER)] }, ['deletePod']],
  ['the report is older than the retain pod', { pods: [ended(RETAIN, 'Succeeded')] }, []],
  ['the retain pod failed earlier', { pods: [ended(RETAIN, 'Failed', EARLIER)] }, ['recreatePod']],
])('the tasks for a disk if %s', (_, input, expected) => {
  expect(plan(input)).toEqual(expected);
});

test('only the deletion of a VM that has booted starts a grace period, also during a migration', () => {
  const { vm } = scenario({});
  vm.status.bootCount = 1;
  const use = () =>
    indexUses([vm], vm.status.placement.clusterUid)({ ...DISK, diskId: vm.status.placement.instanceId });
  expect([getsGracePeriod(vm, KEEPS), use()]).toEqual([false, 'Taken']);
  vm.metadata.deletionTimestamp = NOW;
  expect([getsGracePeriod(vm, KEEPS), use()]).toEqual([true, 'Releasing']);
  expect([keepsDisk(vm, KEEPS), keepsDisk(vm, {})]).toEqual([true, false]);
  vm.status.bootCount = 0;
  expect(getsGracePeriod(vm, KEEPS)).toBe(false);
});

test.each([
  [undefined, LIST_LOST_MS, 'Warning'],
  [NOW, GRACE_PERIOD_MS, 'Normal'],
])('a lost disk with the expiry %s is listed for %d ms, with a %s event', (expiresAt, listMs, type) => {
  const disk = { ...DISK, name: DISK.diskId, expiresAt };
  const lost = describeDisks([{ disk, cluster: 'east', nodeState: 'Deleted' }], () => true);
  const listAfter = (ms: number) => dateLosses(lost, () => NOW, Date.parse(NOW) + ms);
  expect(listAfter(listMs - 1)).toMatchObject([{ spec: { state: 'Lost', lostAt: NOW } }]);
  expect(listAfter(listMs)).toEqual([]);
  expect(findNodeEvent(undefined, lost[0]!)).toMatchObject({ type, reason: 'DiskLost' });
  expect(findNodeEvent(lost[0], lost[0]!)).toBeUndefined();
});

test('a disk that is taken back on a cordoned node gets the Warning that its expiry had held back', () => {
  const describe = (expiresAt?: string) =>
    describeDisks(
      [{ disk: { ...DISK, name: DISK.diskId, expiresAt }, cluster: 'east', nodeState: 'Cordoned' }],
      () => true,
    )[0]!;
  expect(findNodeEvent(undefined, describe(NOW))).toBeUndefined();
  expect(findNodeEvent(describe(NOW), describe())).toMatchObject({ type: 'Warning', reason: 'DiskAtRisk' });
  expect(findNodeEvent(describe(), describe())).toBeUndefined();
});

test('a disk that a restore has replaced stays for its whole day, and is reported when its node is cordoned', () => {
  const { vm } = scenario({});
  const recovery = { sequence: 1, cause: 'Restore', node: 'n1', phase: 'Placed', lastCommandAt: NOW } as const;
  const owner = { namespace: 'default', name: 'db' };
  const isReplaced = indexReplaced([{ ...vm, status: { ...vm.status, recovery } }]);
  const short = { disks: [{ ...DISK, owner }], describeNode: () => ({ node: 'Ready', isShortOfSpace: true }) as const };
  expect(plan({ ...short, isReplaced, nowMs: Date.parse(EARLIER) })).toEqual([]);
  expect(plan({ ...short, isReplaced })).toEqual(['erase']);
  expect(plan({ ...short, isReplaced: indexReplaced([vm]), nowMs: Date.parse(EARLIER) })).toEqual(['erase']);
  const disk = { ...DISK, name: DISK.diskId, owner };
  const [listed] = describeDisks([{ disk, cluster: 'local', nodeState: 'Cordoned' }], () => true);
  expect([false, true].map((each) => findNodeEvent(undefined, listed!, each)?.reason)).toEqual([
    undefined,
    'DiskAtRisk',
  ]);
});
