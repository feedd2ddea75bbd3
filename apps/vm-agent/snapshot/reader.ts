/**
 * Copies an exported snapshot into files, in the restic pod.
 *
 * qemu 7.2 answers from the live disk when a request to the frozen disk runs from a cluster that the guest has changed
 * into one that it has not (`hbitmap_status` calls that range clean). This holds for reads and for block status, so
 * qemu-img skips data that the guest has since zeroed, without an error. This reader asks for one cluster at a time, and
 * never for the frozen disk's block status.
 */
import { setMaxListeners } from 'node:events';
import { type FileHandle, open } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { AGENT_PORT, RESERVED_PORTS } from '../../../core/compute-node/pod-network.ts';
import type { SnapshotSource } from '../../../core/compute-node/snapshot.ts';
import { type SnapshotRecord, UEFI_FILE } from '../../../core/restic/record.ts';
import { AgentError, hasCode, messageOf } from '../../agent-common/failure.ts';
import { tlsKey } from '../transfer/keys.ts';
import { type ExportedDisk, fileOfNode, parseDetails } from './details.ts';
import { NbdClient, NbdDisconnection, NbdRefusal, type NbdServer, NbdUnreachable, type Range } from './nbd-client.ts';
import { CLUSTER_BYTES, type Cluster, Qcow2Writer, writeFully } from './qcow2-writer.ts';

export interface StageInput {
  id: string;
  privateKey: string;
  source: SnapshotSource;
  stage: string;
  temporary: string;
  onProgress(doneBytes: number, totalBytes: number): void;
  signal: AbortSignal;
}

interface OpenDisk {
  name: string;
  frozen: NbdClient;
  /** Whole clusters, in order. The rest of the frozen disk is zero. */
  ranges: Range[];
}

const STATUS_WINDOW_BYTES = 2 ** 30;
const BATCH_CLUSTERS = 32;
const BATCHES_IN_FLIGHT = 4;
/** Dirty pages count against the container's memory limit. */
const SYNC_BATCHES = 32;

/** @throws AgentError, or the reason of `signal`. The files are then incomplete. */
export async function stageDisks(input: StageInput): Promise<Pick<SnapshotRecord, 'takenAt' | 'capture' | 'files'>> {
  const { id, privateKey, source, stage } = input;
  const { publicKey, port, takenAt, capture, disks } = parseDetails(source.details);
  if (!isIP(source.address)) throw new AgentError('InvalidPeer', "The VM's pod has no IP address");
  const end = new AbortController();
  const signal = AbortSignal.any([input.signal, end.signal]);
  setMaxListeners(0, signal);
  try {
    const server = { host: source.address, port, psk: tlsKey({ id, privateKey, peerKey: publicKey }), signal };
    const opened = await Promise.all(disks.map((disk) => openDisk(server, disk)));
    const totalBytes = opened.flatMap(({ ranges }) => ranges).reduce((sum, range) => sum + range.end - range.start, 0);
    let doneBytes = 0;
    const advance = (bytes: number): void => {
      doneBytes += bytes;
      input.onProgress(doneBytes, totalBytes);
    };
    advance(0);
    for (const disk of opened) await copyDisk(disk, stage, advance);
    return { takenAt, capture, files: opened.map(({ name, frozen }) => ({ name, virtualBytes: frozen.sizeBytes })) };
  } catch (error) {
    input.signal.throwIfAborted();
    throw explain(error, `port ${port} of ${source.address}`);
  } finally {
    end.abort();
  }
}

/**
 * A cluster that had data at the instant either still has it, or was copied to the scratch before it lost it. So no
 * cluster is missed if the live disk is asked first.
 */
async function openDisk(server: NbdServer, { live, frozen = live, scratch }: ExportedDisk): Promise<OpenDisk> {
  const [reader, ...maps] = await Promise.all([
    NbdClient.open(server, frozen, 'read'),
    ...(scratch ? [live, scratch] : [live]).map((name) => NbdClient.open(server, name, 'findData')),
  ]);
  const windows = Array.from({ length: Math.ceil(reader.sizeBytes / STATUS_WINDOW_BYTES) }, (_, index) => ({
    start: index * STATUS_WINDOW_BYTES,
    end: Math.min(reader.sizeBytes, (index + 1) * STATUS_WINDOW_BYTES),
  }));
  const found: Range[][][] = [];
  for (const map of maps) {
    found.push(await Promise.all(windows.map((window) => map.findData(window).then(toClusters))));
    map.close();
  }
  return { name: fileOfNode(live)!, frozen: reader, ranges: toClusters(found.flat(2)) };
}

function toClusters(ranges: Range[]): Range[] {
  const merged: Range[] = [];
  for (const range of ranges.toSorted((left, right) => left.start - right.start)) {
    const start = Math.floor(range.start / CLUSTER_BYTES) * CLUSTER_BYTES;
    const end = Math.ceil(range.end / CLUSTER_BYTES) * CLUSTER_BYTES;
    const last = merged.at(-1);
    if (last && start <= last.end) last.end = Math.max(last.end, end);
    else merged.push({ start, end });
  }
  return merged;
}

async function copyDisk(disk: OpenDisk, stage: string, advance: (bytes: number) => void): Promise<void> {
  const { name, frozen } = disk;
  const file = await open(join(stage, name), 'w', 0o660);
  try {
    const writer = name === UEFI_FILE ? rawWriter(file, frozen.sizeBytes) : new Qcow2Writer(file, frozen.sizeBytes);
    let batches = 0;
    let syncing: Promise<void> | undefined;
    for await (const clusters of readBatches(disk)) {
      await writer.write(clusters);
      advance(clusters.length * CLUSTER_BYTES);
      if (++batches % SYNC_BATCHES !== 0) continue;
      await syncing;
      syncing = awaitedLater(file.datasync());
    }
    // A snapshot that breaks refuses all later reads, but those under way and the ranges can be wrong without an error.
    await frozen.read(0, Buffer.alloc(Math.min(CLUSTER_BYTES, frozen.sizeBytes)));
    await writer.finish();
    await syncing;
    await file.datasync();
  } finally {
    await file.close();
  }
}

const rawWriter = (file: FileHandle, bytes: number): Pick<Qcow2Writer, 'write' | 'finish'> => ({
  async write(clusters) {
    for (const { offset, data } of clusters) await writeFully(file, [data], offset);
  },
  finish: () => file.truncate(bytes),
});

/** Keeps a rejection from ending the process in the meantime. */
function awaitedLater<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

/** The memory of a batch is reused when the next one is asked for. */
async function* readBatches({ frozen, ranges }: OpenDisk): AsyncGenerator<Cluster[]> {
  const buffers = Array.from({ length: BATCH_CLUSTERS * BATCHES_IN_FLIGHT }, () => Buffer.alloc(CLUSTER_BYTES));
  const reads: Promise<Cluster>[] = [];
  let count = 0;
  for (const { start, end } of ranges) {
    for (let offset = start; offset < end; offset += CLUSTER_BYTES) {
      const bytes = Math.min(CLUSTER_BYTES, frozen.sizeBytes - offset);
      const data = buffers[count++ % buffers.length]!.fill(0, bytes);
      reads.push(awaitedLater(frozen.read(offset, data.subarray(0, bytes)).then(() => ({ offset, data }))));
      if (reads.length === buffers.length) yield await Promise.all(reads.splice(0, BATCH_CLUSTERS));
    }
  }
  yield await Promise.all(reads);
}

function explain(error: unknown, endpoint: string): AgentError {
  const cause = messageOf(error);
  if (error instanceof NbdUnreachable)
    return new AgentError(
      'SourceUnreachable',
      `The restic pod could not open the VM's snapshot on ${endpoint} (${cause}). NetworkPolicies must allow TCP ports ${RESERVED_PORTS.first} to ${AGENT_PORT} of the VM's pod`,
    );
  if (error instanceof NbdRefusal)
    return new AgentError(
      'SnapshotBroken',
      `qemu could not read the snapshot (${cause}). Its scratch space is full, or the VM's storage has failed`,
    );
  if (error instanceof NbdDisconnection)
    return new AgentError('SnapshotBroken', `The VM's pod stopped sending the snapshot (${cause})`);
  if (hasCode(error, 'ENOSPC', 'EDQUOT'))
    return new AgentError(
      'StageFull',
      "The restic pod's temporary claim has no room for the disks. Free some space in its storage, or choose another storageClassName",
    );
  return new AgentError('StageFailed', `The disks could not be written to the restic pod's temporary claim: ${cause}`);
}
