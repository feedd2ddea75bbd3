/** Backups and restores with real restic and a real S3 server. */
import { createDecipheriv, randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { readResticReport } from '../../../activities/restic/report.ts';
import { RESTIC_REPORT_ANNOTATION } from '../../../core/restic/protocol.ts';
import { run } from '../../../tools/devstack/run.ts';
import { describeWith } from '../../support/prerequisites.ts';
import {
  createDirectories,
  createDisk,
  createFile,
  DISK_BYTES,
  isSameFile,
  RESTIC_PREREQUISITES,
  succeeded,
  TestRepository,
  UUID,
  useRestic,
} from './restic-repository.ts';
import { mountSmallStorage } from './small-storage.ts';

const TAKEN_AT = '2026-03-02T04:00:00.123Z';
const USER_DATA = Buffer.from('#cloud-config\npassword: hunter2\n');
const WITH_LOGS = { dataDisks: [{ name: 'logs', volumeMode: 'Filesystem' }] };
const CLAIMS = [{ name: 'logs', dataDisk: 'logs', sizeBytes: DISK_BYTES, volumeMode: 'Filesystem', accessModes: [] }];

describeWith(RESTIC_PREREQUISITES, 'restic tasks', () => {
  useRestic();
  const reports: string[] = [];
  let repository: TestRepository;
  let files: Record<'root.qcow2' | 'data-logs.qcow2' | 'uefi-variables.fd', string>;
  let snapshot: string;

  beforeAll(async () => {
    repository = await TestRepository.create();
    files = {
      'root.qcow2': await createDisk(),
      'data-logs.qcow2': await createDisk(),
      'uefi-variables.fd': createFile(randomBytes(4096)),
    };
    snapshot = await repository.backUp(files, {
      takenAt: TAKEN_AT,
      vm: { claims: CLAIMS, hasUserData: true },
      record: { schedule: 'nightly', userData: USER_DATA.toString('base64') },
      publish: async (json) => void reports.push(json),
    });
  });

  test('a backup is one snapshot, which a listing finds without a write', async () => {
    const parsed = reports.map((json) =>
      readResticReport({
        metadata: { name: 'pod', annotations: { [RESTIC_REPORT_ANNOTATION]: json } },
        spec: { containers: [] },
      }),
    );
    expect([...new Set(parsed.map((report) => report?.state))]).toEqual(['waiting', 'staging', 'running', 'succeeded']);
    expect(reports.join()).not.toContain(USER_DATA.toString('base64'));
    const [stored, ...nodes] = (await repository.restic(['ls', '--json', snapshot]))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(stored).toMatchObject({
      time: TAKEN_AT,
      hostname: 'team/db',
      tags: ['holdfast', `uuid=${UUID}`, 'schedule=nightly'],
    });
    expect(nodes.map(({ path }) => path)).toEqual([
      '/data-logs.qcow2',
      '/record.json',
      '/root.qcow2',
      '/uefi-variables.fd',
    ]);
    const objects = repository.objects();
    const gone = 'a'.repeat(64);
    const listing = await repository.list({ known: [gone] });
    expect(listing).toMatchObject({ total: 1, hasMore: false, missing: [gone] });
    expect(listing.added).toEqual([parsed.at(-1)?.snapshot]);
    expect(repository.objects()).toEqual(objects);
  });

  test('a restore writes every file, and goes on where a killed attempt has ended', async () => {
    const directories = createDirectories('logs');
    const { state, dataDisks } = directories;
    expect(succeeded(await repository.restore(snapshot, directories, WITH_LOGS)).kept).toEqual([]);
    rmSync(join(state, 'root.qcow2'));
    mkdirSync(join(state, '.holdfast-restore-killed'));
    expect(succeeded(await repository.restore(snapshot, directories, WITH_LOGS)).kept).toEqual([]);
    expect(readdirSync(state)).toEqual(['restored-by', 'root.qcow2', 'uefi-variables.fd']);
    expect(isSameFile(join(state, 'root.qcow2'), files['root.qcow2'])).toBe(true);
    expect(isSameFile(join(state, 'uefi-variables.fd'), files['uefi-variables.fd'])).toBe(true);
    expect(isSameFile(join(dataDisks, 'logs/root.qcow2'), files['data-logs.qcow2'])).toBe(true);
    expect(statSync(join(state, 'root.qcow2')).mode & 0o777).toBe(0o660);
    const other = await repository.restore(snapshot, directories, { ...WITH_LOGS, restoreId: 'second' });
    expect(other.kept).toEqual(['data-logs.qcow2', 'root.qcow2']);
  });

  test('a restore leaves existing and yielded disks alone', async () => {
    const directories = createDirectories('logs');
    writeFileSync(join(directories.state, `root.raw.${UUID}.yielded`), 'root');
    writeFileSync(join(directories.dataDisks, 'logs/disk.img'), 'newer');
    expect((await repository.restore(snapshot, directories, WITH_LOGS)).kept).toEqual([
      'data-logs.qcow2',
      'root.qcow2',
    ]);
    expect(readdirSync(directories.state)).toHaveLength(1);
    expect(readdirSync(join(directories.dataDisks, 'logs'))).toEqual(['disk.img']);
  });

  test('a block volume gets the disk with its zeros, unless it is too small', async () => {
    const restoreTo = async (bytes: number) => {
      const device = (await run('losetup', ['--find', '--show', createFile(Buffer.alloc(bytes, 1))])).trim();
      onTestFinished(async () => void (await run('losetup', ['--detach', device])));
      const directories = createDirectories();
      symlinkSync(device, join(directories.dataDisks, 'logs'));
      const task = { root: false, dataDisks: [{ name: 'logs', volumeMode: 'Block' }] };
      return { device, report: await repository.restore(snapshot, directories, task) };
    };
    const small = await restoreTo(DISK_BYTES / 2);
    expect(small.report).toMatchObject({
      reason: 'DiskTooSmall',
      message: expect.stringContaining('spec.dataDisks[logs]'),
    });
    expect(readFileSync(small.device).every((byte) => byte === 1)).toBe(true);
    const { device, report } = await restoreTo(DISK_BYTES);
    succeeded(report);
    await run('qemu-img', ['compare', '-f', 'raw', '-F', 'qcow2', device, files['data-logs.qcow2']]);
  });

  test('a full volume is no damage, and no disk is put in place', async () => {
    const directories = { ...createDirectories('logs'), state: await mountSmallStorage(1) };
    expect(await repository.restore(snapshot, directories, WITH_LOGS)).toMatchObject({ reason: 'NoSpace' });
    expect([...readdirSync(directories.state), ...readdirSync(join(directories.dataDisks, 'logs'))]).toEqual([]);
  });

  test('a root disk that would fill the node of other guests is refused before it is downloaded', async () => {
    const directories = { ...createDirectories(), state: await mountSmallStorage(1) };
    expect(await repository.restore(snapshot, directories, { isRootShared: true })).toMatchObject({
      reason: 'NoSpace',
      message: expect.stringMatching(/the disk needs \d+ MiB/),
    });
    expect(await repository.restore(snapshot, createDirectories(), { isRootShared: true })).toMatchObject({
      state: 'succeeded',
    });
  });

  test.each([
    ['another VM', { uuid: 'other' }, 'SnapshotMismatch'],
    ['a disk that the snapshot lacks', { dataDisks: [{ name: 'new', volumeMode: 'Filesystem' }] }, 'SnapshotMismatch'],
    ['a removed snapshot', { snapshot: 'a'.repeat(64) }, 'SnapshotMissing'],
    ['another repository', { repositoryId: 'a'.repeat(64) }, 'RepositoryChanged'],
  ])('a restore refuses %s', async (_, task, reason) => {
    const directories = createDirectories('new');
    expect(await repository.restore(snapshot, directories, task)).toMatchObject({ state: 'failed', reason });
    expect(readdirSync(directories.state)).toEqual([]);
  });

  test('a restore refuses a disk with a backing file', async () => {
    const overlay = createFile('');
    await run('qemu-img', ['create', '-f', 'qcow2', '-F', 'qcow2', '-b', files['root.qcow2'], overlay]);
    const directories = createDirectories();
    const report = await repository.restore(await repository.backUp({ 'root.qcow2': overlay }), directories);
    expect(report).toMatchObject({ reason: 'InvalidImage' });
    expect(readdirSync(directories.state)).toEqual([]);
  });

  test('a backup fails unless it has exactly the disks of the VM', async () => {
    const report = await repository.tryBackup({ 'root.qcow2': files['root.qcow2'] }, { vm: { claims: CLAIMS } });
    expect(report).toMatchObject({ reason: 'DiskMissing', message: expect.stringContaining('data-logs.qcow2') });
    expect(await repository.tryBackup(files)).toEqual(report);
  });

  test('user data is encrypted, and its report outlasts an outage of the API server', async () => {
    const key = randomBytes(32);
    let attempts = 0;
    const publish = async (json: string) => {
      if (JSON.parse(json).state === 'succeeded' && ++attempts < 3) throw new Error('unavailable');
    };
    const report = await repository.run({ kind: 'UserData', snapshot, key: key.toString('base64') }, { publish });
    expect(attempts).toBe(3);
    const sealed = Buffer.from(report.sealedUserData!, 'base64');
    const decipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, 12)).setAuthTag(sealed.subarray(12, 28));
    expect(Buffer.concat([decipher.update(sealed.subarray(28)), decipher.final()])).toEqual(USER_DATA);
  });
});
