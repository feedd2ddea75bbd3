import { expect, test } from 'vitest';
import type { BackupTransfer } from '../../../crds/compute/compute-node-backup.ts';
import { Random } from '../../../test/model/random.ts';
import {
  backupObjects,
  backupWith,
  CLAIM,
  MARKED_CLAIM,
  ONLY_CLAIM,
  reportIn,
  STARTED,
  transferAt,
} from '../../../test/support/fixtures/backups.ts';
import { type Changes, NOW, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS } from '../../../test/support/tier.ts';
import type { Backup } from '../../restic/backup.ts';
import type { ResticReport } from '../../restic/protocol.ts';
import { dataDiskFile, ROOT_FILE } from '../../restic/record.ts';
import { listChangedFields } from '../machine-change.ts';
import { copyRequest } from './active-copy.ts';
import type { BackupObservation } from './observation.ts';
import { planBackup } from './plan.ts';
import { findBackupProblem } from './restored-vm.ts';
import { listSavedVolumeClaims, toUploadPod, type UploadInput } from './upload-task.ts';

interface Disk {
  name: string;
  claimName: string;
  excludeFromBackups?: boolean;
}

const OPTIONS = { nowMs: Date.parse(NOW), timeoutMs: 300_000, newId: 't' };
const OFFSITE = { metadata: { name: 'offsite' }, spec: {}, status: { phase: 'Ready', listedAt: NOW } };
const LOGS = { name: 'logs', claimName: 'a' };
const STOPPED = { agent: { state: 'stopped' } };

function vmWith(wanted: Disk[], attached: Disk[], changes: Changes = {}, status: object = {}) {
  const dataDisks = attached.map(({ name, claimName }) => ({ name, claimName }));
  const machine = { vcpus: 1, memoryMiB: 128, networkMode: 'Bridge', dataDisks };
  const source = scenario({
    spec: { dataDisks: wanted },
    placement: { machine },
    instance: { claims: [] },
    ...changes,
  });
  Object.assign(source.vm.status, { rootSizeGiB: 10 }, status);
  return source;
}

const newBackup = (repository?: string): Backup => ({ ...backupWith(), spec: { computeNode: 'db', repository } });

function plan(backup: Backup, source: ReturnType<typeof vmWith>, more: Partial<BackupObservation> = {}) {
  const repository = backup.spec.repository && { object: OFFSITE, isKnown: true, running: [], queued: [] };
  const observation = { cluster: { kind: 'none' }, vms: [source], repository, ...more } as BackupObservation;
  return planBackup(backup, observation, OPTIONS);
}

test.for<[string, string | undefined, Disk[], Disk[], RegExp]>([
  ['attached', undefined, [LOGS], [LOGS], /\[logs] in a .*spec.repository.*excludeFromBackups/],
  ['removed from the spec, and still attached', undefined, [], [LOGS], /\[logs] in a /],
  ['not attached yet', 'offsite', [LOGS], [], /\[logs] in a .*Restart it/],
  [
    'about to get another claim',
    'offsite',
    [{ ...LOGS, claimName: 'b' }],
    [LOGS],
    /lack spec.dataDisks\[logs] in b of/,
  ],
])('a backup fails before it creates anything if a disk that it would lack is %s', ([, repository, ...rest]) => {
  const [wanted, attached, message] = rest;
  const { status } = plan(newBackup(repository), vmWith(wanted, attached));
  expect(status).toMatchObject({ phase: 'Failed', reason: 'DiskNotIncluded', message: expect.stringMatching(message) });
  expect(status.startedAt).toBeUndefined();
});

test('a backup waits for a disk that a restart or a stopped VM is about to get, unless that change is blocked', () => {
  const reasonOf = (changes: Changes, status?: object) =>
    plan(newBackup('offsite'), vmWith([LOGS], [], changes, status)).status.reason;
  expect(reasonOf({ agent: { sequence: 0 } })).toBe('ComputeNodeNotReady');
  expect(reasonOf(STOPPED)).toBe('ComputeNodeNotReady');
  expect(reasonOf(STOPPED, { conditions: [{ type: 'ChangeBlocked', status: 'True' }] })).toBe('DiskNotIncluded');
});

test('an exclusion needs no restart, and follows a claim that a restore has replaced', () => {
  const recovery = { replacedClaims: [{ name: 'a', replacement: 'new' }] };
  const source = vmWith([{ ...LOGS, excludeFromBackups: true }], [{ ...LOGS, claimName: 'new' }], {}, { recovery });
  expect(listChangedFields(source.vm, source.vm.status.placement)).not.toContain('spec.dataDisks');
  expect(plan(newBackup(), source).status).toMatchObject({ phase: 'Pending', source: { skippedDataDisks: ['logs'] } });
});

test('a backup that 0.8.0 completed without a data disk finds its claim again, and can be restored', () => {
  const source = vmWith([LOGS], [LOGS]);
  expect(plan(newBackup(), source, { vms: [{ vm: source.vm }] }).status.phase).toBe('Pending');
  const record = { computeNode: 'db', completedAt: NOW, source: { uuid: 'u', mac: 'm', skippedDataDisks: ['logs'] } };
  const found = [{ cluster: 'local', clusterUid: 'c', claimName: CLAIM, record }];
  const adopted = backupWith(plan(newBackup(), source, { found }).status);
  const { status } = plan(adopted, source, { cluster: MARKED_CLAIM, vms: [] });
  expect(status).toMatchObject({ phase: 'Completed', reason: 'DataDisksSkipped' });
  expect(findBackupProblem(source.vm, backupWith(status))).toBeUndefined();
});

test('a disk that is added during the copy to a claim fails the backup, whose pod is then deleted', () => {
  const copying = backupWith({ ...STARTED, transfer: transferAt('Copying') });
  expect(plan(copying, vmWith([LOGS], []), { cluster: backupObjects() })).toMatchObject({
    status: { phase: 'Failed', reason: 'DiskNotIncluded' },
    step: 'deleteBackupPod',
  });
});

/** Names and claims are drawn apart, so a disk can be renamed, or get another claim. */
function drawDisks(random: Random): Disk[] {
  const offset = Number(random.chance(0.2));
  return ['logs', 'cache', 'db'].flatMap((name, index) => {
    const disk = { name, claimName: 'abcd'[index + offset]!, excludeFromBackups: random.pick([true, true, false]) };
    return random.chance(0.5) ? disk : [];
  });
}

/** One backup whose pods work, of a running VM whose spec is edited at any time. */
class Run {
  backup: Backup;
  wanted: Disk[];
  readonly attached: Disk[];
  /** The spec at the instant that the backup shows, and the data disks that were read. */
  captured?: { wanted: Disk[]; disks: Disk[] };
  #record?: ReturnType<typeof toUploadPod>['task']['record'];

  constructor(random: Random) {
    this.backup = newBackup(random.pick(['offsite', undefined]));
    this.attached = drawDisks(random);
    this.wanted = this.attached;
  }

  step(): void {
    const { stage } = this.backup.status.transfer ?? {};
    const observe = this.backup.spec.repository === undefined ? this.#observeCopy : this.#observeUpload;
    const [source, cluster] = observe.call(this, stage);
    const withoutPod = this.backup.status.cluster ? ONLY_CLAIM : ({ kind: 'none' } as const);
    const hasPod = stage !== undefined && stage !== 'Creating';
    const { status, step } = plan(this.backup, source, { cluster: hasPod ? cluster : withoutPod });
    this.backup = { ...this.backup, status };
    if (step !== 'createBackupPod') return;
    const input = { backup: this.backup, repository: OFFSITE, vm: source.vm, claims: listSavedVolumeClaims(source.vm) };
    this.#record = toUploadPod(input as UploadInput).task.record;
    status.transfer = { ...status.transfer!, stage: 'Starting' };
  }

  #source(stage: BackupTransfer['stage'] | undefined, agent: object = {}) {
    const isAdmitted = stage !== undefined && stage !== 'Creating' && stage !== 'Starting';
    const activeCopy = isAdmitted ? { id: 't', backup: 'monday', role: 'Source' } : undefined;
    return vmWith(this.wanted, this.attached, { agent }, { activeCopy });
  }

  #observeCopy(stage: BackupTransfer['stage'] | undefined) {
    if (stage === 'Copying') this.captured = { wanted: this.wanted, disks: [] };
    const transfer = this.captured && reportIn('accepted', { isChecking: stage === 'Copying' });
    const agent = stage === 'Admitted' ? { transfer: reportIn('copying') } : {};
    return [this.#source(stage, agent), backupObjects({ transfer })] as const;
  }

  #observeUpload(stage: BackupTransfer['stage'] | undefined) {
    if (stage === 'Admitted') {
      const backups = { offering: [this.backup] };
      const { skippedDataDisks = [] } = copyRequest(this.#source(stage).vm, { backups })!.snapshot!;
      const disks = this.attached.filter(({ name }) => !skippedDataDisks.includes(name));
      this.captured = { wanted: this.wanted, disks };
    }
    const agent = stage === 'Admitted' ? { snapshot: { id: 't', state: 'exported' } } : {};
    return [this.#source(stage, agent), { ...backupObjects(), report: this.#report(stage) }] as const;
  }

  #report(stage: BackupTransfer['stage'] | undefined): ResticReport {
    if (stage !== 'Sent') return { state: stage === 'Copying' ? 'running' : 'waiting', readerKey: 'key' };
    const names = [ROOT_FILE, ...this.captured!.disks.map(({ name }) => dataDiskFile(name))];
    const files = names.map((name) => ({ name, virtualBytes: 1 }));
    const record = { ...this.#record!, version: 1, attempt: 't', takenAt: NOW, files };
    return { state: 'succeeded', snapshot: { id: 's', record } };
  }
}

/** The disks of the guest and of the spec that are neither among `saved` nor excluded. */
const listLacking = (wanted: Disk[], attached: Disk[], saved: Disk[]): Disk[] =>
  [...attached, ...wanted].filter(({ claimName }) =>
    [...saved, ...wanted.filter((disk) => disk.excludeFromBackups)].every((disk) => disk.claimName !== claimName),
  );

test('a Completed backup has every disk that its VM did not exclude, and a backup fails only if it would lack one', () => {
  const outcomes = new Set<string>();
  for (const seed of freshSeeds(10_000, { atLeast: 200 })) {
    const random = new Random(seed);
    const run = new Run(random);
    for (let steps = 0; steps < 100 && !['Completed', 'Failed'].includes(run.backup.status.phase ?? ''); steps++) {
      if (random.chance(0.15)) run.wanted = drawDisks(random);
      run.step();
    }
    const { backup, attached, wanted, captured } = run;
    const { phase, reason, message, source, startedAt } = backup.status;
    const { repository } = backup.spec;
    outcomes.add(`${repository} ${phase} ${reason} ${startedAt === undefined}`);
    if (phase === 'Completed') {
      expect(listLacking(captured!.wanted, attached, captured!.disks), describeSeed(seed)).toEqual([]);
      const skipped = attached.filter((disk) => !captured!.disks.includes(disk)).map(({ name }) => name);
      expect(source?.skippedDataDisks ?? [], describeSeed(seed)).toEqual(skipped);
      continue;
    }
    const lacking = listLacking(wanted, attached, repository ? attached : []);
    expect([reason, lacking.length > 0], describeSeed(seed)).toEqual(['DiskNotIncluded', true]);
    for (const { claimName } of lacking) expect(message, describeSeed(seed)).toContain(`] in ${claimName}`);
  }
  // Each kind of backup completes with and without an exclusion, and fails before and after it has begun.
  if (!HAS_CHOSEN_SEEDS) expect(outcomes.size).toBe(8);
});
