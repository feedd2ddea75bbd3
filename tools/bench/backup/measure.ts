/** The `backup` part: a backup of a running VM against bare restic, and of a large, mostly empty disk against a small one. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { writeAtomically } from '../../../apps/vm-agent/files.ts';
import { type BackupTask, type ResticReport, SOURCE_FILE } from '../../../core/restic/protocol.ts';
import type { RecordedVolumeClaim } from '../../../crds/compute/backup-snapshot.ts';
import { onPath, type Prerequisite } from '../../devstack/prerequisites.ts';
import { run } from '../../devstack/run.ts';
import { S3_PREREQUISITES } from '../../devstack/s3.ts';
import { withScratch } from '../../devstack/scratch.ts';
import { GUEST_PREREQUISITES } from '../../devstack/vm/guest.ts';
import type { RunOptions } from '../contenders.ts';
import { DEFINITION, HostVm } from './host-vm.ts';
import { type BackupResult, type BackupRound, type BackupTime, DISK_GIB, readPauses } from './report.ts';
import { type Repository, runRestic, secondsSince, startTask, withRepository } from './repository.ts';

export const BACKUP_BENCH_PREREQUISITES: readonly Prerequisite[] = [
  ...GUEST_PREREQUISITES,
  ...S3_PREREQUISITES,
  ...['qemu-system-x86_64', 'busybox', 'mkfs.fat'].map((program) => onPath(program, 'the VM agent')),
];

const CLAIM: RecordedVolumeClaim = {
  name: 'data',
  dataDisk: 'data',
  sizeBytes: 0,
  volumeMode: 'Filesystem',
  accessModes: [],
};

async function timeBareRestic({ diskFiles }: HostVm, repository: Repository): Promise<number> {
  // qemu does not read from the page cache either.
  for (const file of diskFiles) await run('dd', [`if=${file}`, 'iflag=nocache', 'count=0']);
  const startMs = performance.now();
  await runRestic(repository, 'backup', ...diskFiles);
  return secondsSince(startMs);
}

/** Plays the controller between the VM's agent and the restic pod. */
async function timeBackup(vm: HostVm, repository: Repository): Promise<BackupTime> {
  const { dir, url, signal } = repository;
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
  const pod = startTask(repository, task);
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
