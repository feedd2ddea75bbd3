/** Creates the target's files, and queues the qemu that receives into them. */
import { rm, truncate, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { AgentError } from '../../../agent-common/failure.ts';
import { cdromArguments } from '../../cdrom/drive.ts';
import { createQcow2, type PreparedDisk } from '../../disk/data-disks.ts';
import { dataFile } from '../../disk/data-files.ts';
import { type RootDisk, supportsDirectIo } from '../../disk/root-disk.ts';
import { guestAgentArguments } from '../../guest-agent/port.ts';
import { networkArguments } from '../../network/card.ts';
import { INITIAL_STATE } from '../../power/types.ts';
import {
  configDrivePath,
  controlArguments,
  machineArguments,
  TABLET,
  vncArguments,
  WATCHDOG,
} from '../../qemu/arguments.ts';
import { dataDiskArguments } from '../../qemu/data-disks.ts';
import { uefiFirmware, VARIABLES_FILE } from '../../qemu/firmware.ts';
import { hostCpus } from '../../qemu/numa.ts';
import { type Offer, parseOffer } from '../details.ts';
import type { DiskRecord } from '../disk-record.ts';
import { dataDiskOfDrive } from '../drives.ts';
import { HELPER_ID, helperArguments } from '../helper.ts';
import type { Context } from '../types.ts';
import { keepsCd } from './cd.ts';
import { findGuestDisks, requireGuestDisks } from './data-disks.ts';
import type { TargetAttempt } from './decide.ts';
import { findShortage, measureSpace } from './space.ts';

export async function prepare(attempt: TargetAttempt, record: DiskRecord, context: Context): Promise<TargetAttempt> {
  const { directories, machine, definition, power, request } = context;
  const offer = parseOffer(request?.transfer?.peer?.details);
  const { bytes, live } = offer;
  if ((attempt.mode === 'Live') !== (live !== undefined) || (attempt.mode === 'Copy') !== (offer.move === undefined))
    throw new AgentError('InvalidPeer', `The source is not in mode ${attempt.mode}`);
  const claims = offer.move?.power.dataDisks ?? [];
  const targetDisks = { mounted: definition.dataDisks ?? [], claims, parent: directories.dataDisks };
  if (attempt.mode === 'Restart') requireGuestDisks(targetDisks);
  const dataFiles = (offer.dataDrives ?? []).map(({ drive, bytes }) => ({
    path: dataFile(directories.state, dataDiskOfDrive(drive)!).path,
    bytes,
  }));
  await record.createIncoming(
    attempt.id,
    dataFiles.map(({ path }) => basename(path)),
  );
  const shortage = findShortage(measureSpace(directories.state), offer.allocatedBytes);
  if (shortage) throw new AgentError(shortage.reason, shortage.message!);
  const disk = { path: record.incomingPath(attempt.id), format: offer.format };
  if (disk.format === 'raw') await truncate(disk.path, bytes.root);
  else await createQcow2(disk.path, bytes.root);
  for (const file of dataFiles) await createQcow2(file.path, file.bytes);
  const dataDisks = await findGuestDisks(live?.hardware.dataDisks ?? [], targetDisks, directories.state);
  const variables = await replaceFile(join(directories.state, VARIABLES_FILE), bytes['uefi-variables']);
  await replaceFile(configDrivePath(directories.run), bytes.config);
  const processId = live ? power.lastBootId + 1 : HELPER_ID;
  const qemuArguments = live
    ? await guestArguments(live, disk, dataDisks, context)
    : helperArguments({ runDirectory: directories.run, disk, variables, isReadOnly: false });
  machine.launcher.queue(processId, qemuArguments, live ? hostCpus(definition) : []);
  await inheritPower(offer, processId, context);
  return { ...attempt, stage: 'launched', offer, peerKey: offer.publicKey, processId };
}

/** Leaves an empty sparse file of that size, or none. */
async function replaceFile(path: string, bytes: number | undefined): Promise<string | undefined> {
  await rm(path, { force: true });
  if (bytes === undefined) return undefined;
  await writeFile(path, '', { flag: 'wx' });
  await truncate(path, bytes);
  return path;
}

/** This precedes the commit, so an accepted disk always has its power state, and saving it is no part of the pause. */
async function inheritPower({ move, live }: Offer, id: number, { power, savePower }: Context): Promise<void> {
  if (!move) return;
  const boot = live && { id, sequence: move.power.sequence, startedAtMs: Date.now() - live.uptimeMs, ...live.medium };
  await savePower({ ...INITIAL_STATE, ...move.power, lastBootId: Math.max(id, power.lastBootId), boot }, move.status);
}

/** The guest's devices are the source's. The NUMA binding and the network's backend are this pod's. */
async function guestArguments(
  live: NonNullable<Offer['live']>,
  disk: RootDisk,
  dataDisks: PreparedDisk[],
  context: Context,
): Promise<string[]> {
  const { directories, definition, accelerator, machine } = context;
  const { hardware } = live;
  const { vcpus, memoryMiB, copiesScreenToSerial } = hardware;
  if (hardware.accelerator !== accelerator)
    throw mismatch('CpuMismatch', `The guest runs with ${hardware.accelerator}, but the target has ${accelerator}`);
  if (vcpus !== definition.vcpus || memoryMiB > definition.memoryMiB)
    throw mismatch('MachineMismatch', `The target's pod is not sized for ${vcpus} vCPUs and ${memoryMiB} MiB`);
  const network = await machine.openNetwork(definition);
  for (const card of [{ ...hardware, slot: 0 }, ...(hardware.extraCards ?? [])]) {
    const here = (
      card.slot === 0 ? network : network.extra.find(({ slot, mac }) => slot === card.slot && mac === card.mac)
    )?.mtu;
    const problem = `The card ${card.mac} has an MTU of ${card.mtu}, but the target ${here ? `only ${here}` : 'lacks its network'}`;
    if ((here ?? 0) < card.mtu) throw mismatch('NetworkMismatch', problem);
  }
  const devices = machineArguments({
    definition: { ...hardware, numa: definition.numa },
    accelerator,
    firmware: hardware.isUefi ? uefiFirmware(directories) : { type: 'BIOS', copiesScreenToSerial },
    disk,
    useDirectIo: supportsDirectIo(disk),
    configDrive: configDrivePath(directories.run),
    networkArguments: networkArguments(network.netdev, hardware),
    videoMemoryMiB: hardware.videoMemoryMiB,
    hasSerialNumber: hardware.hasSerialNumber ?? false,
  });
  return [
    devices,
    // With `-incoming`, qemu neither locks nor writes those in claims yet.
    dataDiskArguments(dataDisks, hardware.diskBus),
    hardware.hasCdromDrive ? cdromArguments({ path: keepsCd(live, context) ? machine.cdrom.path : undefined }) : [],
    machine.launcher.hasVnc() ? vncArguments(directories.run) : [],
    hardware.hasTablet ? ['-device', TABLET] : [],
    hardware.hasWatchdog ? ['-global', WATCHDOG] : [],
    hardware.hasGuestAgentPort ? guestAgentArguments(directories.run) : [],
    controlArguments(directories.run),
    ['-incoming', 'defer'],
  ].flat();
}

export const mismatch = (reason: string, problem: string): AgentError =>
  new AgentError(reason, `${problem}. Choose another node, or move the VM with a restart`);
