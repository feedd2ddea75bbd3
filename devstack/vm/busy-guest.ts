/** The test guest with Debian's `fio` on its disk, and the scripts with which it writes hard and checks its data. */
import { cpSync, globSync, mkdirSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ImageDefinition } from '../images/build.ts';
import { unpackDebianPackages } from '../images/debian.ts';
import { run } from '../run.ts';
import { withScratch } from '../scratch.ts';
import { cachedBuild, fingerprintSources } from './cached-build.ts';
import { buildGuestDisk } from './guest.ts';
import { DATA } from './guest-disk.ts';

const LOADER = 'ld-linux-x86-64.so.2';
const FIO = `/data/fio/${LOADER} --library-path /data/fio /data/fio/fio --name=busy --filename=/data/busy --thread`;

/** Random writes into one file, which bypass the guest's page cache. */
export interface WriteLoad {
  fileMiB: number;
  blockKiB: number;
  /** Without it, the guest writes as fast as it can. */
  writesPerSecond?: number;
  /** With one write at a time, a guest that gets little CPU time would fall below its rate. */
  queueDepth: number;
}

/** For the link of `slowDownMigrations`. */
export const WRITE_LOADS = {
  /** As a database writes, at a quarter of the link's speed. */
  pages: { fileMiB: 128, blockKiB: 8, writesPerSecond: 150, queueDepth: 16 },
  /** At 80% of the link's speed. */
  blocks: { fileMiB: 128, blockKiB: 256, writesPerSecond: 15, queueDepth: 8 },
  /** At many times the link's speed. */
  flood: { fileMiB: 128, blockKiB: 64, queueDepth: 16 },
} satisfies Record<string, WriteLoad>;

/** Each block has its offset and a checksum. */
const fio = ({ fileMiB, blockKiB, queueDepth }: WriteLoad): string =>
  `${FIO} --size=${fileMiB}M --bs=${blockKiB}k --direct=1 --ioengine=libaio --iodepth=${queueDepth} --verify=crc32c --verify_state_save=0`;

/** Ends once the writes have begun. They go on until `checkWritesScript` runs. */
export function startWritesScript(load: WriteLoad): string {
  const rate = load.writesPerSecond === undefined ? '' : `--rate_iops=${load.writesPerSecond}`;
  const endless = `--rw=randwrite --norandommap --time_based --runtime=1d ${rate}`;
  return [
    // fio maps more memory than the guest has, and uses little of it.
    'echo 1 >/proc/sys/vm/overcommit_memory',
    `${fio(load)} --rw=write --do_verify=0 --end_fsync=1 >/run/fio.log 2>&1`,
    `before=$(${WRITTEN_BYTES_SCRIPT})`,
    `{ ${fio(load)} ${endless} --do_verify=0 >/run/fio.log 2>&1 & echo $! >/run/fio.pid; }`,
    `until [ $(${WRITTEN_BYTES_SCRIPT}) -gt $((before + 1048576)) ]; do usleep 100000; done`,
  ].join(' && ');
}

/** Prints what the guest has written to its root disk since it booted. */
const WRITTEN_BYTES_SCRIPT = `awk '{ printf "%.0f", $7 * 512 }' /sys/block/vda/stat`;

/** Ends the writes, and prints `intact` if fio was still running and every block is whole. */
export const checkWritesScript = (load: WriteLoad): string =>
  [
    'kill $(cat /run/fio.pid)',
    'while grep -qs "^State:.[^Z]" /proc/$(cat /run/fio.pid)/status; do usleep 100000; done',
    `${fio(load)} --rw=read >/run/fio.log 2>&1`,
    'echo intact || cat /run/fio.log',
  ].join(' && ');

/** Returns the path of the cached qcow2 file. */
export async function buildBusyGuestDisk(signal?: AbortSignal): Promise<string> {
  const guest = await buildGuestDisk(signal);
  const name = `busy-${fingerprintSources('devstack/vm/busy-guest.ts')}-${basename(guest)}`;
  return cachedBuild(name, (output) => addFio(guest, output, signal), signal);
}

export const busyGuestImage: ImageDefinition = {
  addFiles: async (root, signal) => cpSync(await buildBusyGuestDisk(signal), join(root, 'disk', 'guest.qcow2')),
  entrypoint: [],
};

function addFio(guest: string, output: string, signal?: AbortSignal): Promise<void> {
  return withScratch(async (scratch) => {
    const debian = join(scratch, 'debian');
    mkdirSync(debian);
    await unpackDebianPackages(['fio', 'e2fsprogs'], debian, signal);
    const libraries = globSync('{,usr/}lib/x86_64-linux-gnu{,/ceph}', { cwd: debian }).map((path) =>
      join(debian, path),
    );
    const [loader = ''] = globSync(libraries.map((folder) => join(folder, LOADER)));
    const load = (args: string[], input?: string): Promise<string> =>
      run(loader, ['--library-path', libraries.join(':'), ...args], { input, signal });
    const program = join(debian, 'usr/bin/fio');
    const needed = (await load(['--list', program])).match(/(?<==> )\S+/g) ?? [];
    const files = new Map([program, loader, ...needed].map((path) => [basename(path), realpathSync(path)]));
    const commands = ['mkdir fio', 'cd fio', ...[...files].map(([name, path]) => `write ${path} ${name}`)];
    const disk = join(scratch, 'disk.raw');
    await run('qemu-img', ['convert', '-f', 'qcow2', '-O', 'raw', guest, disk], { signal });
    const [debugfs = ''] = globSync(join(debian, '{,usr/}sbin/debugfs'));
    await load([debugfs, '-w', '-f', '-', `${disk}?offset=${DATA.offset}`], `${commands.join('\n')}\n`);
    await run('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', disk, output], { signal });
  });
}
