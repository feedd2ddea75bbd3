import { describe, expect, test } from 'vitest';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { LONG_AGO, NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { SCHEDULE_LABEL } from '../../restic/listed.ts';
import { type BackupFacts, selectBackups, toBackupFacts, toVmFacts, type VmFacts } from './facts.ts';
import { type Noted, noteDeletion, noteFacts } from './notes.ts';
import { describeVerb } from './sentences.ts';

type Change = Partial<VmFacts>;

const settled = scenario({ podMetadata: { uid: 'pod-1' } });
const RUNNING: VmFacts = { ...toVmFacts(settled.vm, settled.instance, undefined), backups: [] };

const power = (state: 'Running' | 'Stopped', sequence: number, observedSequence = sequence): Change => ({
  power: { ...RUNNING.power, state, sequence, observedSequence },
});
const edit = (requests: Partial<VmFacts['requests']>): Change => ({
  requests: { ...RUNNING.requests, ...requests },
  editors: { vcpus: ['helm'], ...Object.fromEntries(Object.keys(requests).map((field) => [field, ['flux']])) },
});

/** Each change adds to those before. Each result comes twice, and the state passes through JSON, as at continue-as-new. */
function play(...changes: Change[]): { notes: string[]; noted: Noted | undefined } {
  let [facts, noted]: [VmFacts, Noted | undefined] = [RUNNING, undefined];
  const notes = changes.flatMap((change) => {
    facts = { ...facts, ...change };
    const first = noteFacts(noted, facts);
    const second = noteFacts(JSON.parse(JSON.stringify(first.noted)), facts);
    expect(second.notes).toEqual([]);
    noted = second.noted;
    return first.notes;
  });
  return { notes, noted };
}

const notesAfter = (...changes: Change[]): string[] => play({}, ...changes).notes.slice(1);

describe('the first facts', () => {
  test('of a new VM name its creator, and its backup', () => {
    const fresh = { stage: 'New', boots: 0, phase: 'Pending', restoringFrom: 'monday', ...edit({}) } as const;
    expect(play(fresh, { stage: undefined }, { boots: 1, phase: 'Running', restoringFrom: undefined }).notes).toEqual([
      'Created by field manager `helm`: 1 vCPU, 128 MiB, from backup `monday`',
      'Restored from backup `monday`',
      'Started (boot 1 on node `n`)',
    ]);
  });

  test('of an existing VM claim no start, and repeat nothing that has ended', () => {
    const past: Change = {
      boots: 7,
      restart: { sequence: 1, mode: 'Soft', result: 'Expired' },
      migration: { sequence: 2, cause: 'Cordon', sourceNode: 'm', state: 'Completed' },
      recovery: { sequence: 1, cause: 'Restore', node: 'n', state: 'Completed' },
      backups: [{ id: 'a', name: 'monday', state: 'Completed' }],
    };
    expect(play(past).notes).toEqual(['Notes begin here: the VM is Running on node `n`, with 1 vCPU, 128 MiB']);
  });

  test('include the edit that woke the workflow', () => {
    const stopping = { ...edit({ powerState: 'Stopped' }), ...power('Stopped', 2, 1), phase: 'Stopping' } as const;
    expect(play(stopping, { phase: 'Stopped' }).notes.slice(1)).toEqual([
      'stop by field manager `flux`, in spec.powerState',
      'Stopped as requested',
    ]);
  });
});

const MIGRATION = { sequence: 1, cause: 'Cordon', sourceNode: 'n', targetNode: 'm', state: 'Open' } as const;
const RESTORE = { sequence: 1, cause: 'Restore', node: 'n', backup: 'monday', state: 'Open' } as const;
const BACKUP: BackupFacts = { id: 'a', name: 'monday', state: 'Open', schedule: 'nightly', repository: 's3' };

test.each<[string, Change[], string[]]>([
  ['a cluster that does not respond for a moment', [{ pod: undefined, backups: undefined }, { pod: RUNNING.pod }], []],
  [
    'a stopped VM that gets a new pod',
    [
      { ...power('Stopped', 2), phase: 'Stopped', reason: 'ForcedAfterGrace', step: 'deleteVmPod' },
      { phase: 'Provisioning', pod: {} },
      { phase: 'Stopped' },
    ],
    ['Stopped as requested: the power was cut after the grace period'],
  ],
  [
    'a guest that shuts down, and a start',
    [
      { phase: 'Stopped', reason: 'GuestShutdown' },
      { ...power('Running', 2, 1), phase: 'Starting' },
      { boots: 2, phase: 'Running' },
    ],
    ['Stopped by the guest, which shut itself down', 'Started as requested (boot 2 on node `n`)'],
  ],
  [
    'a restart that the guest ignores, and a later reboot',
    [
      {
        ...edit({ restartId: 'patch' }),
        ...power('Running', 2, 1),
        phase: 'Restarting',
        restart: { sequence: 2, mode: 'Soft', result: 'Pending' },
      },
      { ...power('Running', 2), phase: 'Running', restart: { sequence: 2, mode: 'Soft', result: 'GuestIgnored' } },
      { phase: 'Starting', reason: 'GuestReboot' },
      { phase: 'Running', reason: undefined, boots: 2 },
    ],
    [
      'restart by field manager `flux`, in spec.restart: `patch`',
      'Not restarted: the guest ignored the request to shut down',
      'Restarted by the guest (boot 2 on node `n`)',
    ],
  ],
  [
    'crashes while Holdfast is down',
    [{ boots: 3, crashes: 2 }],
    ['Restarted by Holdfast, after a crash (boots 2 to 3 on node `n`)'],
  ],
  [
    'an expired watchdog, and then another crash',
    [
      { boots: 2, crashes: 1, interruption: { time: NOW, reason: 'WatchdogExpired' } },
      { boots: 3, crashes: 2 },
    ],
    [
      "Restarted by Holdfast, after the guest's watchdog expired (boot 2 on node `n`)",
      'Restarted by Holdfast, after a crash (boot 3 on node `n`)',
    ],
  ],
  [
    'a failed liveness probe',
    [
      { phase: 'Restarting', interruption: { time: NOW, reason: 'LivenessProbeFailed' } },
      { phase: 'Running', boots: 2, crashes: 1 },
    ],
    ['Restarted by Holdfast, after the guest failed its liveness probe (boot 2 on node `n`)'],
  ],
  [
    'an eviction',
    [
      { phase: 'Stopping', pod: { disruption: 'EvictionByEvictionAPI' } },
      { phase: 'Running', pod: { id: 'b' }, boots: 2 },
    ],
    ["The VM's pod was evicted: `EvictionByEvictionAPI`", 'Restarted by Holdfast, in a new pod (boot 2 on node `n`)'],
  ],
  [
    'a node that returns',
    [
      { phase: 'Unknown', reason: 'NodeUnreachable' },
      { phase: 'Running', reason: undefined },
    ],
    ["The VM's state is unknown: node `n` is unreachable", 'The problem has ended: the VM is Running on node `n`'],
  ],
  [
    'a resize that does not fit at first',
    [
      { ...edit({ memoryMiB: 512 }), blocker: 'NoCapacity' },
      { blocker: undefined, size: { vcpus: 1, memoryMiB: 512 } },
    ],
    [
      'resize by field manager `flux`: from 1 vCPU, 128 MiB to 1 vCPU, 512 MiB',
      'The change of the spec cannot apply: `NoCapacity`',
      'Resized from 1 vCPU, 128 MiB to 1 vCPU, 512 MiB',
    ],
  ],
  [
    'a disk that grows',
    [{ rootGiB: 2 }, edit({ rootGiB: 4 }), { rootGiB: 4 }],
    ['disk resize by field manager `flux`: from 2 to 4 GiB', 'Root disk resized from 2 to 4 GiB'],
  ],
  [
    'another nodeName',
    [edit({ nodeName: 'm' }), { node: 'm' }],
    ['move to node `m` by field manager `flux`, in spec.placement', 'Moved from node `n` to `m`, without a copy'],
  ],
  [
    'a migration that fails, and one with a reboot',
    [
      { migration: { ...MIGRATION, state: 'Failed', reason: 'TargetFull' }, cordon: 'Cordoned' },
      { migration: { ...MIGRATION, sequence: 2, mode: 'Restart' }, cordon: 'BeingRemoved', phase: 'Stopped' },
      {
        migration: { ...MIGRATION, sequence: 2, mode: 'Restart', state: 'Completed' },
        node: 'm',
        pod: { id: 'b' },
        phase: 'Running',
        boots: 2,
      },
    ],
    [
      'migrate by Holdfast: node `n` is cordoned',
      'Migration failed from node `n` to `m`: `TargetFull`',
      'migrate by Holdfast: node `n` is being removed by an autoscaler',
      'Migrated with a reboot from node `n` to `m`',
      'Restarted for the migration (boot 2 on node `m`)',
    ],
  ],
  [
    'a restore that is undone before its end',
    [{ recovery: RESTORE }, { recovery: { ...RESTORE, sequence: 2, cause: 'Undo', state: 'Completed' } }],
    ['Restore from backup `monday` given up for a later command', 'Restore undone: the VM has its earlier disks again'],
  ],
  [
    'a restore that is cancelled',
    [
      { recovery: RESTORE, phase: 'Provisioning' },
      { recovery: { ...RESTORE, state: 'Cancelled', refusal: 'It is gone' } },
      { boots: 2 },
    ],
    [
      'Restore from backup `monday` cancelled: `It is gone`',
      'Restarted by Holdfast, in a new pod (boot 2 on node `n`)',
    ],
  ],
  [
    'a backup, as caches that disagree show it',
    [
      { backups: [BACKUP] },
      ...(['Completed', 'Open', 'Completed'] as const).map((state) => ({ backups: [{ ...BACKUP, state }] })),
      { backups: [] },
    ],
    ['backup by schedule `nightly`: `monday`', 'Backup completed: `monday`, in repository `s3`'],
  ],
  [
    'a backup that fails before the VM sees it',
    [{ backups: [{ id: 'a', name: 'monday', state: 'Failed', reason: 'ClaimNotBound', editors: ['argo'] }] }],
    ['backup by field manager `argo`: `monday`', 'Backup failed: `ClaimNotBound`, for `monday`'],
  ],
  [
    'a backup that is deleted',
    [{ backups: [BACKUP] }, { backups: [] }],
    ['backup by schedule `nightly`: `monday`', 'Backup ended without a result, as by its deletion: `monday`'],
  ],
  [
    "a guest's reason that imitates a note",
    [{ phase: 'Failed', reason: '`\nDeleted' }],
    ["The VM is Failed: `' Deleted`"],
  ],
])('%s', (_name, changes, expected) => {
  expect(notesAfter(...changes)).toEqual(expected);
});

describe('the last note', () => {
  const disks = { outcome: 'Retain' as const, root: 'i', node: 'n', dataClaims: ['logs'] };
  const released: Change = { node: undefined, disks: undefined, step: 'removeVmFinalizer' };
  const lastAfter = (...changes: Change[]) => noteDeletion(play({ stage: 'Deleting' }, ...changes).noted);

  test('names the disks after the placement is gone', () => {
    expect(lastAfter({ disks }, released)).toEqual({
      summary:
        'Deleted. The root disk is kept, by deletionPolicy: Retain (`i` on node `n`). The data disks are kept: `logs`',
    });
  });

  test('says that an abandoned VM, or one whose finalizer a user removed, leaves its disk', () => {
    const abandoned: Change = { step: 'removeVmFinalizer', disks: { ...disks, outcome: 'LeftBehind' } };
    expect(lastAfter(abandoned).summary).toContain('is left behind');
    expect(lastAfter({ step: 'releaseVm', disks }).summary).toContain('without its finalizer');
  });

  test('comes before the first note of a new VM of that name', () => {
    expect(notesAfter(released, { uid: 'next', stage: 'New', boots: 0 })).toEqual([
      'Deleted',
      expect.stringMatching(/^Created/),
    ]);
  });
});

test('a command names its arguments', () => {
  expect(describeVerb({ name: 'stop', mode: 'Hard', atMs: 0 })).toBe('hard stop');
  expect(describeVerb({ name: 'migrate', node: 'm', restart: true, atMs: 0 })).toBe(
    'migrate to node `m` with a reboot',
  );
});

test("the facts have nothing of the config drive, the image's URL or a guest's message", () => {
  const secret = 'confidential';
  const image = { url: `https://example.com/${secret}`, sha256: 'a'.repeat(64) };
  const { vm, instance } = scenario({
    spec: { image, sshKeys: [secret], metadata: { secret } },
    agent: { message: secret },
  });
  expect(
    JSON.stringify(toVmFacts({ ...vm, status: { ...vm.status, message: secret } }, instance, undefined)),
  ).not.toContain(secret);
});

test('the facts have only the recent backups that were taken of this VM', () => {
  const backup = (name: string, status: object, spec: object = {}) =>
    ({
      apiVersion: 'compute.holdfast.dev/v1alpha1',
      kind: 'ComputeNodeBackup',
      metadata: { name, labels: { [SCHEDULE_LABEL]: 'nightly' } },
      spec: { computeNode: 'db', ...spec },
      status,
    }) as ComputeNodeBackup;
  const backups = [
    backup('open', {}),
    backup('done', { completedAt: LONG_AGO }),
    backup('old', { completedAt: '2025-01-01T00:00:00Z' }),
    backup('listed', { completedAt: NOW }, { snapshot: 'a' }),
    backup('of-an-earlier-vm', { completedAt: NOW, computeNodeUid: 'other' }),
  ];
  expect(selectBackups(settled.vm, backups, OPTIONS.nowMs).map(toBackupFacts)).toMatchObject([
    { name: 'done', state: 'Completed', schedule: 'nightly' },
    { name: 'open', state: 'Open' },
  ]);
});
