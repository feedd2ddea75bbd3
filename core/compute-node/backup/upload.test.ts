import { describe, expect, test } from 'vitest';
import type { BackupStatus, BackupTransfer } from '../../../crds/compute/compute-node-backup.ts';
import { backupObjects, backupWith, transferAt } from '../../../test/support/fixtures/backups.ts';
import {
  type Changes,
  LONG_AGO,
  NOW,
  OUTDATED_NODE,
  OUTDATED_VM_AGENT,
  scenario,
} from '../../../test/support/fixtures/vm-scenario.ts';
import type { Backup } from '../../restic/backup.ts';
import { toCompletedStatus } from '../../restic/listed.ts';
import type { ListedSnapshot, ResticReport } from '../../restic/protocol.ts';
import type { ObservedRepository } from '../../restic/queue.ts';
import { isQueued } from '../../restic/queue.ts';
import { listBackupEvents } from './events.ts';
import type { BackupObjects, BackupObservation } from './observation.ts';
import { planBackup } from './plan.ts';
import { hashDisks, toRecordedVolumeClaim } from './upload-task.ts';

const ACTIVE = { activeCopy: { id: 't', backup: 'monday', role: 'Source' } };
const IN_CLUSTER = { cluster: 'local', clusterUid: 'c' };
const NO_POD: BackupObjects = { kind: 'objects', clusterUid: 'c', claims: [], markedClaims: [] };
const UNREACHABLE = { kind: 'unreachable', reason: 'ClusterUnreachable', message: 'down' } as const;

function source(status: object = {}, changes: Changes = {}) {
  const { vm, instance } = scenario({
    podStatus: { podIP: '192.0.2.1' },
    instance: { claims: [] },
    ...changes,
  });
  Object.assign(vm.status, { rootSizeGiB: 10 }, status);
  return { vms: [{ vm, instance }] };
}

const exporting = (fields: object = {}, status: object = {}) =>
  source({ ...ACTIVE, ...status }, { agent: { snapshot: { id: 't', state: 'exported', details: 'd', ...fields } } });

function repository(status: object = {}, fields: object = {}, spec: object = {}) {
  const object = { spec, status: { phase: 'Ready', listedAt: LONG_AGO, ...status } };
  return { repository: { object, isKnown: true, running: [], queued: [], ...fields } as unknown as ObservedRepository };
}
const NO_REPOSITORY = repository({}, { object: undefined });
const LOCKED = repository({ task: { isExclusive: true } });

function reporting(report?: ResticReport, creationTimestamp = NOW) {
  const pod = backupObjects().pod!;
  pod.metadata.creationTimestamp = creationTimestamp;
  return { cluster: { ...NO_POD, pod, report } };
}
const WAITING = reporting({ state: 'waiting', readerKey: 'key' });

const upload = (status: BackupStatus = {}, metadata: object = {}, spec: object = {}): Backup => ({
  ...backupWith(status, { creationTimestamp: NOW, ...metadata }),
  spec: { computeNode: 'db', repository: 'offsite', ...spec },
});
const at = (stage: BackupTransfer['stage'], fields: object = {}) =>
  upload({ ...IN_CLUSTER, transfer: transferAt(stage, { disksHash: hashDisks(source().vms[0]!), ...fields }) });
const others = (count: number, creationTimestamp = LONG_AGO) =>
  Array.from({ length: count }, (_, index) => upload({}, { name: `other-${index}`, creationTimestamp }));

function plan(backup: Backup, ...parts: Partial<BackupObservation>[]) {
  const observation = Object.assign({ cluster: { kind: 'none' }, ...source(), ...repository() }, ...parts);
  const { status, step } = planBackup(backup, observation, {
    nowMs: Date.parse(NOW),
    timeoutMs: 300_000,
    newId: 'new',
  });
  return { ...status, status, step, events: listBackupEvents(backup, status) };
}

const snapshotOf = (files: string[], attempt = 't') =>
  ({
    id: 's',
    record: {
      attempt,
      takenAt: LONG_AGO,
      vm: { uuid: 'u', mac: 'm', claims: [{ dataDisk: 'logs' }] },
      files: files.map((name) => ({ name, virtualBytes: 2 ** 30 })),
    },
  }) as ListedSnapshot;
const ALL_FILES = ['root.qcow2', 'data-logs.qcow2'];

describe('a new backup', () => {
  test.each([
    ['a failed listing', repository({ phase: 'Failed' })],
    ['three backups ahead of it', repository({}, { running: others(2), queued: others(1) })],
    ['younger backups', repository({}, { queued: others(9, '2027-01-01T00:00:00Z') })],
  ])('begins despite %s, and stores that before it creates a pod', (_, observed) => {
    expect(plan(upload(), observed)).toMatchObject({ ...IN_CLUSTER, transfer: { id: 'new' }, step: undefined });
  });

  test.each([
    ['RepositoryNotFound', 'Failed', NO_REPOSITORY],
    ['RepositoryReadOnly', 'Failed', repository({}, {}, { readOnly: true })],
    ['RepositoryNotListed', 'Failed', repository({ listedAt: undefined })],
    ['AgentOutdated', 'Failed', source({}, OUTDATED_VM_AGENT)],
    ['AgentOutdated', 'Failed', { ...source({}, OUTDATED_NODE), ...LOCKED }],
    ['ComputeNodeNotReady', 'Failed', source({ restore: { id: 'r' } })],
    ['ClusterUnreachable', 'Failed', { cluster: UNREACHABLE }],
    ['ComputeNodeNotFound', 'Pending', { vms: [], ...NO_REPOSITORY }],
    ['WaitingForCopy', 'Pending', source(ACTIVE)],
    ['WaitingForMaintenance', 'Pending', LOCKED],
    ['WaitingForTurn', 'Pending', repository({}, { running: others(2), queued: others(2) })],
  ])('waits with the reason %s, and is %s an hour later', (reason, phase, observed) => {
    const { blockedSince, ...first } = plan(upload(), observed);
    expect(first).toMatchObject({ phase: 'Pending', reason, transfer: undefined });
    expect(plan(upload({ blockedSince: blockedSince && LONG_AGO }), observed)).toMatchObject({ phase, reason });
  });

  test('keeps its place in line only while its VM is not the obstacle', () => {
    expect([LOCKED, { vms: [] }].map((each) => isQueued(upload(plan(upload(), each).status)))).toEqual([true, false]);
  });

  test('does not hold the deletion of its VM for a repository that is missing', () => {
    const deleted = source({}, { metadata: { deletionTimestamp: LONG_AGO } });
    const backup = upload({}, { creationTimestamp: LONG_AGO });
    expect(plan(backup, deleted, LOCKED).phase).toBe('Pending');
    expect(plan(backup, deleted, NO_REPOSITORY)).toMatchObject({ phase: 'Failed', reason: 'ComputeNodeDeleted' });
  });

  test('with spec.snapshot only waits for the listing', () => {
    const listed = upload({}, { finalizers: [] }, { snapshot: 's' });
    expect(plan(listed)).toMatchObject({
      reason: 'WaitingForListing',
      transfer: undefined,
      step: undefined,
      events: [],
    });
  });
});

describe('an attempt', () => {
  test('repeats a creation that may have ended between the pod and its Secret', () => {
    expect(plan(at('Creating'), reporting()).step).toBe('createBackupPod');
  });

  test('relays the key and the export', () => {
    expect(plan(at('Starting'), WAITING).transfer).toMatchObject({ stage: 'Offered', readerKey: 'key' });
    expect(plan(at('Offered'), WAITING, source(ACTIVE))).toMatchObject({
      transfer: { stage: 'Admitted' },
      step: undefined,
    });
    expect(plan(at('Admitted'), WAITING, exporting({ pauseMs: 12 }))).toMatchObject({
      phase: 'Copying',
      pauseMs: 12,
      step: 'updateBackupPod',
    });
  });

  test.each([
    ['WaitingForMaintenance', LOCKED],
    ['WaitingForTurn', repository({}, { running: others(4) })],
  ])('gives way with the reason %s until it has a pod', (reason, observed) => {
    expect(plan(at('Creating'), { cluster: NO_POD }, observed)).toMatchObject({
      reason,
      transfer: undefined,
      step: undefined,
    });
    expect(plan(at('Starting'), WAITING, observed).transfer?.stage).toBe('Offered');
  });

  test.each([
    ['has another pod', source({}, { podMetadata: { uid: 'another' } })],
    ['has exported a disk that grew', exporting({}, { rootSizeGiB: 20 })],
    ['has other data disks', source({}, { placement: { machine: { dataDisks: [{ name: 'new' }] } } })],
    ['admits another backup', source({ activeCopy: { id: 'other' } })],
  ])('begins again if the VM %s', (_, observed) => {
    const withdrawn = plan(at('Offered'), WAITING, observed);
    expect(withdrawn).toMatchObject({ phase: 'Pending', transfer: undefined, step: 'deleteBackupPod' });
    const { status } = plan(upload(withdrawn.status), { cluster: NO_POD });
    expect(plan(upload(status)).transfer?.id).toBe('new');
  });

  test.each([
    ['ClaimNotBound', at('Starting'), reporting(undefined, LONG_AGO)],
    ['WaitingForSnapshot', at('Admitted', { since: LONG_AGO }), WAITING],
    ['Connecting', at('Copying', { since: LONG_AGO }), WAITING],
    ['ComputeNodeDeleted', at('Copying'), { ...WAITING, vms: [] }],
    ['Stalled', at('Sent'), reporting({ state: 'failed', reason: 'Stalled' })],
    ['SnapshotIncomplete', at('Sent'), reporting({ state: 'succeeded' })],
    ['SnapshotIncomplete', at('Sent'), reporting({ state: 'succeeded', snapshot: snapshotOf(['root.qcow2']) })],
    ['SnapshotIncomplete', at('Sent'), reporting({ state: 'succeeded', snapshot: snapshotOf(ALL_FILES, 'earlier') })],
    [
      'SnapshotIncomplete',
      upload({ ...at('Sent').status, firmware: 'UEFI' }),
      reporting({ state: 'succeeded', snapshot: snapshotOf(ALL_FILES) }),
    ],
  ])('fails with the reason %s', (reason, backup, observed) => {
    expect(plan(backup, source(ACTIVE), observed)).toMatchObject({
      phase: 'Failed',
      reason,
      transfer: undefined,
      events: [{ type: 'Warning', action: 'Fail' }],
    });
  });

  test.each<[string, ResticReport]>([
    ['Copying', { state: 'running' }],
    ['Failed', { state: 'failed', reason: 'RepositoryDamaged' }],
    ['Completed', { state: 'succeeded', snapshot: snapshotOf(ALL_FILES) }],
  ])('records damage that its pod has met, and is %s', (phase, report) => {
    expect(plan(at('Sent'), reporting(report)).damageFoundAt).toBeUndefined();
    const damaged = reporting({ ...report, hasMetDamage: true });
    expect(plan(at('Sent'), damaged)).toMatchObject({ phase, damageFoundAt: new Date(NOW).toISOString() });
    expect(plan(upload({ ...at('Sent').status, damageFoundAt: LONG_AGO }), damaged).damageFoundAt).toBe(LONG_AGO);
  });

  test("gives the VM's agent a moment to say why the export broke", () => {
    const broken = reporting({ state: 'failed', reason: 'SnapshotBroken' });
    const { status } = plan(at('Copying', { since: LONG_AGO }), broken, exporting());
    expect(plan(upload(status), broken, exporting({ state: 'failed', reason: 'ScratchFull' })).reason).toBe(
      'ScratchFull',
    );
    const late = at('Copying', { ...status.transfer, since: LONG_AGO });
    expect(plan(late, broken, exporting())).toMatchObject({ phase: 'Failed', reason: 'SnapshotBroken' });
  });

  test.each([
    ['SnapshotBroken', 'Copying'],
    ['SourceUnreachable', 'Copying'],
    ['StageFull', 'Failed'],
  ])('is, 55 s after %s, %s, because a lost connection can mean a dead node', (reason, phase) => {
    const since = new Date(Date.parse(NOW) - 55_000).toISOString();
    const failure = reporting({ state: 'failed', reason });
    expect(plan(at('Copying', { reason, since }), failure, exporting())).toMatchObject({ phase, reason });
  });

  test("names the VM's dead node, even if the VM's pod is gone by then", () => {
    const lost = source({}, { instance: { claims: [], node: 'NotReady', pod: undefined } });
    expect(plan(at('Copying', { podUid: 'pod' }), reporting({ state: 'staging' }), lost).restarts).toMatchObject({
      reason: 'NodeUnreachable',
      message: expect.stringMatching(/runs ComputeNode db, is not ready$/),
    });
  });

  test.each<[ResticReport, string?]>([[{ state: 'running' }, NOW], [{ state: 'failed', reason: 'Interrupted' }]])(
    "starts again if its pod's node dies after %o",
    (report, deletionTimestamp) => {
      const { cluster } = reporting(report);
      Object.assign(cluster.pod.metadata, { deletionTimestamp });
      expect(plan(at('Sent'), { cluster: { ...cluster, isNodeDown: true } }).restarts?.reason).toBe('NodeUnreachable');
    },
  );

  test('tells the Notifiers that it completed without its freeze', () => {
    const snapshot = snapshotOf(ALL_FILES);
    Object.assign(snapshot.record, {
      capture: { consistency: 'Crash', freezeReason: 'Unanswered', freezeError: 'No answer' },
    });
    const { events } = plan(at('Sent'), reporting({ state: 'succeeded', snapshot }));
    expect(events[0]).toMatchObject({ action: 'Complete', message: 'The backup is crash-consistent. No answer' });
  });

  test('needs no VM once the pod uploads, and neither a cluster nor a finalizer once that is gone', () => {
    const sent = plan(at('Copying'), reporting({ state: 'running' }), { vms: [] });
    expect(sent).toMatchObject({ reason: 'Uploading', transfer: { stage: 'Sent' } });
    const done = plan(upload(sent.status), reporting({ state: 'succeeded', snapshot: snapshotOf(ALL_FILES) }), {
      vms: [],
    });
    expect(done).toMatchObject({
      phase: 'Completed',
      reason: undefined,
      step: 'deleteBackupPod',
      events: [{ action: 'Complete' }],
    });
    expect(plan(upload(done.status), { cluster: UNREACHABLE })).toMatchObject({ phase: 'Completed', step: undefined });
    expect(plan(upload(done.status), { cluster: NO_POD })).toMatchObject({
      clusterUid: undefined,
      step: 'removeBackupFinalizer',
      events: [],
    });
  });
});

describe('an interrupted attempt', () => {
  const DRAINED = { cluster: { ...NO_POD, isNodeCordoned: true } };
  const restarted = (count: number, time = NOW) => ({ count, at: time, reason: 'NodeDrained', message: 'The drain' });
  const withStatus = (backup: Backup, status: BackupStatus) => upload({ ...backup.status, ...status });
  function ended(metadata: object, status: object = {}, isNodeDown = false) {
    const { cluster } = reporting({ state: 'running' });
    Object.assign(cluster.pod.metadata, metadata);
    Object.assign(cluster.pod.status!, status);
    return { cluster: { ...cluster, isNodeDown } };
  }

  test('names the drain although its pod is gone, and starts again after a delay', () => {
    const { status, events } = plan(withStatus(at('Sent', { node: 'node-2' }), { startedAt: LONG_AGO }), DRAINED);
    const message = expect.stringMatching(/^The drain of node node-2 evicted pod backup-monday-.* starts again$/);
    expect(events).toEqual([{ type: 'Normal', reason: 'Restarting', message }]);
    expect(plan(upload(status))).toMatchObject({ phase: 'Pending', reason: 'Restarting', transfer: undefined });
    expect(
      plan(upload({ ...status, startedAt: '2020-01-01T00:00:00Z', restarts: restarted(1, LONG_AGO) })),
    ).toMatchObject({
      transfer: { id: 'new' },
      restarts: { count: 1 },
    });
  });

  test.each([
    ['is being deleted', 'Pending', ended({ deletionTimestamp: NOW })],
    [
      'was ended by the kubelet',
      'Pending',
      ended({}, { phase: 'Failed', conditions: [{ type: 'DisruptionTarget', status: 'True' }] }),
    ],
    ['has crashed', 'Failed', ended({}, { phase: 'Failed' })],
  ])('whose pod %s is %s', (_, phase, observed) => {
    expect(plan(at('Sent'), observed)).toMatchObject({ phase, transfer: undefined });
  });

  test("starts again if the VM's pod is evicted, whatever its agent makes of that", () => {
    const agent = { snapshot: { id: 't', state: 'failed', reason: 'PowerChanged' } } as const;
    const podMetadata = { uid: 'pod', deletionTimestamp: NOW };
    const evicted = source(ACTIVE, { agent, podMetadata, instance: { isCordoned: true } });
    expect(plan(at('Copying', { podUid: 'pod' }), WAITING, evicted).restarts?.reason).toBe('NodeDrained');
    const stopped = source(ACTIVE, { agent, podMetadata: { uid: 'pod' }, instance: { isCordoned: true } });
    expect(plan(at('Copying', { podUid: 'pod' }), WAITING, stopped).phase).toBe('Failed');
  });

  test('fails after ten restarts, or if a dead node keeps its pod', () => {
    expect(plan(withStatus(at('Sent'), { restarts: restarted(9) }), DRAINED).phase).toBe('Pending');
    expect(plan(withStatus(at('Sent'), { restarts: restarted(10) }), DRAINED)).toMatchObject({
      phase: 'Failed',
      reason: 'NodeDrained',
    });
    const kept = ended({ deletionTimestamp: NOW }, {}, true);
    expect(plan(upload({ ...IN_CLUSTER, restarts: restarted(1) }), kept).phase).toBe('Pending');
    const { status } = plan(upload({ ...IN_CLUSTER, restarts: restarted(1, LONG_AGO) }), kept);
    expect(status).toMatchObject({ phase: 'Failed', message: expect.stringMatching(/earlier: The drain$/) });
    expect(plan(upload(status), kept).message).toBe(status.message);
  });

  test.each([
    ['with a cap', 'Pending', LONG_AGO, { atMs: 0, hasPassed: false }],
    ['without a cap', 'Copying', LONG_AGO, undefined],
    ['that waited before the backup began', 'Copying', NOW, { atMs: 0, hasPassed: false }],
  ])('and the migration of a drain %s is %s', (_, phase, startedAt, drainDeadline) => {
    const migration = { phase: 'Pending', transitions: [{ phase: 'Pending', at: NOW }] };
    const leaving = source({ ...ACTIVE, migration }, { podMetadata: { uid: 'pod' }, instance: { drainDeadline } });
    const copying = withStatus(at('Copying', { podUid: 'pod' }), { startedAt });
    expect(plan(copying, reporting({ state: 'staging' }), leaving).phase).toBe(phase);
  });

  test.each([
    ['with a cap', 'TooManyMigrations', { atMs: 0, hasPassed: false }, 'WaitingForMigration'],
    ['without a cap', 'TooManyMigrations', undefined, undefined],
    ['that no node can take', 'NoCapacity', { atMs: 0, hasPassed: false }, undefined],
  ])('and a move that has not begun, in a drain %s', (_, cause, drainDeadline, reason) => {
    const leaving = source(
      { migration: { phase: 'Pending', reason: cause } },
      { instance: { claims: [], drainDeadline } },
    );
    expect(plan(upload({ blockedSince: LONG_AGO }), leaving)).toMatchObject({ phase: 'Pending', reason });
  });

  test('waits for a move that takes hours', () => {
    const moving = source({ migration: { phase: 'Copying' } });
    expect(plan(upload({ blockedSince: LONG_AGO }), moving)).toMatchObject({
      phase: 'Pending',
      reason: 'WaitingForMigration',
    });
  });
});

describe('a listed backup', () => {
  const listed = toCompletedStatus(snapshotOf(ALL_FILES));
  const settled = (status: BackupStatus) => upload(status, { finalizers: [] }, { snapshot: 's' });

  test.each([
    ['Completed', repository()],
    ['Completed', repository({}, { object: undefined, isKnown: false })],
    ['Unknown', NO_REPOSITORY],
    ['Unknown', repository({ phase: 'Failed' })],
  ])('is %s without an event or a step', (phase, observed) => {
    const result = plan(settled({ ...listed, reason: 'WaitingForListing' }), observed);
    expect(result).toMatchObject({ phase, step: undefined, events: [] });
    expect(plan(settled(result.status))).toMatchObject({ conditions: [{ type: 'Ready', status: 'True' }], events: [] });
  });

  test('is Lost while its snapshot has a problem', () => {
    const lost = plan(settled({ ...listed, snapshot: { ...listed.snapshot!, problem: 'Damaged' } }));
    expect(lost).toMatchObject({ phase: 'Lost', events: [{ type: 'Warning', reason: 'Damaged' }] });
    expect(plan(settled({ ...lost.status, snapshot: listed.snapshot }))).toMatchObject({
      phase: 'Completed',
      events: [{ action: undefined }],
    });
  });
});

test.each([
  ['Block', 8],
  ['Filesystem', 1],
] as const)('a %s claim of 1Gi on a volume of 8Gi is recorded with %i GiB', (volumeMode, sizeGiB) => {
  const spec = { volumeMode, resources: { requests: { storage: '1Gi' } } };
  const claim = { metadata: { name: 'logs' }, spec, status: { capacity: { storage: '8Gi' } } };
  expect(toRecordedVolumeClaim({ name: 'logs' }, claim).sizeBytes).toBe(sizeGiB * 2 ** 30);
});
