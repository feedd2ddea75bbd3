/** The `Restore` task. No disk gets its name before all are downloaded and checked, and the root disk gets it last. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, lstat, mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { dataDiskPath } from '../../../core/compute-node/pod/layout.ts';
import { DAMAGED, type RestoreTask } from '../../../core/restic/protocol.ts';
import { dataDiskFile, ROOT_FILE, type SnapshotRecord, UEFI_FILE } from '../../../core/restic/record.ts';
import { DOWNLOAD_PREFIX } from '../../../core/restic/stage.ts';
import { parseJson } from '../../../core/util/parse-json.ts';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import type { TaskContext } from '../../restic/context.ts';
import { mismatch, readRecord } from '../../restic/record.ts';
import { readAgain } from '../../restic/repository.ts';
import { EXIT, errorOf } from '../../restic/restic.ts';
import { isFull } from '../../restic/space.ts';
import { diskField } from '../disk/data-disks.ts';
import { inspectImage } from '../disk/inspect.ts';
import { claimDisk, findRootDisk, rootDisk } from '../disk/root-disk.ts';
import { fsync, readShared, renameDurably } from '../files.ts';
import { VARIABLES_FILE } from '../qemu/firmware.ts';
import { findShortage, measureSpace } from '../transfer/target/space.ts';

interface Target {
  field: string;
  /** The disk's name in the snapshot. */
  file: string;
  /** That, and the UEFI variables of a root disk. */
  files: string[];
  virtualBytes: number;
  /** The disk's volume, or the stage for a block device. */
  directory: string;
  /** In `directory`. */
  temporary: string;
  device?: string;
  /** A data disk without a claim, whose file keeps its name. */
  isBesideRoot?: boolean;
}

/** Says which restore has written the disk next to it. */
const MARKER_FILE = 'restored-by';

const markerOf = ({ restoreId, snapshot }: RestoreTask): string => `${restoreId} ${snapshot}\n`;
const markerFileOf = ({ file, isBesideRoot }: Target): string =>
  isBesideRoot ? `${MARKER_FILE}.${file}` : MARKER_FILE;
const removeTree = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

/** Returns the files whose disks existed before this restore. */
export async function restore(task: RestoreTask, context: TaskContext): Promise<string[]> {
  const record = await readRecord(context.restic, task.snapshot);
  if ('world' in record || record.vm.uuid !== task.uuid)
    throw mismatch(task.snapshot, `is not of the VM with UUID ${task.uuid}`);
  const { pending, kept } = await sortTargets(task, listTargets(task, record, context));
  for (const target of pending) {
    if (!record.files.some(({ name }) => name === target.file))
      throw mismatch(task.snapshot, `has no disk for ${target.field}`);
    await checkDeviceSize(target, target.virtualBytes, context.signal);
  }
  const besideRoot = pending.filter(({ file, isBesideRoot }) => isBesideRoot || file === ROOT_FILE);
  if (task.isRootShared && besideRoot.length > 0) await checkRootSpace(task, besideRoot, context);
  const totalBytes = pending.reduce((sum, { virtualBytes }) => sum + virtualBytes, 0);
  let doneBytes = 0;
  try {
    for (const target of pending) {
      await download(task.snapshot, target, context, (fraction) =>
        context.reporter.setProgress(doneBytes + fraction * target.virtualBytes, totalBytes),
      );
      await checkDownload(target, context.signal);
      doneBytes += target.virtualBytes;
    }
    for (const target of pending) await install(task, target, context.signal);
  } finally {
    for (const { temporary } of pending) await removeTree(temporary);
  }
  return kept;
}

/** In the order of installation. Writing a device is the step that is most likely to fail. */
function listTargets(task: RestoreTask, record: SnapshotRecord, { directories }: TaskContext): Target[] {
  const describe = (dataDisk: string | undefined, directory: string, device?: string): Target => {
    const file = dataDisk === undefined ? ROOT_FILE : dataDiskFile(dataDisk);
    const hasVariables = file === ROOT_FILE && record.files.some(({ name }) => name === UEFI_FILE);
    return {
      field: diskField(dataDisk),
      file,
      files: hasVariables ? [file, UEFI_FILE] : [file],
      virtualBytes: record.files.find(({ name }) => name === file)?.virtualBytes ?? 0,
      directory,
      temporary: join(directory, DOWNLOAD_PREFIX + task.id),
      device,
    };
  };
  const pathOf = (name: string): string => dataDiskPath(name, directories.dataDisks);
  const { Block = [], Filesystem = [] } = Object.groupBy(task.dataDisks, ({ volumeMode }) => volumeMode);
  return [
    ...Block.map(({ name }) => describe(name, directories.stage, pathOf(name))),
    ...Filesystem.map(({ name }) => describe(name, pathOf(name))),
    ...(task.dataFiles ?? []).map((name) => ({ ...describe(name, directories.state), isBesideRoot: true })),
    ...(task.root ? [describe(undefined, directories.state)] : []),
  ];
}

/** Also removes what killed attempts have left. */
async function sortTargets(task: RestoreTask, targets: Target[]): Promise<{ pending: Target[]; kept: string[] }> {
  const pending: Target[] = [];
  const kept: string[] = [];
  let areDevicesWritten = false;
  for (const target of targets) {
    const { directory, device, file } = target;
    for (const name of await readdir(directory))
      if (name.startsWith(DOWNLOAD_PREFIX)) await removeTree(join(directory, name));
    if (device !== undefined || !(await hasDisk(target))) pending.push(target);
    else if (String(readShared(join(directory, markerFileOf(target)))) !== markerOf(task)) kept.push(file);
    else {
      // The earlier attempt may have been killed right after its rename.
      await fsync(directory);
      areDevicesWritten ||= file === ROOT_FILE;
    }
  }
  return { pending: pending.filter(({ device }) => device === undefined || !areDevicesWritten), kept };
}

async function hasDisk({ directory, file, isBesideRoot }: Target): Promise<boolean> {
  if (isBesideRoot) return existsSync(join(directory, file));
  if ((await readdir(directory)).some((name) => name.endsWith('.yielded'))) return true;
  const path = findRootDisk(directory)?.path;
  // `prepareDataDisk` also takes an empty disk.img for no disk.
  return path !== undefined && (path !== claimDisk(directory).path || (await stat(path)).size > 0);
}

async function checkRootSpace(
  { snapshot }: RestoreTask,
  targets: Target[],
  { restic, directories }: TaskContext,
): Promise<void> {
  const entries = (await restic.run(['ls', '--no-lock', snapshot])).split('\n');
  const bytes = entries
    .map((line) => parseJson<{ name?: string; size?: number }>(line))
    .reduce((sum, entry) => sum + (targets.some(({ file }) => file === entry?.name) ? (entry?.size ?? 0) : 0), 0);
  const shortage = findShortage(measureSpace(directories.state), bytes);
  if (shortage !== undefined) throw new AgentError('NoSpace', `${diskField(undefined)}: ${shortage.message}`);
}

async function download(
  snapshot: string,
  { field, files, temporary }: Target,
  { restic }: TaskContext,
  onProgress: (fraction: number) => void,
): Promise<void> {
  await mkdir(temporary, { recursive: true });
  // The extended attributes include the SELinux label of the pod that took the backup.
  const flags = ['--no-lock', '--sparse', '--verify', '--exclude-xattr=*', `--target=${temporary}`];
  const result = await restic.attempt(['restore', snapshot, ...flags, ...files.map((file) => `--include=/${file}`)], {
    onMessage: ({ percent_done = 0 }) => onProgress(percent_done),
  });
  if (result.code === EXIT.ok) return;
  if (await isFull(temporary))
    throw new AgentError('NoSpace', `${field}: the volume has no space for the disk of the backup`);
  if (result.code === EXIT.failed) for (const file of files) await readAgain(restic, snapshot, file, 0);
  throw errorOf(result);
}

async function checkDownload(target: Target, signal: AbortSignal): Promise<void> {
  const { field, file, files, temporary } = target;
  for (const name of files) {
    const path = join(temporary, name);
    if (!existsSync(path) || !(await lstat(path)).isFile())
      throw new AgentError(DAMAGED, `${field}: the snapshot has no regular file ${name}`);
    // Other pods get access to a claim through their fsGroup.
    await chmod(path, 0o660);
    await fsync(path);
  }
  const { format, virtualBytes } = await inspectImage(join(temporary, file), field);
  if (format !== 'qcow2') throw new AgentError('InvalidImage', `${field}: ${file} of the snapshot is not a qcow2 file`);
  await checkDeviceSize(target, virtualBytes, signal);
}

async function checkDeviceSize({ field, device }: Target, neededBytes: number, signal: AbortSignal): Promise<void> {
  if (device === undefined) return;
  const info = await runQemuImg(field, ['info', '-f', 'raw', '--output=json', device], signal);
  const bytes: number = JSON.parse(info)['virtual-size'];
  if (bytes < neededBytes)
    throw new AgentError(
      'DiskTooSmall',
      `${field}: the volume has ${bytes} bytes, but the backup needs ${neededBytes}`,
    );
}

async function install(task: RestoreTask, target: Target, signal: AbortSignal): Promise<void> {
  const { field, file, files, directory, temporary, device } = target;
  signal.throwIfAborted();
  if (device !== undefined) {
    await runQemuImg(
      field,
      ['convert', '-n', '-t', 'none', '-f', 'qcow2', '-O', 'raw', join(temporary, file), device],
      signal,
    );
    return fsync(device);
  }
  if (await hasDisk(target))
    throw new AgentError('DiskExists', `${field}: the volume got another disk during the restore, which was kept`);
  const variables = join(directory, VARIABLES_FILE);
  if (files.includes(UEFI_FILE)) await renameDurably(join(temporary, UEFI_FILE), variables);
  // The variables of a lost disk would make this one boot with UEFI.
  else if (file === ROOT_FILE) await rm(variables, { force: true });
  await writeFile(join(temporary, MARKER_FILE), markerOf(task), { flag: 'wx' });
  await renameDurably(join(temporary, MARKER_FILE), join(directory, markerFileOf(target)));
  await renameDurably(
    join(temporary, file),
    target.isBesideRoot ? join(directory, file) : rootDisk(directory, 'qcow2').path,
  );
}

async function runQemuImg(field: string, args: string[], signal: AbortSignal): Promise<string> {
  try {
    return (await promisify(execFile)('qemu-img', args, { signal })).stdout;
  } catch (error) {
    throw new AgentError('RestoreFailed', `${field}: ${messageOf(error).trim().split('\n').at(-1)}`);
  }
}
