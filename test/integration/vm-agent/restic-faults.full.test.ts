/** restic tasks with wrong credentials, a hung or emptied bucket, and killed processes. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { beforeAll, expect, test } from 'vitest';
import { TIME_LIMITS } from '../../../apps/restic/stall.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { listen } from './bucket-proxy.ts';
import {
  createDirectories,
  createDisk,
  freezeS3,
  RESTIC_PREREQUISITES,
  succeeded,
  TestRepository,
  useRestic,
  wrapRestic,
} from './restic-repository.ts';

const LIST = { kind: 'List', mayInitialize: true, known: [] };
const newFiles = async () => ({ 'root.qcow2': await createDisk() });
const slowUploads = () => wrapRestic('exec "$restic" --limit-upload=8 "$@"');

describeWith(RESTIC_PREREQUISITES, 'faults of restic tasks', () => {
  useRestic();
  let repository: TestRepository;
  let snapshot: string;

  beforeAll(async () => {
    repository = await TestRepository.create();
    snapshot = await repository.backUp(await newFiles());
  });

  test.each<[string, Record<string, string>]>([
    ['The server does not know AWS_ACCESS_KEY_ID', { AWS_ACCESS_KEY_ID: 'mistyped' }],
    ['AWS_SECRET_ACCESS_KEY in the Secret of spec.secretName is not', { AWS_SECRET_ACCESS_KEY: 'mistyped' }],
    ['AWS_SESSION_TOKEN in the Secret of spec.secretName is missing, wrong', { AWS_SESSION_TOKEN: 'mistyped' }],
  ])('a refusal ends the retries of restic: %s', async (explanation, secret) => {
    expect(await repository.run(LIST, { secret })).toMatchObject({
      reason: 'RepositoryUnreachable',
      message: expect.stringMatching(`^${explanation}`),
    });
  });

  test('a missing bucket and a server that is down are not blamed on the keys', async () => {
    const url = repository.url.replace('/backups/', '/absent/');
    expect((await repository.run({ ...LIST, url })).message).toMatch(/^The server has no bucket of the name/);
    const limits = { ...TIME_LIMITS };
    const broken = createServer().on('connection', (socket) => {
      socket.resetAndDestroy();
      limits.openMs = 0;
    });
    const report = await repository.run({ ...LIST, url: `s3:http://${await listen(broken)}/backups` }, { limits });
    expect(report.message).toMatch(/^The bucket's server cannot be reached/);
  });

  test('wrong credentials have a reason, and are not quoted', async () => {
    const secret = { RESTIC_PASSWORD: 'mistyped' };
    expect(await repository.run(LIST, { secret })).toMatchObject({ reason: 'WrongPassword' });
    const program = wrapRestic('echo "refused $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY $RESTIC_PASSWORD" >&2; exit 1');
    expect((await repository.run(LIST, { program })).message).toMatch(/refused( \[redacted\]){3}$/);
    expect(await repository.run(LIST, { program, secret: { AWS_ACCESS_KEY_ID: ' ' } })).toMatchObject({
      reason: 'SecretNotFound',
    });
  });

  test('an emptied bucket is not initialized again', async () => {
    const emptied = await TestRepository.create();
    for (const key of emptied.objects()) await emptied.delete(key);
    expect(await emptied.run(LIST)).toMatchObject({ reason: 'RepositoryNotFound' });
    expect(await emptied.run({ ...LIST, mayInitialize: false, repositoryId: undefined })).toMatchObject({
      reason: 'RepositoryNotFound',
    });
    expect(await emptied.tryBackup({})).toMatchObject({ reason: 'RepositoryNotFound' });
    expect(emptied.objects()).toEqual([]);
  });

  test('an interrupted backup leaves no lock and no snapshot', async () => {
    const stopped = new AbortController();
    // The first status line shows that restic is past taking its lock.
    const publish = async (json: string) => JSON.parse(json).progress && stopped.abort();
    const report = await repository.tryBackup(await newFiles(), {
      program: slowUploads(),
      signal: stopped.signal,
      publish,
    });
    expect(report).toMatchObject({ reason: 'Interrupted' });
    expect(repository.objects('locks')).toEqual([]);
    expect(repository.objects('snapshots')).toHaveLength(1);
  });

  test('a VM that sends nothing fails the backup', async () => {
    const limits = { ...TIME_LIMITS };
    const report = await repository.tryBackup(
      {},
      {
        limits,
        async stageDisks({ signal }) {
          limits.stallMs = 1000;
          await once(signal, 'abort');
          throw signal.reason;
        },
      },
    );
    expect(report).toMatchObject({ reason: 'Stalled' });
  });

  test('a killed check blocks backups but not restores, until its own cluster removes the lock', async () => {
    (await repository.lockAs('holdfast-ours-1', 'check', '--read-data')).kill('SIGKILL');
    expect(await repository.tryBackup(await newFiles())).toMatchObject({ reason: 'RepositoryLocked' });
    succeeded(await repository.restore(snapshot, createDirectories()));
    await repository.maintain([snapshot], { endedHostPrefix: 'holdfast-ours-' });
    expect(repository.objects('locks')).toEqual([]);
  });

  test('the lock of a killed backup stays for as long as another host has one', async () => {
    (await repository.lockAs('holdfast-ours-2', 'backup', await createDisk())).kill('SIGKILL');
    const foreign = await repository.lockAs('laptop', 'backup', await createDisk());
    const maintenance = { endedHostPrefix: 'holdfast-ours-', verify: true, prune: true };
    expect(await repository.maintain([snapshot], maintenance)).toMatchObject({
      total: 1,
      damaged: undefined,
      maintenanceError: { reason: 'RepositoryLocked' },
    });
    expect(repository.objects('locks')).toHaveLength(2);
    foreign.kill();
    await once(foreign, 'exit');
    expect(await repository.maintain([snapshot], maintenance)).toMatchObject({
      total: 1,
      damaged: [],
      maintenanceError: undefined,
    });
  });

  test('a snapshot without a file that restic could not read is removed, or else never listed', async () => {
    const program = wrapRestic(
      'case "$*" in *--parent=*) chmod 0 root.qcow2 ;; esac; exec setpriv --bounding-set=-all "$restic" "$@"',
    );
    const other = await TestRepository.create();
    const failure = { state: 'failed', message: expect.stringContaining('code 3') };
    expect(await other.tryBackup(await newFiles(), { program })).toMatchObject(failure);
    expect(other.objects('snapshots')).toEqual([]);
    await other.lockAs('laptop', 'backup', await createDisk());
    expect(await other.tryBackup(await newFiles(), { program })).toMatchObject(failure);
    expect(await other.list()).toMatchObject({ added: [], unreadable: [expect.any(String)] });
  });

  test('a hung bucket fails a backup, and the next one succeeds', async () => {
    const files = await newFiles();
    const limits = { ...TIME_LIMITS };
    let resume = () => {};
    const publish = async (json: string) => {
      if (JSON.parse(json).state !== 'running') return;
      resume = freezeS3();
      Object.assign(limits, { stallMs: 2000, openMs: 2000 });
    };
    const backup = repository.tryBackup(files, { publish, limits });
    expect(await backup).toMatchObject({ reason: 'Stalled' });
    expect(await repository.restore(snapshot, createDirectories(), {}, { limits })).toMatchObject({
      reason: 'RepositoryUnreachable',
    });
    resume();
    await repository.backUp(files);
  });
});
