/** The `world-backup` part: the backup after a stop, which is downtime, against bare restic. */
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { formatTable } from '../../../apps/cli/table.ts';
import type { ResticReport } from '../../../core/restic/protocol.ts';
import { WORLD_FOLDER } from '../../../core/restic/record.ts';
import type { RecordedWorld } from '../../../crds/compute/world-backup.ts';
import { withScratch } from '../../devstack/scratch.ts';
import type { RunOptions } from '../contenders.ts';
import { parseProcessStat } from '../cpu-time.ts';
import { describeRounds, formatSpread } from '../statistics.ts';
import { type Repository, runRestic, secondsSince, startTask, withRepository } from './repository.ts';

interface Shape {
  name: string;
  files: number;
  fileKiB: number;
  /** The start of this many files is overwritten. */
  changedFiles: number;
  changedKiB: number;
}

const SHAPES: readonly Shape[] = [
  { name: '5 MiB, 1 of 20 files changed', files: 20, fileKiB: 256, changedFiles: 1, changedKiB: 256 },
  { name: '1 GiB, 5 of 512 files changed', files: 512, fileKiB: 2048, changedFiles: 5, changedKiB: 2048 },
  { name: '1 GiB, 1% of each of 64 files changed', files: 64, fileKiB: 16_384, changedFiles: 64, changedKiB: 164 },
  { name: '78 MiB, 200 of 20,000 files changed', files: 20_000, fileKiB: 4, changedFiles: 200, changedKiB: 4 },
];

/** `cpuSeconds` leaves out the S3 server. */
type Cost = Record<'seconds' | 'cpuSeconds', number>;

export interface WorldBackupResult {
  shape: string;
  rounds: Record<'bare' | 'holdfast', Cost>[];
}

const WORLD: RecordedWorld = {
  consistency: 'Stopped',
  namespace: 'default',
  name: 'world',
  uuid: randomUUID(),
  size: '2Gi',
  accessModes: [],
};

function writeFiles({ dir }: Repository, { files }: Shape, count: number, sizeKiB: number, flag: string): void {
  for (let index = 0; index < files; index += Math.ceil(files / count)) {
    const path = join(dir, WORLD_FOLDER, String(Math.floor(index / 100)), String(index));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, randomBytes(sizeKiB * 1024), { flag });
  }
}

/** Returns the ID of the snapshot. */
async function runBare(repository: Repository, parent?: string): Promise<string> {
  const flags = parent === undefined ? [] : [`--parent=${parent}`];
  return JSON.parse(await runRestic(repository, 'backup', '--json', ...flags, WORLD_FOLDER)).snapshot_id;
}

/** Returns the ID of the snapshot. */
async function runHoldfast(repository: Repository, parent: string): Promise<string> {
  const record = { backup: 'stop', world: WORLD };
  const task = {
    kind: 'WorldBackup',
    id: randomUUID(),
    url: repository.url,
    record,
    parent,
    trustsParent: true,
  } as const;
  const pod = startTask(repository, task);
  const [output] = await Promise.all([text(pod.stdout), once(pod, 'close')]);
  const { snapshot, message }: ResticReport = JSON.parse(output.trim().split('\n').at(-1)!);
  if (!snapshot) throw new Error(message ?? 'The restic task ended without a result');
  return snapshot.id;
}

const readChildrenCpuSeconds = (): number =>
  parseProcessStat(readFileSync('/proc/self/stat', 'utf8')).endedChildrenCpuMs / 1000;

/** Both use one repository, because `restic init` fits the cost of its key to the load at that moment. */
async function measureShape(repository: Repository, shape: Shape, count: number): Promise<WorldBackupResult> {
  writeFiles(repository, shape, shape.files, shape.fileKiB, 'w');
  let parent = await runBare(repository);
  async function measure(backUp: typeof runHoldfast): Promise<Cost> {
    writeFiles(repository, shape, shape.changedFiles, shape.changedKiB, 'r+');
    const [startMs, cpuBefore] = [performance.now(), readChildrenCpuSeconds()];
    parent = await backUp(repository, parent);
    return { seconds: secondsSince(startMs), cpuSeconds: readChildrenCpuSeconds() - cpuBefore };
  }
  const rounds: WorldBackupResult['rounds'] = [];
  while (rounds.length < count) rounds.push({ bare: await measure(runBare), holdfast: await measure(runHoldfast) });
  return { shape: shape.name, rounds };
}

export const measureWorldBackups = (count: number, options: RunOptions): Promise<WorldBackupResult[]> =>
  withScratch(async (dir) => {
    const results: WorldBackupResult[] = [];
    for (const shape of SHAPES) {
      results.push(await withRepository(dir, options, (repository) => measureShape(repository, shape, count)));
      options.log(JSON.stringify(results.at(-1)));
    }
    return results;
  });

export function formatWorldBackups(results: readonly WorldBackupResult[]): string {
  const rows = results.map(({ shape, rounds }) => [
    shape,
    ...(['seconds', 'cpuSeconds'] as const).flatMap((unit) =>
      (['bare', 'holdfast'] as const).map((contender) =>
        formatSpread(
          rounds.map((round) => round[contender][unit]),
          1,
        ),
      ),
    ),
  ]);
  return [
    `The backup of a world after a stop, in seconds, without Kubernetes. ${describeRounds(results[0]?.rounds.length ?? 0)}`,
    formatTable(['WORLD', 'BARE RESTIC', 'HOLDFAST', 'CPU OF BARE RESTIC', 'CPU OF HOLDFAST'], rows),
  ].join('\n\n');
}
