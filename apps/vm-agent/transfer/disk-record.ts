/**
 * The commit record of a migration: the names of the files in the disk's directory.
 *
 *   <disk>.<id>.yielded    the source's disk, which it may not boot
 *   root.<id>.incoming     what the target has received so far
 *   root.<id>.refused      that file after a refusal, or an empty one
 *   transfer.<id>.target   created after `.incoming`. If the root disk has taken that file's place, the target has accepted
 *
 * The files of the data disks keep their names. The target's marker lists them, and counts only while all are there.
 */
import { readdirSync } from 'node:fs';
import { rename, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { dataDiskOfFile } from '../disk/data-files.ts';
import { type DiskFormat, findRootDisk, rootDisk } from '../disk/root-disk.ts';
import { fsync, readShared } from '../files.ts';
import type { Answer } from './types.ts';

/** `elsewhere` is a disk that was yielded to another attempt. */
export type SourceRecord = 'present' | 'missing' | 'yielded' | 'elsewhere';
export type TargetRecord = 'none' | 'incoming' | Answer;

const YIELDED = /^(root\.qcow2|root\.raw|disk\.img)\.([0-9a-f-]{36})\.yielded$/;
const INCOMING = /^root\.([0-9a-f-]{36})\.incoming$/;
const RECORD = /\.(yielded|incoming|refused|target)$/;

/** A marker without a disk proves nothing: the storage has lost a file, before or after the commit. */
export function readTargetRecord(
  id: string,
  names: readonly string[],
  dataFiles: readonly string[],
  hasOwnDisk: () => boolean,
): TargetRecord {
  if (names.includes(`root.${id}.refused`)) return 'refused';
  if (!dataFiles.every((file) => names.includes(file))) return 'none';
  if (names.includes(`root.${id}.incoming`)) return 'incoming';
  return names.includes(`transfer.${id}.target`) && hasOwnDisk() ? 'accepted' : 'none';
}

export class DiskRecord {
  readonly #directory: string;
  #names: string[] = [];
  #synced?: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Makes the names durable before anything acts on them, even if an earlier agent was killed after its rename. */
  async read(): Promise<void> {
    const names = readdirSync(this.#directory).filter((name) => RECORD.test(name) || dataDiskOfFile(name));
    const listing = names.toSorted().join('/');
    if (listing !== this.#synced) await fsync(this.#directory);
    this.#synced = listing;
    this.#names = names;
  }

  get isKnown(): boolean {
    return this.#synced !== undefined;
  }

  /** The attempt to which this directory's disk was yielded. */
  get yieldedTo(): string | undefined {
    return this.#findYielded()?.[2];
  }

  sourceState(id: string): SourceRecord {
    const { yieldedTo } = this;
    if (yieldedTo !== undefined) return yieldedTo === id ? 'yielded' : 'elsewhere';
    return findRootDisk(this.#directory) ? 'present' : 'missing';
  }

  targetState(id: string): TargetRecord {
    return readTargetRecord(id, this.#names, this.#listedFiles(id), () => this.hasOwnDisk());
  }

  hasOwnDisk(): boolean {
    return this.yieldedTo !== undefined || findRootDisk(this.#directory) !== undefined;
  }

  incomingPath(id: string): string {
    return join(this.#directory, `root.${id}.incoming`);
  }

  async yield(id: string): Promise<void> {
    const disk = findRootDisk(this.#directory);
    if (!disk) throw new Error('The root disk was removed');
    await rename(disk.path, `${disk.path}.${id}.yielded`);
  }

  async takeBack(): Promise<void> {
    const [name, original] = this.#findYielded() ?? [];
    if (name && original) await rename(join(this.#directory, name), join(this.#directory, original));
  }

  async createIncoming(id: string, dataFiles: readonly string[]): Promise<void> {
    // An earlier pod may have ended during an attempt that nobody has asked about since.
    for (const other of this.#names.flatMap((name) => INCOMING.exec(name)?.[1] ?? []).filter((other) => other !== id)) {
      await this.refuse(other);
      await this.#empty(other);
    }
    if (this.targetState(id) === 'none') await writeFile(this.incomingPath(id), '', { flag: 'wx' });
    for (const file of dataFiles) await writeFile(join(this.#directory, file), '');
    // Without that file, the marker would make any root disk look accepted.
    await fsync(this.#directory);
    await writeFile(this.#markerPath(id), dataFiles.join('\n'), { flush: true });
  }

  async accept(id: string, format: DiskFormat): Promise<void> {
    if (this.hasOwnDisk()) throw new Error('The storage of spec.root has got another root disk');
    for (const file of this.#listedFiles(id)) await fsync(join(this.#directory, file));
    await fsync(this.incomingPath(id));
    await rename(this.incomingPath(id), rootDisk(this.#directory, format).path);
  }

  async refuse(id: string): Promise<void> {
    if (this.targetState(id) === 'incoming') await rename(this.incomingPath(id), this.#refusedPath(id));
    else await writeFile(this.#refusedPath(id), '');
  }

  /** Frees the space of a partial disk, and keeps its name. */
  async emptyRefused(id: string): Promise<void> {
    if (this.targetState(id) === 'refused') await this.#empty(id);
  }

  async #empty(id: string): Promise<void> {
    await truncate(this.#refusedPath(id));
    if (!this.hasOwnDisk())
      for (const file of this.#listedFiles(id)) await rm(join(this.#directory, file), { force: true });
  }

  #markerPath(id: string): string {
    return join(this.#directory, `transfer.${id}.target`);
  }

  #listedFiles(id: string): string[] {
    return String(readShared(this.#markerPath(id)) ?? '')
      .split('\n')
      .filter(dataDiskOfFile);
  }

  #refusedPath(id: string): string {
    return join(this.#directory, `root.${id}.refused`);
  }

  #findYielded(): RegExpExecArray | undefined {
    return this.#names.map((name) => YIELDED.exec(name)).find((match) => match !== null);
  }
}
