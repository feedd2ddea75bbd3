import { beforeEach, describe, expect, test } from 'vitest';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import {
  listedSnapshot,
  listingOf,
  REPOSITORY_ID,
  snapshotId,
} from '../../../test/support/fixtures/repository-listings.ts';
import { RepositorySimulation, resticNode } from '../../../test/support/fixtures/repository-simulation.ts';
import { FORGET_ANNOTATION, SCHEDULE_LABEL, toCompletedStatus } from '../../restic/listed.ts';
import { TAKE_OVER_ANNOTATION } from '../../restic/owner.ts';
import { type Listing, RESTORES_LABEL } from '../../restic/protocol.ts';
import { findCondition } from '../../util/conditions.ts';
import { listBackupWrites, listNames } from './backup-writes.ts';
import { LOCK_EXPIRY_MS } from './locks.ts';
import { VERIFY_ANNOTATION } from './names.ts';
import { HOUR_MS, MINUTE_MS } from './observation.ts';

let sim: RepositorySimulation;
beforeEach(() => {
  sim = new RepositorySimulation();
});

const UNDER_WAY = { transfer: { id: 'attempt-1' }, clusterUid: 'east' };
const condition = (type: string) => findCondition(sim.status.conditions, type);
const snapshots = () =>
  Object.fromEntries(sim.backups.map(({ metadata, status }) => [metadata.name, status?.snapshot?.id]));
const problems = () =>
  Object.fromEntries(sim.backups.map(({ metadata, status }) => [metadata.name, status?.snapshot?.problem ?? 'none']));
const addVm = (name: string, spec = {}, status = {}) => sim.vms.push({ ...computeNode(name, spec), status });
const addSchedule = (keep?: object) =>
  sim.schedules.push({ metadata: { namespace: 'default', name: 'nightly' }, spec: { keep } } as never);
const addPod = (metadata: object, rest = {}) =>
  sim.pods.push({
    pod: { metadata: { name: 'other', ...metadata }, spec: { containers: [] } },
    clusterUid: 'east',
    ...rest,
  });

function addBackup(name: string, status: object = {}, labels = {}) {
  const metadata = { namespace: 'default', name, labels, creationTimestamp: sim.now };
  sim.backups.push({ metadata, spec: { computeNode: 'db', repository: 'offsite' }, status } as never);
}

function takeNightly(...days: number[]) {
  for (const day of days) {
    sim.bucket.push(listedSnapshot(day, { schedule: 'nightly' }));
    addBackup(
      `db-${day}`,
      { ...toCompletedStatus(listedSnapshot(day)), startedAt: sim.now },
      { [SCHEDULE_LABEL]: 'nightly' },
    );
  }
}

function list(...days: number[]) {
  sim.bucket = days.map((day) => listedSnapshot(day, { schedule: 'nightly' }));
  return sim.run(HOUR_MS).succeed();
}

function askToForget(day: number) {
  sim.backup(`db-${day}`).metadata.annotations = { [FORGET_ANNOTATION]: snapshotId(day) };
  return sim.run();
}

function askToVerify(value: string) {
  sim.repository.metadata.annotations = { [VERIFY_ANNOTATION]: value };
  return sim.run();
}

function changeSpec(spec: object) {
  Object.assign(sim.repository.spec, spec);
  sim.repository.metadata.generation! += 1;
  return sim.run();
}

function findDamage(day: number) {
  sim.backup(`db-${day}`).status!.snapshot!.problem = 'Damaged';
  return sim.run();
}

describe('listing', () => {
  test('tells its pod how to address the bucket', () => {
    expect(changeSpec({ virtualHostedStyle: true }).task).toMatchObject({ virtualHostedStyle: true });
  });

  test('is Ready only after the last page, and then repeats hourly', () => {
    sim.bucket = [listedSnapshot(1), listedSnapshot(2)];
    expect(sim.run().task).toMatchObject({ mayInitialize: true, maintenance: undefined });
    sim.succeed({ added: [listedSnapshot(2)], hasMore: true, unreadable: [snapshotId(9)] });
    expect([sim.status.phase, sim.status.listedAt]).toEqual(['Pending', undefined]);
    expect(sim.task).toMatchObject({
      mayInitialize: false,
      repositoryId: REPOSITORY_ID,
      known: [2, 9].map(snapshotId),
    });
    expect(sim.succeed().status).toMatchObject({ phase: 'Ready', snapshots: 3, unreadable: [snapshotId(9)] });
    expect(sim.run(HOUR_MS - 1).pods).toEqual([]);
    expect(sim.run().succeed({ unreadable: [snapshotId(9)] }).notified).toEqual(['UnreadableSnapshots']);
    expect(condition('SnapshotsReadable')?.status).toBe('False');
  });

  test.each([
    ['is read-only', () => changeSpec({ readOnly: true })],
    ['has backups', () => takeNightly(1)],
  ])('does not initialize a repository that %s', (_, prepare) => {
    prepare();
    expect(sim.run().task?.mayInitialize).toBe(false);
  });

  test('retries within a minute at set-up, at once after a change, and notifies once', () => {
    for (let attempt = 0; attempt < 9; attempt++) sim.run(MINUTE_MS).fail(attempt % 2 ? 'Stalled' : 'WrongPassword');
    expect(sim.run(30_000).task).toBeUndefined();
    expect(condition('Stalled')).toMatchObject({ status: 'True', reason: 'WrongPassword' });
    expect(changeSpec({ secretName: 'other' }).succeed().status.phase).toBe('Ready');
    expect(sim.notified).toEqual(['WrongPassword']);
  });

  test.each([
    [{ hasMore: true }, 'IncompleteResult'],
    [{ repositoryId: snapshotId(7), missing: [snapshotId(1)] }, 'RepositoryChanged'],
  ])('fails on %j', (listing, reason) => {
    expect(list(1).run(HOUR_MS).succeed(listing).status).toMatchObject({ phase: 'Failed', reason, task: undefined });
    expect(problems()).toEqual({ 'db-1': 'none' });
  });

  test.each(['RepositoryNotFound', 'RepositoryChanged'])('%s names the way out', (reason) => {
    expect(list(1).run(HOUR_MS).fail(reason).status.message).toContain('delete this ComputeBackupRepository');
  });

  test('counts a new backup at once, and a removed one only after a listing', () => {
    expect(list().status.snapshots).toBe(0);
    takeNightly(1, 2);
    expect(sim.run().status).toMatchObject({ snapshots: 2, task: undefined });
    sim.backups.pop();
    expect(sim.run().status.snapshots).toBe(2);
    expect(list().status.snapshots).toBe(0);
  });

  test('fails if the objects are refused for a minute', () => {
    sim.run().pod.report = { state: 'succeeded', listing: listingOf(sim.task!, [listedSnapshot(1)]) };
    sim.status.stepError = { step: 'recordSnapshots', reason: 'RequestRejected', message: 'quota', since: sim.now };
    expect(sim.plan()).toBe('recordSnapshots');
    expect(sim.run(MINUTE_MS + 1).status).toMatchObject({ reason: 'RequestRejected', repositoryId: REPOSITORY_ID });
  });

  test('prefers the local cluster, and tolerates only the taints that it must', () => {
    const nodes = [resticNode('a', 'karpenter.sh/disrupted'), resticNode('b', 'vms', 'gpu'), resticNode('c', 'vms')];
    sim.clusters.unshift({ uid: 'west', isLocal: false, nodes });
    expect(sim.run().pod.clusterUid).toBe('east');
    sim.succeed().clusters[1]!.nodes = [];
    const { tolerations, affinity } = sim.run(HOUR_MS).pod.pod.spec;
    expect(tolerations).toEqual([{ key: 'vms', operator: 'Exists' }]);
    expect(JSON.stringify(affinity).match(/\["\w"]/g)).toEqual(['["c"]']);
  });

  test('waits for a node agent before it fails', () => {
    sim.clusters[0]!.nodes = [];
    expect(sim.run().status).toMatchObject({ phase: 'Pending', reason: 'NodeAgentNotReady' });
    expect(sim.run(6 * MINUTE_MS).status).toMatchObject({ phase: 'Failed', reason: 'NodeAgentNotReady' });
  });
});

describe('objects', () => {
  test('a missing snapshot keeps its object, and a deleted object returns', () => {
    list(1, 2);
    list();
    expect(problems()).toEqual({ 'db-1': 'SnapshotMissing', 'db-2': 'SnapshotMissing' });
    list(1);
    expect(problems()).toEqual({ 'db-1': 'none', 'db-2': 'SnapshotMissing' });
    sim.backups = [];
    expect(list(1).backups).toMatchObject([
      { metadata: { labels: { [SCHEDULE_LABEL]: 'nightly' } }, spec: { snapshot: snapshotId(1) } },
    ]);
  });

  test('a backup that ends during the listing gets no second object', () => {
    list().run(HOUR_MS).bucket = [listedSnapshot(1)];
    addBackup('db-1', UNDER_WAY);
    takeNightly(2);
    sim.succeed();
    expect(snapshots()).toStrictEqual({ 'db-1': undefined, 'db-2': snapshotId(2) });
  });

  test.each([
    { isFirst: true, hasVm: true, status: {}, adopts: true },
    { isFirst: true, hasVm: true, bootCount: 1, status: {}, adopts: false },
    { isFirst: false, hasVm: false, status: {}, adopts: true },
    { isFirst: false, hasVm: true, status: {}, adopts: false },
    { isFirst: true, hasVm: false, status: { phase: 'Failed' }, adopts: false },
  ])('an object with a recorded name: %j', ({ isFirst, hasVm, bootCount, status, adopts }) => {
    if (!isFirst) list().run();
    if (hasVm) addVm('db', {}, { bootCount });
    addBackup('monday', status);
    const record = { backup: 'monday' };
    sim.bucket = [
      listedSnapshot(1, record),
      listedSnapshot(2, record),
      listedSnapshot(3, record, { namespace: 'other' }),
    ];
    sim.run(adopts ? 1 : HOUR_MS).succeed();
    expect(snapshots()).toEqual({
      'monday-00000001': snapshotId(1),
      [adopts ? 'monday' : 'monday-00000002']: snapshotId(2),
      'monday-00000003': snapshotId(3),
    });
  });

  test('a long name stays valid with an ID', () => {
    expect(listNames(`${'a'.repeat(53)}.bcdefghij`, snapshotId(1))[1]).toBe(`${'a'.repeat(53)}-00000001`);
  });
});

describe('removal', () => {
  test('a snapshot is forgotten once it is restored, also if the first report is lost', () => {
    addVm('copy', {}, { restore: { snapshot: snapshotId(1) } });
    list(1);
    expect(askToForget(1).task).toBeUndefined();
    sim.vms[0]!.status!.restore!.completedAt = sim.now;
    expect(sim.run().status.task).toMatchObject({ isExclusive: true, removesData: true });
    sim.bucket = [];
    expect(sim.kill().succeed().run(MINUTE_MS).task?.maintenance?.forget).toEqual([snapshotId(1)]);
    expect(sim.succeed({ forgotten: [snapshotId(1)] })).toMatchObject({ backups: [], pods: [] });
    expect(condition('Maintained')?.status).toBe('True');
  });

  test('retention runs once after each new backup of the schedule, and not in a rebuilt cluster', () => {
    addSchedule({ last: 1 });
    expect(list(1).task).toBeUndefined();
    for (const day of [2, 3]) {
      takeNightly(day);
      expect(sim.run().task?.maintenance?.ownRetention?.rules).toEqual([
        { namespace: 'default', schedule: 'nightly', uuids: ['db-uuid'], keep: { last: 1 } },
      ]);
      expect(sim.succeed({ forgotten: [snapshotId(day - 1)] }).task).toBeUndefined();
    }
    expect(snapshots()).toEqual({ 'db-3': snapshotId(3) });
  });

  test.each([undefined, {}])('keep: %j removes nothing', (keep) => {
    addSchedule(keep);
    takeNightly(1, 2);
    expect(sim.run().succeed().task).toBeUndefined();
  });

  test('retention spares the newest good backup, and those that VMs need', () => {
    list();
    addSchedule({ last: 1 });
    takeNightly(1, 2, 3, 4, 5);
    addVm('booted', { image: { backup: 'db-1' } }, { bootCount: 1 });
    addVm('new', { image: { backup: 'db-2' } }, { restore: { snapshot: snapshotId(2), completedAt: sim.now } });
    addVm('recovering', {}, { restore: { snapshot: snapshotId(3) } });
    findDamage(5).succeed({ damaged: [snapshotId(5)] });
    expect(sim.task?.maintenance?.protect.toSorted()).toEqual([2, 3, 4].map(snapshotId));
  });

  test('retention spares the backup that a restored VM would be recovered from', () => {
    list();
    addSchedule({ last: 1 });
    takeNightly(1, 2, 3);
    const restore = { id: 'restore', takenAt: listedSnapshot(1).record.takenAt, completedAt: sim.now };
    addVm('db', {}, { uuid: 'db-uuid', bootCount: 1, restore });
    expect(sim.run().task?.maintenance?.protect.toSorted()).toEqual([1, 3].map(snapshotId));
  });

  const FIXED_UUID = JSON.stringify({ spec: { uuid: 'db-uuid' } });
  const FIRST = { id: 'first' };
  const UNKNOWN = { since: listedSnapshot(2).record.takenAt, until: listedSnapshot(2).record.takenAt };
  const CREATED_AGAIN = [{ id: 'second', since: listedSnapshot(3).record.takenAt }];

  test.each([
    ['was created again with spec.uuid', [FIRST], CREATED_AGAIN, FIXED_UUID, [1, 2, 4]],
    ['was created again after backups without a lineage', undefined, CREATED_AGAIN, FIXED_UUID, [1, 2, 4]],
    ['was restored from a backup without a lineage', undefined, [...CREATED_AGAIN, UNKNOWN], FIXED_UUID, [4]],
    ['was restored', [FIRST], [...CREATED_AGAIN, FIRST], FIXED_UUID, [4]],
    ['left one restore for another', [{ id: 'undone' }, FIRST], [...CREATED_AGAIN, FIRST], FIXED_UUID, [4]],
    ['has a UUID of its own, and was restored from a claim', [FIRST], CREATED_AGAIN, '{}', [4]],
  ])('the backups that retention spares of a VM that %s', (_, earlier, later, manifest, days) => {
    addSchedule({ last: 1 });
    for (const day of [1, 2, 3, 4]) {
      const snapshot = listedSnapshot(day, { schedule: 'nightly' }, { manifest, lineage: day < 3 ? earlier : later });
      sim.bucket.push(snapshot);
      addBackup(`db-${day}`, { ...toCompletedStatus(snapshot), startedAt: sim.now }, { [SCHEDULE_LABEL]: 'nightly' });
    }
    const { protect, ownRetention } = sim.run().succeed().task!.maintenance!;
    expect(protect.toSorted()).toEqual(days.map(snapshotId));
    expect(ownRetention?.ofOtherDisks?.toSorted()).toEqual(days.slice(0, -1).map((day) => snapshotId(day).slice(0, 8)));
  });

  test('retention spares the backup of a recovery that waits for room', () => {
    list();
    addSchedule({ last: 1 });
    takeNightly(1, 2, 3, 4);
    addVm('waiting', {}, { recovery: { phase: 'Pending', backup: 'db-1' } });
    findDamage(4).succeed({ damaged: [snapshotId(4)] });
    expect(sim.task?.maintenance?.protect.toSorted()).toEqual([1, 3].map(snapshotId));
  });

  test.each([
    [[2], { 'db-2': 'none' }],
    [[1], { 'db-1': 'none', 'db-2': 'SnapshotMissing' }],
    [[], { 'db-1': 'SnapshotMissing', 'db-2': 'SnapshotMissing' }],
  ])('after a lost report of retention, a listing of %j leaves %j', (days, want) => {
    addSchedule({ last: 1 });
    takeNightly(1, 2);
    sim.run().succeed().kill().bucket = days.map((day) => listedSnapshot(day));
    sim.succeed();
    expect(problems()).toEqual(want);
  });

  test('retention leaves out the VMs whose backups were only listed or adopted', () => {
    addSchedule({ last: 1 });
    sim.bucket = [1, 2].map((day) => listedSnapshot(day, { schedule: 'nightly' }, { uuid: 'production' }));
    addBackup('db-2', {}, { [SCHEDULE_LABEL]: 'nightly' });
    takeNightly(3);
    expect(sim.run().succeed().task?.maintenance?.ownRetention?.rules).toMatchObject([{ uuids: ['db-uuid'] }]);
  });

  test.each([
    ['a newer one', listedSnapshot(3, { schedule: 'nightly' }), 'delete'],
    ['an older one', listedSnapshot(1, { schedule: 'nightly' }), 'setProblem'],
    ['one of another schedule', listedSnapshot(3, { schedule: 'weekly' }), 'setProblem'],
    ['one of another VM', listedSnapshot(3, { schedule: 'nightly' }, { uuid: 'other' }), 'setProblem'],
  ])('with readOnly, a snapshot is replaced by %s', (_, snapshot, kind) => {
    changeSpec({ readOnly: true }).succeed();
    const task = list(2).run(HOUR_MS).task!;
    const writesFor = (listing: Listing) => listBackupWrites({ ...sim.repository, status: sim.status }, sim, listing);
    expect(writesFor(listingOf(task, [], { hasMore: true }))).toEqual([]);
    expect(writesFor(listingOf(task, [snapshot]))).toMatchObject([{ kind }, { kind: 'create' }]);
  });

  test('with readOnly, an expired backup stays while a VM needs it', () => {
    changeSpec({ readOnly: true }).succeed();
    addVm('copy', { image: { backup: 'db-1' } });
    list(1, 2, 3);
    list(3).vms = [];
    expect(problems()).toEqual({ 'db-1': 'SnapshotMissing', 'db-3': 'none' });
    list(3);
    expect(problems()).toEqual({ 'db-3': 'none' });
  });

  test('readOnly ends maintenance, and starts none', () => {
    list(1);
    askToForget(1);
    expect(changeSpec({ readOnly: true }).task).toMatchObject({ maintenance: undefined });
    expect(askToVerify('now').succeed().pods).toEqual([]);
    expect(condition('Maintained')?.reason).toBe('ReadOnly');
  });
});

describe('a second cluster', () => {
  const ofWest = (day: number) => listedSnapshot(day, { schedule: 'nightly' }, { clusterUid: 'west' });
  beforeEach(() => {
    addSchedule({ last: 1 });
    sim.bucket = [ofWest(1), ofWest(4)];
    takeNightly(2, 3);
    sim.run().succeed();
  });

  test('keeps its backups, which do not stand in for the newest one of this cluster', () => {
    expect(sim.task?.maintenance).toMatchObject({
      ownRetention: { clusterUids: ['east'], foreign: ['00000004', '00000001'] },
      protect: [snapshotId(3)],
    });
    sim.succeed().bucket.push(ofWest(5));
    expect(sim.run(HOUR_MS).succeed().task).toBeUndefined();
  });

  test('is taken over by an annotation that names it', () => {
    sim.succeed().repository.metadata.annotations = { [TAKE_OVER_ANNOTATION]: 'west' };
    expect(sim.run().task?.maintenance?.ownRetention).toMatchObject({ clusterUids: ['east', 'west'], foreign: [] });
  });

  test('expires its own backups, which then do not count as lost', () => {
    sim.succeed().bucket = [ofWest(4), listedSnapshot(3)];
    sim.run(HOUR_MS).succeed();
    expect(problems()).toEqual({ 'db-2': 'SnapshotMissing', 'db-3': 'none', 'db-4': 'none' });
  });
});

describe('verification', () => {
  test('runs weekly and on request, but not first, and lets restores begin', () => {
    expect(askToVerify('from-git').succeed().task).toBeUndefined();
    expect(sim.run(7 * 24 * HOUR_MS).status.task).toMatchObject({
      kind: 'Verify',
      isExclusive: true,
      removesData: false,
    });
    expect(sim.succeed({ damaged: [] }).status).toMatchObject({ verifiedAt: sim.now, task: undefined });
    expect(askToVerify('again').succeed({ damaged: [] }).status).toMatchObject({
      verifyRequest: 'again',
      task: undefined,
    });
  });

  test('does not count without a result, and a new request ends the backoff', () => {
    list();
    expect(askToVerify('1').succeed().succeed().task).toBeUndefined();
    expect([sim.status.verifiedAt, condition('Verified')?.status]).toEqual([undefined, 'False']);
    expect(askToVerify('2').task?.maintenance?.verify).toBe(true);
  });

  test('damage outlives the object, until a verification finds none', () => {
    list(1, 2);
    askToVerify('1').succeed({ damaged: [snapshotId(1)] }).backups = [];
    expect(list(1, 2)).toMatchObject({ pods: [], notified: ['Damaged'] });
    expect(problems()).toEqual({ 'db-1': 'Damaged', 'db-2': 'none' });
    askToVerify('2').succeed({ damaged: [] });
    expect(problems()).toEqual({ 'db-1': 'none', 'db-2': 'none' });
  });

  test('runs once after a backup has met damage, when that backup has ended', () => {
    list(1).nowMs += MINUTE_MS;
    addBackup('last', { ...UNDER_WAY, damageFoundAt: sim.now });
    expect(sim.run().status.task).toMatchObject({ kind: 'Verify', stage: 'Waiting', isExclusive: true });
    Object.assign(sim.backup('last').status!, { phase: 'Failed', transfer: undefined });
    expect(sim.run().succeed({ damaged: [snapshotId(1)] }).status.task).toBeUndefined();
    expect(problems()).toMatchObject({ 'db-1': 'Damaged' });
  });

  test('runs once for each snapshot in which a restore finds damage', () => {
    list(1, 2);
    findDamage(1);
    findDamage(2).succeed({ damaged: [] });
    expect(problems()).toEqual({ 'db-1': 'none', 'db-2': 'Damaged' });
    sim.succeed({ damaged: [] });
    expect(findDamage(1).task).toBeUndefined();
  });
});

describe('turns', () => {
  const WAITING = { stage: 'Waiting', isExclusive: true };
  beforeEach(() => {
    addVm('db');
    addSchedule({ last: 1 });
    list();
    takeNightly(5);
  });

  test('retention waits an hour for a gap, and then holds up new backups', () => {
    addBackup('busy', UNDER_WAY);
    expect(sim.run().status.task).toBeUndefined();
    expect(sim.run(HOUR_MS).status.task).toMatchObject({ kind: 'List', isExclusive: true });
    expect(sim.succeed().status.task).toMatchObject(WAITING);
    expect(sim.status.task?.removesData).toBeUndefined();
    sim.backup('busy').status = {};
    expect(sim.run().task?.maintenance).toMatchObject({ prune: true, endedHostPrefix: 'holdfast-uid-' });
  });

  test('a backup that began at the same time goes first, but one that never ends does not stop the others', () => {
    sim.backup('db-5').metadata.annotations = { [FORGET_ANNOTATION]: snapshotId(5) };
    expect(sim.plan()).toBe('createRepositoryPod');
    addBackup('busy', UNDER_WAY);
    expect(sim.run().status.task).toMatchObject(WAITING);
    expect(
      sim
        .run(6 * HOUR_MS)
        .succeed()
        .run(MINUTE_MS).status.task,
    ).toBeUndefined();
    expect(sim.notified).toEqual(['RepositoryBusy']);
  });

  test('a restore holds up maintenance, and not backups', () => {
    addPod({ labels: { [RESTORES_LABEL]: 'db' } });
    expect(askToForget(5).status.task).toBeUndefined();
    sim.pods[0]!.isNodeDown = true;
    expect(sim.run().task?.maintenance?.prune).toBe(true);
  });

  test('after each killed prune its lock is removed, and waiting backups go first', () => {
    for (let attempt = 0; attempt < 3; attempt++) {
      expect(sim.run().status.task?.kind).toBe('Prune');
      addBackup('waiting');
      expect(sim.kill().status.task).toMatchObject({ kind: 'Unlock', isExclusive: true, removesData: false });
      expect(sim.task?.maintenance).toMatchObject({
        endedHostPrefix: 'holdfast-uid-',
        prune: false,
      });
      expect(sim.task?.maintenance?.ownRetention).toBeUndefined();
      expect(sim.succeed().run(10 * MINUTE_MS).status).toMatchObject({ phase: 'Ready', task: undefined });
      sim.backups.pop();
    }
    expect(sim.notified).toEqual(['PodLost']);
  });

  test('while a cluster is unreachable, only the lock of the failed pod is removed', () => {
    sim.hasUnreachableCluster = true;
    expect(sim.run().task?.maintenance).toMatchObject({ endedHostPrefix: undefined });
    const { hostname } = sim.pod.pod.spec;
    expect(sim.kill().task?.maintenance?.endedHostPrefix).toBe(hostname);
  });

  test.each([true, false])('the lock of a prune on a dead node is removed only if that is fenced: %s', (isFenced) => {
    const { pod } = sim.run();
    pod.isNodeDown = true;
    expect(sim.run().succeed().status.task).toMatchObject({ kind: 'Unlock', ...WAITING });
    pod.isFenced = isFenced;
    const want = isFenced
      ? { prune: false, endedHostPrefix: 'holdfast-uid-' }
      : { prune: true, endedHostPrefix: undefined };
    expect(sim.run(isFenced ? 1 : LOCK_EXPIRY_MS).task?.maintenance).toMatchObject(want);
  });

  test("a backup's pod on a dead node holds up maintenance until its lock has expired", () => {
    addPod({ deletionTimestamp: sim.now }, { isNodeDown: true });
    expect(askToForget(5).status.task).toBeUndefined();
    expect(sim.run(LOCK_EXPIRY_MS).task?.maintenance).toMatchObject({ prune: true, endedHostPrefix: undefined });
  });
});
