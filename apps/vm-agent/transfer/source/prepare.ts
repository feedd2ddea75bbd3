/** The source's actions before it copies. */

import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { basename, join } from 'node:path';
import { AgentError } from '../../../agent-common/failure.ts';
import { carryMedium } from '../../cdrom/boot-medium.ts';
import { queryMedium } from '../../cdrom/drive.ts';
import { checkDisk } from '../../disk/check.ts';
import { diskField } from '../../disk/data-disks.ts';
import { dataFile, listDataFiles } from '../../disk/data-files.ts';
import { inspectImage } from '../../disk/inspect.ts';
import { findRootDisk } from '../../disk/root-disk.ts';
import { isBesideRoot } from '../../qemu/data-disks.ts';
import { VARIABLES_FILE } from '../../qemu/firmware.ts';
import { findLiveBlocker } from '../../qemu/live-blocker.ts';
import { QmpRefusal } from '../../qemu/qmp.ts';
import { drivesOf, type Offer, parseEndpoint } from '../details.ts';
import { type Drive, FIXED_DRIVES, openDataDrives, queryNodes } from '../drives.ts';
import { queryCpuFeatures, queryCpuFlags, readHardware } from '../hardware.ts';
import { HELPER_ID, helperArguments, ignoreRefusal } from '../helper.ts';
import { isSigned, publicKeyOf, writeTlsCredentials } from '../keys.ts';
import { isNbdServerAlive } from '../peer-call.ts';
import type { Context } from '../types.ts';
import { enter } from './decide.ts';
import { unreachable } from './failures.ts';
import { connectDrives, startMirrors, TLS_ID } from './qemu.ts';
import type { SourceAttempt } from './types.ts';

const MAX_CARRIED_MESSAGE_LENGTH = 1000;

/** The guest's qemu, or a helper if the VM is off. */
export async function chooseProcess(attempt: SourceAttempt, context: Context): Promise<SourceAttempt> {
  const { power, machine, directories } = context;
  if (power.boot) {
    const blocker = attempt.mode === 'Live' && findLiveBlocker(machine.launcher.readArguments(power.boot.id));
    if (blocker) throw new AgentError(blocker.reason, blocker.message);
    return { ...attempt, processId: power.boot.id };
  }
  const disk = findRootDisk(directories.state);
  if (!disk) throw new Error('The root disk was removed');
  // A disk from a claim may never have been checked, and qemu opens the files that a header names.
  if (disk.format === 'qcow2') await inspectImage(disk.path, 'spec.root');
  const path = join(directories.state, VARIABLES_FILE);
  const variables = existsSync(path) ? path : undefined;
  const input = { runDirectory: directories.run, disk, variables, isReadOnly: true };
  machine.launcher.queue(HELPER_ID, helperArguments(input), []);
  return { ...attempt, processId: HELPER_ID };
}

/** The directory decides, and not the definition, which lacks removed disks, and in a mover all of them. */
async function openDataFiles({ processId }: SourceAttempt, { machine, directories }: Context): Promise<Drive[]> {
  const { dataDisks = [] } = processId === HELPER_ID ? {} : readHardware(machine.launcher.readArguments(processId!));
  const attached = dataDisks.filter(isBesideRoot).map(({ name }) => name);
  const idle = (await listDataFiles(directories.state)).filter((name) => !attached.includes(name));
  for (const name of idle) await checkDisk(dataFile(directories.state, name), diskField(name), true);
  const drives = [...attached.map((name): Drive => `data-${name}`), ...idle.map((name): Drive => `idle-${name}`)];
  await openDataDrives(machine.qmp, drives, directories.state, true);
  return drives;
}

export async function makeOffer(attempt: SourceAttempt, context: Context): Promise<SourceAttempt> {
  // A backup in a claim has only the root disk.
  const dataDrives = attempt.mode === 'Copy' ? [] : await openDataFiles(attempt, context);
  const nodes = await queryNodes(context.machine.qmp);
  const isLive = attempt.mode === 'Live';
  // Each boot writes its own config drive, so only a guest that keeps running needs the old one.
  const drives: string[] = FIXED_DRIVES.filter((drive) => drive !== 'config' || isLive);
  const copied = nodes.filter((node) => drives.includes(node['node-name']));
  const root = copied.find((node) => node['node-name'] === 'root');
  const disks = (['root', ...dataDrives] as const).map((drive) => {
    const { image } = nodes.find((node) => node['node-name'] === drive)!;
    // Snapshots in a qcow2 file are not copied.
    return {
      drive,
      bytes: image['virtual-size'],
      allocated: Math.min(image['actual-size'] ?? 0, image['virtual-size']),
    };
  });
  const offer: Offer = {
    publicKey: publicKeyOf(attempt.privateKey),
    format: root?.drv === 'qcow2' ? 'qcow2' : 'raw',
    bytes: { root: 0, ...Object.fromEntries(copied.map((node) => [node['node-name'], node.image['virtual-size']])) },
    dataDrives: dataDrives.length > 0 ? disks.slice(1).map(({ drive, bytes }) => ({ drive, bytes })) : undefined,
    allocatedBytes: disks.reduce((sum, { allocated }) => sum + allocated, 0),
    move: attempt.mode === 'Copy' ? undefined : describeMigration(context),
    live: isLive ? await describeGuest(attempt.processId!, context) : undefined,
  };
  const diskBytes = disks.reduce((sum, { bytes }) => sum + bytes, 0);
  const offered = { ...attempt, details: JSON.stringify(offer), drives: drivesOf(offer), diskBytes };
  return enter(offered, 'offered', Date.now());
}

function describeMigration({ power, status }: Context): Offer['move'] {
  const { sequence, restart, bootCount, crashCount, isHalted, dataDisks } = power;
  const { hasFailedProbe, quickReboots, hasDiskBooted } = power;
  const bootHistory = { hasFailedProbe, quickReboots, hasDiskBooted };
  const { configDriveSha256, rootSizeGiB, firmware, lastFreeze } = status;
  const message = power.lastExit?.message?.slice(0, MAX_CARRIED_MESSAGE_LENGTH);
  const lastExit = power.lastExit && { reason: power.lastExit.reason, message };
  return {
    power: { sequence, restart, bootCount, crashCount, isHalted, lastExit, dataDisks, ...bootHistory },
    status: { configDriveSha256, rootSizeGiB, firmware, lastFreeze },
  };
}

async function describeGuest(bootId: number, { machine, power }: Context): Promise<Offer['live']> {
  const cd = await queryMedium(machine.qmp);
  return {
    hardware: readHardware(machine.launcher.readArguments(bootId)),
    cpuFeatures: await queryCpuFeatures(machine.qmp),
    cpuFlags: await queryCpuFlags(machine.qmp),
    uptimeMs: Math.max(0, Date.now() - (power.boot?.startedAtMs ?? Date.now())),
    cd: cd && basename(cd),
    medium: carryMedium(power.boot),
  };
}

/** Remembers the target, once it has shown that it has this attempt's keys. */
export function meetTarget(attempt: SourceAttempt, { request }: Context): SourceAttempt {
  const { details, address = '' } = request?.transfer?.peer ?? {};
  if (!isIP(address)) throw new AgentError('InvalidPeer', "The target's pod has no IP address");
  const target = { ...parseEndpoint(details), address };
  const met = { ...attempt, target, peerKey: target.publicKey };
  if (!isSigned(met, 'listening', target.signature))
    throw new AgentError(
      'KeyMismatch',
      'The target has other keys than the source, as after a restart of a node. Try again',
    );
  return enter(met, 'offered', Date.now());
}

/** qemu is only told to connect to a server that answers, because the guest's I/O waits meanwhile. */
export async function connect(attempt: SourceAttempt, { machine, directories }: Context): Promise<SourceAttempt> {
  const { address, nbdPort } = attempt.target!;
  if (!(await isNbdServerAlive(address, nbdPort, 1000))) return attempt;
  const credentials = writeTlsCredentials(attempt, directories.run, TLS_ID, 'client');
  await machine.qmp.execute('object-add', credentials).catch(ignoreRefusal);
  await connectDrives(machine.qmp, attempt.drives!, address, nbdPort).catch((error) => {
    if (!(error instanceof QmpRefusal)) throw error;
    const { reason, message } = unreachable(attempt);
    throw new AgentError(reason, `${message} (${error.message})`);
  });
  await startMirrors(machine.qmp, attempt.drives!, attempt.diskBytes!);
  return enter(attempt, 'mirroring', Date.now());
}
