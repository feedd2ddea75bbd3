/** The `backup` part: a backup of a running VM against bare restic, and of a large, mostly empty disk against a small one. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { writeAtomically } from '../../../apps/vm-agent/files.ts';
import { type BackupTask, type ResticReport, SOURCE_FILE, TASK_FILE } from '../../../core/restic/protocol.ts';
import type { RecordedVolumeClaim } from '../../../crds/compute/backup-snapshot.ts';
import { buildBinaries } from '../../devstack/build.ts';
import { onPath, type Prerequisite } from '../../devstack/prerequisites.ts';
import { run } from '../../devstack/run.ts';
import { S3_PREREQUISITES, startS3 } from '../../devstack/s3.ts';
import { withScratch } from '../../devstack/scratch.ts';
import { GUEST_PREREQUISITES } from '../../devstack/vm/guest.ts';
import type { RunOptions } from '../contenders.ts';
import { DEFINITION, HostVm } from './host-vm.ts';
import { type BackupResult, type BackupRound, type BackupTime, DISK_GIB, readPauses } from './report.ts';

export const BACKUP_BENCH_PREREQUISITES: readonly Prerequisite[] = [
  ...GUEST_PREREQUISITES,
  ...S3_PREREQUISITES,
  ...['qemu-system-x86_64', 'busybox', 'mkfs.fat'].map((program) => onPath(program, 'the VM agent')),
];

/** New and empty, so that nothing is deduplicated. */
interface Repository {
  dir: string;
  url: string;
  keys: Record<string, string>;
  program: string;
  signal?: AbortSignal;
}

const CLAIM: RecordedVolumeClaim = {
  name: 'data',
  dataDisk: 'data',
  sizeBytes: 0,
  volumeMode: 'Filesystem',
  accessModes: [],
};

const secondsSince = (startMs: number): number => (performance.now() - startMs) / 1000;

function runRestic({ dir, url, keys, program, signal }: Repository, ...args: string[]): Promise<string> {
  const env = { ...keys, RESTIC_REPOSITORY: url, HOME: dir, TMPDIR: dir, GOMAXPROCS: '2' };
  return run(program, ['--no-cache', '--quiet', ...args], { env, signal });
}

async function timeBareRestic({ diskFiles }: HostVm, repository: Repository): Promise<number> {
  // qemu does not read from the page cache either.
  for (const file of diskFiles) await run('dd', [`if=${file}`, 'iflag=nocache', 'count=0']);
  const startMs = performance.now();
  await runRestic(repository, 'backup', ...diskFiles);
  return secondsSince(startMs);
}

/** Plays the controller between the VM's agent and the restic pod. */
async function timeBackup(vm: HostVm, { dir, url, keys, program, signal }: Repository): Promise<BackupTime> {
  const { name, uuid, network } = DEFINITION;
  const recorded = {
    namespace: 'default',
    name,
    uuid,
    mac: network.mac,
    manifest: '{}',
    claims: [CLAIM],
    hasUserData: false,
  };
  const task: BackupTask = { kind: 'Backup', id: randomUUID(), url, record: { backup: name, vm: recorded } };
  for (const [file, text] of Object.entries({ ...keys, [TASK_FILE]: JSON.stringify(task) }))
    writeFileSync(join(dir, file), text);
  const options = { program, directories: { secret: dir, podInfo: dir, temporary: dir, stage: dir } };
  const args = [join(import.meta.dirname, 'restic-process.ts'), JSON.stringify(options)];
  const pod = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const firstSeenMs = new Map<string | undefined, number>();
  try {
    for await (const line of createInterface({ input: pod.stdout, signal })) {
      const { state, readerKey, message }: Partial<ResticReport> = JSON.parse(line);
      if (firstSeenMs.has(state)) continue;
      firstSeenMs.set(state, performance.now());
      if (state === 'failed') throw new Error(message);
      if (state === 'waiting') {
        const request = { snapshot: { id: task.id, readerKey: readerKey! } };
        const { snapshot } = await vm.request(request, (status) => status.snapshot?.state === 'exported');
        writeAtomically(join(dir, SOURCE_FILE), JSON.stringify({ address: '127.0.0.1', details: snapshot?.details }));
      }
      if (state === 'running') await vm.request({}, ({ snapshot }) => !snapshot);
      if (state !== 'succeeded') continue;
      const since = (first?: string): number => secondsSince(firstSeenMs.get(first)!);
      return { seconds: since(), stagingSeconds: since('staging') - since('running'), uploadSeconds: since('running') };
    }
    throw new Error('The restic task ended without a result');
  } finally {
    pod.kill();
  }
}

async function withRepository<T>(
  parent: string,
  { log, signal }: RunOptions,
  use: (repository: Repository) => Promise<T>,
): Promise<T> {
  const { restic: program } = await buildBinaries(['restic'], log, { signal });
  const dir = mkdtempSync(join(parent, 'repository-'));
  const s3 = await startS3({ dir: join(dir, 's3'), log, signal });
  try {
    const keys = { ...s3.credentials, RESTIC_PASSWORD: randomUUID() };
    const repository = { dir, url: s3.url('bench'), keys, program, signal };
    await runRestic(repository, 'init');
    return await use(repository);
  } finally {
    await s3.stop();
    rmSync(dir, { recursive: true });
  }
}

export const measureBackup = (count: number, dataMiB: number, options: RunOptions): Promise<BackupResult> =>
  withScratch((dir) => measureIn(dir, count, dataMiB, options));

async function measureIn(dir: string, count: number, dataMiB: number, options: RunOptions): Promise<BackupResult> {
  const [small, large] = [
    new HostVm(join(dir, 'small'), options.signal),
    new HostVm(join(dir, 'large'), options.signal),
  ];
  try {
    await small.boot(DISK_GIB.small * 1024, dataMiB);
    await large.boot(DISK_GIB.large * 1024, dataMiB);
    const rounds: BackupRound[] = [];
    while (rounds.length < count) {
      rounds.push({
        bareSeconds: await withRepository(dir, options, (repository) => timeBareRestic(small, repository)),
        small: await withRepository(dir, options, (repository) => timeBackup(small, repository)),
        large: await withRepository(dir, options, (repository) => timeBackup(large, repository)),
      });
      options.log(`round ${rounds.length}: ${JSON.stringify(rounds.at(-1))}`);
    }
    return { dataMiB, rounds, pausesMs: [await small.stop(), await large.stop()].flatMap(readPauses) };
  } finally {
    for (const vm of [small, large]) vm.kill();
  }
}
