/** The QMP commands of a snapshot. qemu/snapshot-nodes.ts describes its block nodes. */
import type { BlockDevice, QmpClient } from '../qemu/qmp.ts';
import { diskNodeOf, hasRole, type NodeRole, snapshotNode } from '../qemu/snapshot-nodes.ts';
import { queryNodes } from '../transfer/drives.ts';
import { ignoreRefusal } from '../transfer/helper.ts';
import { onFreePort } from '../transfer/target/qemu.ts';
import { type ExportedDisk, fileOfNode } from './details.ts';
import { CLUSTER_BYTES } from './qcow2-writer.ts';
import { type DiskUsage, type Scratch, withScratchFile } from './scratch.ts';

export const TLS_ID = 'snapshot-tls';
/** For commands that wait for the guest's I/O. */
const DRAIN_TIMEOUT_MS = 20_000;

/**
 * The filter holds the old data of all requests under way in memory, up to 128 MiB for each disk, and the pod's limit has
 * no room for that. blkdebug is the only driver that cuts a request into pieces, which then run in turn. It is given no
 * faults to inject. A discard is only a hint, and fstrim would fill the scratch with data that the guest has deleted.
 */
const LIMITER = {
  driver: 'blkdebug',
  discard: 'ignore',
  'max-transfer': CLUSTER_BYTES,
  'opt-write-zero': CLUSTER_BYTES,
  'max-write-zero': 4 * CLUSTER_BYTES,
};

interface Device {
  /** In qemu's object tree. The devices have no IDs. */
  path: string;
  disk: string;
  attachedTo: string;
}

const run = (qmp: QmpClient, command: string, args?: object): Promise<void> =>
  qmp.execute(command, args, DRAIN_TIMEOUT_MS);

const attach = (qmp: QmpClient, path: string, node: string): Promise<void> =>
  run(qmp, 'qom-set', { path, property: 'drive', value: node });

export const queryRunState = async (qmp: QmpClient): Promise<string> =>
  (await qmp.execute<{ status: string }>('query-status')).status;

export async function queryDisks(qmp: QmpClient): Promise<DiskUsage[]> {
  return (await queryNodes(qmp))
    .map(({ 'node-name': node, image }) => ({
      node,
      virtualBytes: image['virtual-size'],
      allocatedBytes: image['actual-size'] ?? 0,
    }))
    .filter(({ node }) => fileOfNode(node))
    .toSorted((left, right) => (left.node < right.node ? -1 : 1));
}

async function queryDevices(qmp: QmpClient): Promise<Device[]> {
  const devices = await qmp.execute<(BlockDevice & { qdev: string })[]>('query-block');
  return devices.flatMap(({ qdev: path, inserted }) => {
    const attachedTo = inserted?.['node-name'] ?? '';
    const disk = diskNodeOf(attachedTo);
    return fileOfNode(disk) ? [{ path, disk, attachedTo }] : [];
  });
}

/** Returns the length of the pause. A guest that qemu has paused for an I/O error stays paused. */
async function whilePaused(qmp: QmpClient, change: () => Promise<void>): Promise<number> {
  const isRunning = (await queryRunState(qmp)) === 'running';
  const startMs = performance.now();
  try {
    if (isRunning) await run(qmp, 'stop');
    await change();
  } finally {
    if (isRunning) await run(qmp, 'cont');
  }
  return isRunning ? Math.ceil(performance.now() - startMs) : 0;
}

/**
 * There is no `cbw-timeout`. The scratch is on storage that the guest waits for anyway, and a timeout would break the
 * snapshot whenever that is busy.
 */
function addFilter(qmp: QmpClient, scratch: Scratch): Promise<void> {
  const { node, limitBytes } = scratch;
  return withScratchFile(scratch, (filename, direct) =>
    run(qmp, 'blockdev-add', {
      'node-name': snapshotNode('filter', node),
      driver: 'copy-before-write',
      file: node,
      'on-cbw-error': 'break-snapshot',
      target: {
        'node-name': snapshotNode('scratch', node),
        driver: 'qcow2',
        backing: null,
        cache: { direct, 'no-flush': true },
        'l2-cache-size': 2 ** 20,
        'l2-cache-entry-size': 4096,
        file: {
          'node-name': snapshotNode('quota', node),
          driver: 'raw',
          size: limitBytes,
          file: { driver: 'file', filename },
        },
      },
    }),
  );
}

/** The filters have no effect until `captureDisks`. */
export async function addFilters(qmp: QmpClient, scratches: readonly Scratch[]): Promise<void> {
  for (const scratch of scratches) await addFilter(qmp, scratch);
}

export interface CapturedDisks {
  disks: ExportedDisk[];
  takenAt: string;
  pauseMs?: number;
}

/** `nodes` are the disks that have a filter. */
export async function captureDisks(qmp: QmpClient, nodes: readonly string[]): Promise<CapturedDisks> {
  const devices = (await queryDevices(qmp)).filter(({ disk }) => nodes.includes(disk));
  const takenAt = new Date().toISOString();
  const pauseMs = await whilePaused(qmp, async () => {
    for (const { path, disk } of devices) {
      const [filter, limiter] = [snapshotNode('filter', disk), snapshotNode('limiter', disk)];
      // A filter with a parent allows no other writer on its disk, so the device must be its first parent and its last.
      await attach(qmp, path, filter);
      await run(qmp, 'blockdev-add', { ...LIMITER, 'node-name': limiter, image: filter });
      await attach(qmp, path, limiter);
    }
  });
  const disks: ExportedDisk[] = [];
  for (const { disk } of devices) {
    const [frozen, file] = [snapshotNode('frozen', disk), snapshotNode('filter', disk)];
    await run(qmp, 'blockdev-add', { 'node-name': frozen, driver: 'snapshot-access', file });
    disks.push({ live: disk, frozen, scratch: snapshotNode('scratch', disk) });
  }
  return { disks, takenAt, pauseMs };
}

/** Returns the port. */
export async function exportDisks(qmp: QmpClient, disks: readonly ExportedDisk[], host: string): Promise<number> {
  const bound = await onFreePort((port) =>
    run(qmp, 'nbd-server-start', { addr: { type: 'inet', data: { host, port: String(port) } }, 'tls-creds': TLS_ID }),
  );
  for (const node of disks.flatMap(({ live, frozen, scratch }) => [live, frozen, scratch]))
    if (node) await run(qmp, 'block-export-add', { type: 'nbd', id: node, 'node-name': node, writable: false });
  return bound;
}

/** qemu does not tell that a snapshot has broken. It does count a write that the quota has refused. */
export async function findFullScratch(qmp: QmpClient, scratches: readonly Scratch[]): Promise<Scratch | undefined> {
  type Statistics = { 'node-name'?: string; stats: { wr_highest_offset: number } };
  const nodes = await qmp.execute<Statistics[]>('query-blockstats', { 'query-nodes': true });
  const ends = new Map(nodes.map((node) => [node['node-name'], node.stats.wr_highest_offset]));
  return scratches.find(({ node, limitBytes }) => (ends.get(snapshotNode('quota', node)) ?? 0) > limitBytes);
}

/** Ends a pause that `whilePaused` could not end. An I/O error has another run state. */
export async function resumeIfPaused(qmp: QmpClient): Promise<void> {
  if ((await queryRunState(qmp)) === 'paused') await qmp.execute('cont');
}

/** Removes whatever a snapshot has added to qemu. It can be repeated after it was cut short. */
export async function releaseDisks(qmp: QmpClient): Promise<void> {
  // This comes first, because a pause would wait for a reader that hangs.
  await run(qmp, 'nbd-server-stop').catch(ignoreRefusal);
  const nodes = (await queryNodes(qmp)).map((node) => node['node-name']);
  const remove = async (role: NodeRole): Promise<void> => {
    for (const node of nodes) if (hasRole(role, node)) await run(qmp, 'blockdev-del', { 'node-name': node });
  };
  await remove('frozen');
  const devices = (await queryDevices(qmp)).filter(({ disk, attachedTo }) => disk !== attachedTo);
  // The pause keeps requests from reaching a filter that has lost its limiter.
  if (devices.length > 0)
    await whilePaused(qmp, async () => {
      for (const { path, disk, attachedTo } of devices)
        if (hasRole('limiter', attachedTo)) await attach(qmp, path, snapshotNode('filter', disk));
      await remove('limiter');
      for (const { path, disk } of devices) await attach(qmp, path, disk);
    });
  await remove('filter');
  await qmp.execute('object-del', { id: TLS_ID }).catch(ignoreRefusal);
}
