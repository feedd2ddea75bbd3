import { expect, test } from 'vitest';
import type { ComputeNodeStatus } from '../../../crds/compute/compute-node-status.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { repositoryBackup } from '../../../test/support/fixtures/repository-backup.ts';
import { NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { previewVm } from '../../preview/compute-node.ts';
import { findCondition } from '../../util/conditions.ts';
import type { PowerCommand } from '../commands.ts';
import { toDefinition } from '../definition.ts';
import { largerTargetGiB } from '../disks/growth.ts';
import type { KeptDisk } from '../disks/kept-disk.ts';
import { originOf } from '../disks/owner.ts';
import { hashMachines } from '../machine-change.ts';
import { holdsNode } from '../migration/node-disks.ts';
import { DISK_CONTAINER } from '../names.ts';
import type { PlacedVm } from '../observation.ts';
import { planVm } from '../plan.ts';
import { applyCommand } from '../power.ts';
import { IMAGE_TOO_LARGE_EXIT_CODE } from '../protocol.ts';
import { pendingCarry } from '../restore/carry.ts';
import { adviseUndo } from '../restore/earlier-disks.ts';
import { toRestoredStatus, toUndoneStatus } from '../restore/in-place.ts';
import { lineageOf } from '../restore/lineage.ts';
import { deservesWarningEvent } from '../warnings.ts';
import { findKeptDisk, toRebuiltStatus } from './exchange.ts';
import { markReady, recordRoot, settleRoot } from './record.ts';
import { applyAbort, applyRetry, cancelRebuild, followRebuild, rebuildForRequest, undoesRebuild } from './request.ts';
import { builtSpec, describeImage, identifyImage } from './source.ts';
import { isSpent } from './spent.ts';
import { rebuildStateOf } from './state.ts';

const { vm: placedBefore, instance } = scenario({ spec: { image: { containerDisk: 'a' } } });
const REBUILD = { onImageChange: 'Rebuild' } as const;

function update(vm: PlacedVm, change: ComputeNodeStatus | string): PlacedVm {
  if (typeof change === 'string') throw new Error(change);
  const next = { ...vm, status: { ...vm.status, ...change } };
  return { ...next, status: { ...next.status, root: recordRoot(next) } };
}

const edit = (vm: PlacedVm, spec: object): PlacedVm => update({ ...vm, spec: { ...vm.spec, ...spec } }, {});
const withImage = (vm: PlacedVm, containerDisk: string): PlacedVm =>
  edit(vm, { root: REBUILD, image: { containerDisk } });
const FIRST = update(placedBefore, planVm(placedBefore, instance, OPTIONS).status);

function send(vm: PlacedVm, command: Omit<PowerCommand, 'atMs'>): PlacedVm {
  const power = applyCommand(vm, { ...command, atMs: OPTIONS.nowMs + vm.status.power.sequence }, OPTIONS.nowMs);
  if (typeof power === 'string') throw new Error(power);
  return update(update(vm, rebuildForRequest(vm, power, command.untested)), { power });
}

const exchange = (vm: PlacedVm, instanceId: string): PlacedVm =>
  update(vm, toRebuiltStatus(vm, findKeptDisk(vm), { instanceId, placedAt: NOW }));

function boot(before: PlacedVm, isReady = true): PlacedVm {
  const vm = update(before, { bootCount: before.status.bootCount + 1 });
  const recovery = { ...vm.status.recovery!, earlier: undefined, previous: undefined };
  return update(vm, { root: isReady ? markReady(settleRoot(vm)) : settleRoot(vm), recovery });
}

const rebuild = (vm: PlacedVm, image: string, isReady = true): PlacedVm =>
  boot(exchange(send(withImage(vm, image), { name: 'restart' }), `disk-${image}`), isReady);
const abort = (vm: PlacedVm): PlacedVm => update(vm, applyAbort(vm, instance));
const conditionOf = (vm: PlacedVm, type: string) =>
  findCondition(planVm(vm, instance, OPTIONS).status.conditions, type);

const keptDisk = (name: string, owner: object = {}, metadata: object = {}) =>
  ({ disk: { name, owner: { namespace: 'default', name: 'db', ...owner } }, listed: { metadata } }) as KeptDisk;
/** As if the kept disk were gone or out of reach. */
const importAgain = (vm: PlacedVm, instanceId: string): PlacedVm =>
  update(vm, toRebuiltStatus(vm, undefined, { instanceId, placedAt: NOW }));
const WITH_DATA = update(FIRST, { dataDiskFiles: [{ name: 'data', sizeGiB: 1 }] });
const carry = (vm: PlacedVm): PlacedVm =>
  update(vm, {
    recovery: { ...vm.status.recovery!, earlier: { ...vm.status.recovery!.earlier!, filesToCarry: undefined } },
  });
const giveUpAbort = (vm: PlacedVm): PlacedVm =>
  exchange(send(update(vm, applyRetry(vm)), { name: 'restart' }), 'unused');

test('opting in changes no hash, and a rebuild makes the hash of the spec the stable one', () => {
  const { stable } = hashMachines(placedBefore);
  expect(hashMachines(withImage(FIRST, 'a'))).toEqual({ template: stable, stable });
  const pending = hashMachines(withImage(FIRST, 'b'));
  expect(pending.stable).toBe(stable);
  expect(pending.template).not.toBe(stable);
  expect(hashMachines(rebuild(FIRST, 'b'))).toEqual({ template: pending.template, stable: pending.template });
});

test('only the content of the image and the reference to the user data count', () => {
  const image = { url: 'https://a.example/disk', sha256: 'a'.repeat(64) };
  const vm = update(scenario({ spec: { image, root: REBUILD } }).vm, {});
  const mirror = { ...image, url: 'https://user:word@b.example/disk?token=1', proxy: 'http://proxy.example' };
  expect(rebuildStateOf(edit(vm, { image: mirror }))).toBe('none');
  expect(describeImage(edit(vm, { image: mirror }).status.root!.current)).toBe('https://b.example/disk');
  expect(rebuildStateOf(edit(vm, { image: { ...image, sha256: 'b'.repeat(64) } }))).toBe('pending');
  expect(rebuildStateOf(edit(vm, { userDataSecretRef: { name: 'setup', key: 'userdata' } }))).toBe('pending');
});

test('while a rebuild is pending, everything describes the disk that the VM has', () => {
  const vm = withImage(FIRST, 'b');
  const image = { containerDisk: 'a' };
  expect(toDefinition(vm, vm.status.placement, instance)).toMatchObject({ image, requireDisk: true });
  expect([builtSpec(vm).image, originOf(vm).image]).toEqual([image, identifyImage(image)]);
  expect(conditionOf(vm, 'RestartRequired')).toMatchObject({
    reason: 'SpecChanged',
    message: expect.stringContaining('replaces the root disk'),
  });
  expect(previewVm(FIRST, vm, 0).warnings).toEqual([expect.stringContaining('replaces the root disk')]);
});

test('a restart or the start of a stopped VM rebuilds, but not a boot from the CD or a needless start', () => {
  const vm = edit(withImage(FIRST, 'b'), { cdrom: { containerDisk: 'rescue' } });
  const stopped = send(vm, { name: 'stop' });
  const after = [stopped, send(vm, { name: 'start' }), send(vm, { name: 'restart', cd: true })];
  expect(after.map(rebuildStateOf)).toEqual(['pending', 'pending', 'pending']);
  expect([send(vm, { name: 'restart' }), send(stopped, { name: 'start' })].map(rebuildStateOf)).toEqual([
    'rebuilding',
    'rebuilding',
  ]);
});

test('a restart in the spec rebuilds even if the cluster does not respond yet, and is checked before the shutdown', () => {
  const vm = edit(withImage(FIRST, 'b'), { restart: { id: '1', mode: 'Soft', fallback: 'Hard' } });
  const requested = update(vm, planVm(vm, { kind: 'stale' }, OPTIONS).status);
  expect(rebuildStateOf(requested)).toBe('rebuilding');
  expect(planVm(requested, instance, OPTIONS).step).toBe('recoverVm');
});

test('an edit during the shutdown cancels the rebuild, because nobody has requested that image', () => {
  const vm = withImage(send(withImage(FIRST, 'b'), { name: 'restart' }), 'c');
  expect(followRebuild(vm, instance).recovery?.phase).toBe('Cancelled');
});

test('fixing forward keeps the last good disk, until a later one has been ready', () => {
  const fixed = rebuild(rebuild(rebuild(FIRST, 'b', false), 'c', false), 'd');
  expect(fixed.status.root).toMatchObject({ previous: { instanceId: 'i' }, spentDisks: ['disk-c', 'disk-b'] });
  expect(rebuild(fixed, 'e').status.root).toMatchObject({
    previous: { instanceId: 'disk-d' },
    spentDisks: ['i', 'disk-c', 'disk-b'],
  });
});

test('a disk that was ready, but is untested, does not displace the last good one, even after a failed import', () => {
  const leave = (vm: PlacedVm, image: string): PlacedVm =>
    exchange(send(withImage(vm, image), { name: 'restart', untested: true }), `disk-${image}`);
  const importing = leave(rebuild(FIRST, 'b'), 'c');
  const firstImport = exchange(send(withImage(FIRST, 'b'), { name: 'restart' }), 'disk-b');
  for (const vm of [importing, leave(importing, 'd'), leave(firstImport, 'c')])
    expect(exchange(abort(boot(vm)), 'unused').status.placement.instanceId).toBe('i');
});

test('an abort returns, and declines the image until a retry or an edit', () => {
  const rebuilt = rebuild(FIRST, 'b');
  expect([rebuildStateOf(rebuilt), undoesRebuild(rebuilt), rebuildStateOf(abort(rebuilt))]).toEqual([
    'rebuilt',
    true,
    'returning',
  ]);
  const back = boot(exchange(abort(rebuilt), 'unused'));
  expect([rebuildStateOf(back), back.status.placement.instanceId]).toEqual(['aborted', 'i']);
  expect([conditionOf(back, 'RestartRequired'), conditionOf(back, 'RebuildAborted')?.reason]).toEqual([
    undefined,
    'Aborted',
  ]);
  expect(abort(back)).toEqual(back);
  const after = [update(back, applyRetry(back)), withImage(back, 'c'), withImage(back, 'a')];
  expect(after.map(rebuildStateOf)).toEqual(['pending', 'pending', 'none']);
});

test('a revert that has not become ready does not displace the good disk that it has left', () => {
  const reverted = rebuild(rebuild(FIRST, 'b'), 'a', false);
  expect(reverted.status.placement.instanceId).toBe('i');
  expect(rebuild(reverted, 'c').status.root?.previous?.instanceId).toBe('disk-b');
});

test('an abort that leads back to the image of a reverted spec does not decline that image', () => {
  const importing = exchange(send(withImage(FIRST, 'b'), { name: 'restart' }), 'new');
  const back = exchange(abort(withImage(importing, 'a')), 'unused');
  expect([back.status.placement.instanceId, rebuildStateOf(back)]).toEqual(['i', 'none']);
});

test('an abort before the rebuild is only recorded, and one on a cordoned node waits', () => {
  expect(abort(withImage(FIRST, 'b')).status).toMatchObject({ recovery: undefined, power: FIRST.status.power });
  const [rebuilt, cordoned] = [rebuild(FIRST, 'b'), { ...instance, isCordoned: true }];
  const waiting = update(rebuilt, applyAbort(rebuilt, cordoned));
  expect(followRebuild(waiting, cordoned).recovery).toBeUndefined();
  expect(followRebuild(waiting, instance).recovery).toMatchObject({ cause: 'Rebuild', phase: 'Pending' });
});

test('the data disks come back from a new disk once a guest could have booted there, even if none was seen', () => {
  const vm = update(withImage(FIRST, 'b'), { dataDiskFiles: [{ name: 'data', sizeGiB: 1 }] });
  const copying = exchange(send(vm, { name: 'restart' }), 'new');
  expect(exchange(abort(copying), 'unused').status.recovery).toMatchObject({
    earlier: undefined,
    isPreviousUnused: true,
  });
  const { recovery } = copying.status;
  const earlier = { ...recovery!.earlier!, filesToCarry: undefined };
  const back = exchange(
    abort(update(copying, { recovery: { ...recovery!, earlier }, dataDiskFiles: undefined })),
    'unused',
  );
  expect([back.status.placement.instanceId, pendingCarry(back)]).toEqual(['i', ['data']]);
});

test('a restore of an older backup records its image, and what it replaces is never spent', () => {
  const backup = repositoryBackup(1, [], { uuid: 'u', manifest: JSON.stringify({ spec: FIRST.spec }) });
  const rebuilt = rebuild(FIRST, 'b');
  const restored = update(rebuilt, toRestoredStatus(rebuilt, backup, { instanceId: 'restored', placedAt: NOW }));
  expect([rebuildStateOf(restored), undoesRebuild(restored)]).toEqual(['pending', false]);
  expect(settleRoot(restored)?.spentDisks).toBeUndefined();
  expect(rebuildStateOf(update(restored, toUndoneStatus(restored, NOW)))).toBe('rebuilt');
});

test('a disk from a backup counts as one of the first image that is named, and a kept disk as one of its own', () => {
  const restored = update(scenario({ spec: { image: { backup: 'monday' } } }).vm, {});
  expect(rebuildStateOf(withImage(restored, 'b'))).toBe('none');
  expect(rebuildStateOf(withImage(withImage(restored, 'b'), 'c'))).toBe('pending');
  const taken = update(scenario({ spec: { root: REBUILD } }).vm, { diskOrigin: { image: 'other' } });
  expect([rebuildStateOf(taken), originOf(taken).image]).toEqual(['pending', 'other']);
});

test('a spent disk is erased also after a drain has moved it, but not once another VM names it or has used it', () => {
  const vm = rebuild(rebuild(FIRST, 'b'), 'c');
  const check = (name: string, owner: object, ...others: object[]) =>
    isSpent(keptDisk(name, owner), [keptDisk('disk-b')], () => [
      vm,
      ...others.map((root) => computeNode('other', { root })),
    ]);
  expect([check('i', {}), check('moved', { aliases: ['i'] })]).toEqual([true, true]);
  expect([check('disk-b', {}), check('i', { name: 'other' }), check('i', {}, { disk: 'i' })]).toEqual([
    false,
    false,
    false,
  ]);
});

test('a new root disk gets the addresses of the cards, and an abort returns to those of the old disk', () => {
  const { placement } = FIRST.status;
  const extraCards = [{ slot: 1, attachment: 'lan', address: '203.0.113.9/24' }];
  const before = update(FIRST, { placement: { ...placement, machine: { vcpus: 1, memoryMiB: 128, extraCards } } });
  const rebuilt = rebuild(before, 'b');
  const back = exchange(abort(rebuilt), 'unused');
  expect([before, rebuilt, back].map((vm) => originOf(vm).addresses)).toEqual([
    undefined,
    ['lan=203.0.113.9'],
    undefined,
  ]);
});

test('a rebuild keeps the lineage, so the earlier backups expire as usual', () => {
  const once = rebuild(FIRST, 'b');
  expect(lineageOf(once)).toEqual(lineageOf(FIRST));
  const rootCopy = { id: 'copy', backup: 'db-1', at: NOW };
  const copied = update(once, { recovery: { ...once.status.recovery!, rootCopy } });
  expect(lineageOf(rebuild(copied, 'c'))).toEqual(lineageOf(copied));
});

test('an abort that cannot use the kept disk keeps the one that it leaves, and gives up neither', () => {
  const { root } = boot(importAgain(abort(rebuild(FIRST, 'b')), 'again')).status;
  expect([root?.previous?.instanceId, root?.spentDisks]).toEqual(['disk-b', undefined]);
});

test('a spent disk stays while the disk that was kept in its place is gone or being erased', () => {
  const vm = rebuild(rebuild(FIRST, 'b', false), 'c');
  const cases = [[keptDisk('i')], [], [keptDisk('i', {}, { deletionTimestamp: NOW })]];
  expect(cases.map((all) => isSpent(keptDisk('disk-b'), all, () => [vm]))).toEqual([true, false, false]);
});

test('a restored disk has the user data of its backup, so a revert to that spec replaces nothing', () => {
  const backup = repositoryBackup(1, [], { uuid: 'u', manifest: JSON.stringify({ spec: FIRST.spec }) });
  const rebuilt = rebuild(edit(withImage(FIRST, 'a'), { userDataSecretRef: { name: 'new', key: 'userdata' } }), 'b');
  const restored = update(rebuilt, toRestoredStatus(rebuilt, backup, { instanceId: 'restored', placedAt: NOW }));
  expect(rebuildStateOf(edit(withImage(restored, 'a'), { userDataSecretRef: undefined }))).toBe('none');
  expect(restored.status.recovery?.previousSource).toBeDefined();
});

test('an abort that a check has called off says why, and is tried again while the guest runs', () => {
  const { previous } = rebuild(rebuild(FIRST, 'b'), 'c').status.root!;
  const returning = abort(update(withImage(FIRST, 'a'), { root: { ...FIRST.status.root!, previous } }));
  const vm = update(returning, { ...cancelRebuild(returning, 'Node n is short of space'), power: FIRST.status.power });
  const condition = conditionOf(vm, 'RebuildAborted')!;
  expect([condition.message, deservesWarningEvent(condition)]).toEqual([expect.stringContaining('of space'), true]);
  expect(followRebuild(vm, instance).recovery).toBeUndefined();
  expect(planVm(vm, instance, OPTIONS).step).toBe('recoverVm');
});

test('an image that is too large for a guessed claim is imported again, into a larger one', () => {
  const importing = exchange(send(withImage(FIRST, 'b'), { name: 'restart' }), 'new');
  const vm = update(importing, { rootStorage: 'PersistentVolumeClaim' });
  const copy = { name: DISK_CONTAINER, state: { terminated: { exitCode: IMAGE_TOO_LARGE_EXIT_CODE } } };
  const failed = { ...scenario({ podStatus: { initContainerStatuses: [copy] } }).instance, agent: undefined };
  const plan = (each: PlacedVm): PlacedVm => update(each, planVm(each, failed, OPTIONS).status);
  const again = plan(plan(vm));
  expect(again.status).toMatchObject({
    imageSizeGiB: 18,
    recovery: { phase: 'Pending' },
    placement: { state: 'Bound' },
  });
  const next = exchange(again, 'larger');
  expect([largerTargetGiB(next, 10_240), next.status.recovery?.earlier?.placement.instanceId]).toEqual([20, 'i']);
});

test('an import can be aborted on a cordoned node, whose drain waits for the VM even between its pods', () => {
  const importing = exchange(send(withImage(FIRST, 'b'), { name: 'restart' }), 'new');
  const vm = update(importing, applyAbort(importing, { ...instance, isCordoned: true }));
  expect(vm.status.recovery?.phase).toBe('Pending');
  const holds = (each: PlacedVm) => holdsNode(update(each, { rootStorage: 'PersistentVolumeClaim' }), { claims: [] });
  expect([FIRST, vm, exchange(vm, 'unused')].map(holds)).toEqual([false, true, true]);
});

test.for([false, true])("an abort's own import can be given up, with the data disks carried: %s", (isCarried) => {
  const copying = importAgain(abort(rebuild(WITH_DATA, 'b')), 'again');
  const vm = isCarried ? carry(copying) : copying;
  expect(adviseUndo(vm)).toContain('vm retry');
  const { placement, root } = boot(giveUpAbort(vm)).status;
  expect([placement.instanceId, root?.spentDisks]).toEqual(['disk-b', isCarried ? ['again'] : undefined]);
});

test('a return can be given up while it copies the data disks, and the kept disk stays kept', () => {
  const rebuilt = rebuild(WITH_DATA, 'b');
  const reverting = exchange(send(withImage(rebuilt, 'a'), { name: 'restart' }), 'unused');
  for (const { status } of [giveUpAbort(exchange(abort(rebuilt), 'unused')), exchange(abort(reverting), 'unused')])
    expect(status).toMatchObject({
      placement: { instanceId: 'disk-b' },
      root: { previous: { instanceId: 'i' } },
      recovery: { earlier: undefined, isPreviousUnused: undefined },
    });
});
