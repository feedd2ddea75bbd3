/** The QMP commands of the source. Each function can be repeated after it was cut short. */
import { SATA_ROOT_ID } from '../../qemu/disk-devices.ts';
import type { BlockDevice, QmpClient } from '../../qemu/qmp.ts';
import { diskNodeOf } from '../../qemu/snapshot-nodes.ts';
import { type Drive, dataDiskOfDrive, isDisk, queryNodes } from '../drives.ts';
import { ignoreRefusal, tcpUri } from '../helper.ts';
import { DOWNTIME_MS, MAX_CPU_THROTTLE_PERCENT } from './pace.ts';
import type { MirrorJob, SourceQemu } from './types.ts';

export const TLS_ID = 'outgoing-tls';
/** Of a drive's job, and of the block node that it writes to. The name of a node has at most 31 characters. */
const outgoing = (drive: Drive): string => `${dataDiskOfDrive(drive) ? 'out' : 'outgoing'}-${drive}`;
const driveOf = (name: string): Drive | undefined => /^out(?:going)?-(.+)$/.exec(name)?.[1] as Drive | undefined;
/** qemu's main loop waits while it connects, and with it the guest's I/O. */
const CONNECT_SECONDS = 3;

const MIGRATION_CAPABILITIES: readonly string[] = ['pause-before-switchover', 'auto-converge', 'events'];
const MIGRATION_PARAMETERS = {
  'downtime-limit': DOWNTIME_MS.usual,
  // qemu's default of 128 MiB/s would keep many guests from converging.
  'max-bandwidth': 2 ** 34,
  // Each step takes two passes over the memory, and qemu's default has nine steps.
  'cpu-throttle-increment': 20,
  'max-cpu-throttle': MAX_CPU_THROTTLE_PERCENT,
};

/** A mirror sends a whole piece for each write, and has two bitmaps of the pieces in the pod's memory. */
const PIECE_BYTES = { least: 4096, most: 65_536 };
const MAX_PIECES = 2 ** 26;
/** What the mirrors of the disks have on its way, in the memory of both pods. This is qemu's default for each. */
const BUFFER_MIB = 16;
/** The limit must not starve a guest whose disk has large pieces. */
const MIN_PIECES_PER_SECOND = 16;

/** Linux resets a SATA disk that keeps a request for 30 seconds, and queues 32 requests of up to 1.25 MiB. */
const MIN_SATA_BYTES_PER_SECOND = 2 * 2 ** 20;

/** Up to 256 GiB, a piece is a page of the guest. */
export const pieceBytes = (diskBytes: number): number =>
  Math.min(PIECE_BYTES.most, Math.max(PIECE_BYTES.least, 2 ** Math.ceil(Math.log2(diskBytes / MAX_PIECES))));

interface Job {
  device: string;
  status: string;
  error?: string;
  'io-status': string;
  offset: number;
  len: number;
}

interface Migration {
  status?: string;
  'error-desc'?: string;
  'cpu-throttle-percentage'?: number;
  ram?: { transferred: number; remaining: number; 'dirty-sync-count': number };
}

/** `standby` is a ready job that qemu has paused for a moment. */
const JOB_STATES: Record<string, MirrorJob['state']> = { ready: 'ready', standby: 'ready', concluded: 'concluded' };

/** Of a job that has paused after an error of its target. */
const IO_ERRORS: Record<string, string> = {
  nospace: 'No space left on device',
  failed: 'a write to the target failed',
};

async function queryJobs(qmp: QmpClient): Promise<MirrorJob[]> {
  const jobs = await qmp.execute<Job[]>('query-block-jobs');
  return jobs.flatMap((job) => {
    const drive = driveOf(job.device);
    if (!drive) return [];
    const doneBytes = job.offset;
    const remainingBytes = job.len - doneBytes;
    const error = job.error ?? IO_ERRORS[job['io-status']];
    return [{ drive, state: JOB_STATES[job.status] ?? 'copying', error, doneBytes, remainingBytes }];
  });
}

/** One query at a time: qemu stops reading, even out-of-band commands, once eight are waiting. */
export async function querySource(qmp: QmpClient): Promise<SourceQemu> {
  const migration = await qmp.execute<Migration>('query-migrate');
  const jobs = await queryJobs(qmp);
  const { status: runState } = await qmp.execute<{ status: string }>('query-status');
  const { status, 'error-desc': error, 'cpu-throttle-percentage': cpuThrottlePercent, ram } = migration;
  const memory = { doneBytes: ram?.transferred, remainingBytes: ram?.remaining, passes: ram?.['dirty-sync-count'] };
  return { runState, jobs, migration: { status, error, cpuThrottlePercent, ...memory } };
}

/** This precedes the mirrors, whose data would slow the handshakes down. */
export async function connectDrives(qmp: QmpClient, drives: Drive[], host: string, port: number): Promise<void> {
  const nodes = await queryNodes(qmp);
  const server = { type: 'inet', host, port: String(port) };
  const options = { driver: 'nbd', server, 'tls-creds': TLS_ID, discard: 'unmap', 'open-timeout': CONNECT_SECONDS };
  for (const drive of drives) {
    if (nodes.some((node) => node['node-name'] === outgoing(drive))) continue;
    const node = { ...options, 'node-name': outgoing(drive), export: drive };
    await qmp.execute('blockdev-add', node, (CONNECT_SECONDS + 1) * 1000);
  }
}

/**
 * `write-blocking` and `blockdev-backup` would make the guest wait for the target. A disk has no backing file, so `top`
 * copies all of it. `full` would first write zeros over the whole target, which is new, and report no progress meanwhile.
 *
 * A job pauses at an error, and the agent ends it. One that ends by itself while qemu is stopping the guest can leave its
 * filter node behind, and qemu then refuses every later mirror of that disk.
 */
export async function startMirrors(qmp: QmpClient, drives: Drive[], diskBytes: number): Promise<void> {
  const jobs = await queryJobs(qmp);
  const options = { sync: 'top', 'copy-mode': 'background', 'on-target-error': 'stop', 'auto-dismiss': false };
  const bufferMiB = Math.ceil(BUFFER_MIB / drives.filter(isDisk).length);
  for (const drive of drives) {
    if (jobs.some((job) => job.drive === drive)) continue;
    await qmp.execute('blockdev-mirror', {
      ...options,
      'job-id': outgoing(drive),
      device: drive,
      target: outgoing(drive),
      granularity: pieceBytes(diskBytes),
      'buf-size': bufferMiB * 2 ** 20,
    });
  }
}

export async function startMigration(qmp: QmpClient, host: string, port: number): Promise<void> {
  const capabilities = MIGRATION_CAPABILITIES.map((capability) => ({ capability, state: true }));
  await qmp.execute('migrate-set-capabilities', { capabilities });
  await qmp.execute('migrate-set-parameters', { 'tls-creds': TLS_ID, ...MIGRATION_PARAMETERS });
  await qmp.execute('migrate', { uri: tcpUri(host, port) });
}

/**
 * Limits the writes to the copied disks together, or lifts the limit. It counts pieces, because a small write costs the copy a whole
 * one. Lifting it waits for the mirrors' writes that are on their way.
 */
export async function limitWrites(
  qmp: QmpClient,
  limit?: { bytesPerSecond: number; diskBytes: number; drives: readonly Drive[] },
): Promise<void> {
  const devices = await qmp.execute<BlockDevice[]>('query-block');
  const ids = devices.flatMap(({ inserted, qdev }) => {
    const node = diskNodeOf(inserted?.['node-name']) as Drive;
    return isDisk(node) && (limit?.drives.includes(node) ?? true) ? [qdev] : [];
  });
  const none = { bps: 0, bps_rd: 0, bps_wr: 0, iops: 0, iops_rd: 0, iops_wr: 0 };
  const size = pieceBytes(limit?.diskBytes ?? 0);
  const pieces = limit && Math.max(MIN_PIECES_PER_SECOND, Math.round(limit.bytesPerSecond / size));
  // On SATA, a large write counts as one piece, and has a limit in bytes.
  const ofLargeWrites = ids.includes(SATA_ROOT_ID)
    ? { bps_wr: Math.max(MIN_SATA_BYTES_PER_SECOND, limit?.bytesPerSecond ?? 0) }
    : { iops_size: size };
  // The disks of a group share its limit, and take turns.
  const limits = pieces && { group: 'transfer', iops_wr: pieces, ...ofLargeWrites };
  for (const id of ids) await qmp.execute('block_set_io_throttle', { id, ...none, ...limits });
}

/** For a guest whose CPUs qemu throttles. It may get too little time to answer its watchdog, whose clock keeps running. */
export const ignoreWatchdog = (qmp: QmpClient): Promise<void> => qmp.execute('set-action', { watchdog: 'none' });

export const allowDowntime = (qmp: QmpClient, downtimeMs: number): Promise<void> =>
  qmp.execute('migrate-set-parameters', { 'downtime-limit': downtimeMs });

/** A ready mirror that is cancelled this way first makes the target equal to the source. */
export async function finishMirrors(qmp: QmpClient, jobs: MirrorJob[]): Promise<void> {
  for (const { drive, state } of jobs)
    if (state === 'ready') await qmp.execute('block-job-cancel', { device: outgoing(drive) }).catch(ignoreRefusal);
}

/** Returns whether the jobs are gone. */
export async function removeMirrors(qmp: QmpClient): Promise<boolean> {
  const jobs = await queryJobs(qmp);
  for (const { drive, state } of jobs)
    await qmp
      .execute(state === 'concluded' ? 'job-dismiss' : 'job-cancel', { id: outgoing(drive) })
      .catch(ignoreRefusal);
  if (jobs.some(({ state }) => state !== 'concluded')) return false;
  for (const { 'node-name': node } of await queryNodes(qmp))
    if (driveOf(node)) await qmp.execute('blockdev-del', { 'node-name': node }).catch(ignoreRefusal);
  return true;
}

export async function continueMigration(qmp: QmpClient): Promise<void> {
  await removeMirrors(qmp);
  // qemu changes its status some time after it has accepted this command, so an observation can ask for it again.
  await qmp.execute('migrate-continue', { state: 'pre-switchover' }).catch(ignoreRefusal);
}
