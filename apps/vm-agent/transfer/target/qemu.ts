/** The QMP commands of the target. Each function can be repeated after it was cut short. */

import { randomInt } from 'node:crypto';
import { AGENT_PORT, RESERVED_PORTS } from '../../../../core/compute-node/pod-network.ts';
import { AgentError, messageOf } from '../../../agent-common/failure.ts';
import { configDrivePath } from '../../qemu/arguments.ts';
import type { QmpClient } from '../../qemu/qmp.ts';
import { drivesOf, type Endpoint, type Offer } from '../details.ts';
import { closeIdleDrives, openDataDrives } from '../drives.ts';
import { differingFeatures, differingFlags, queryCpuFeatures, queryCpuFlags } from '../hardware.ts';
import { ignoreRefusal, tcpUri } from '../helper.ts';
import { publicKeyOf, sign, writeTlsCredentials } from '../keys.ts';
import type { Context } from '../types.ts';
import type { TargetAttempt } from './decide.ts';
import { mismatch } from './prepare.ts';

const TLS_ID = 'incoming-tls';
/** The guest's node of the config drive is read-only, so the export needs another one for the same file. */
const CONFIG_NODE = 'incoming-config';

/**
 * Without `late-block-activate`, qemu takes the data disks as soon as the memory has arrived. That precedes the commit, so
 * it would lock out a source that has to resume. With it, only `cont` takes them.
 */
const MIGRATION_CAPABILITIES: readonly string[] = ['events', 'late-block-activate'];

interface Migration {
  status?: string;
  'socket-address'?: { port: string }[];
}

export async function listen(attempt: TargetAttempt, context: Context): Promise<TargetAttempt> {
  const { directories, request } = context;
  const { qmp } = context.machine;
  const offer = attempt.offer!;
  if (offer.live) {
    await compareCpus(offer.live, qmp);
    if (!(await pin(attempt.processId!, context))) return attempt;
  }
  const host = context.listen.host ?? (request?.transfer?.peer?.address.includes(':') ? '::' : '0.0.0.0');
  await qmp.execute('object-add', writeTlsCredentials(attempt, directories.run, TLS_ID, 'server')).catch(ignoreRefusal);
  await qmp.execute('nbd-server-stop').catch(ignoreRefusal);
  const nbdPort = await onFreePort((port) =>
    qmp.execute('nbd-server-start', {
      addr: { type: 'inet', data: { host, port: String(port) } },
      'tls-creds': TLS_ID,
    }),
  );
  await openDataDrives(qmp, drivesOf(offer), directories.state, false);
  for (const drive of drivesOf(offer)) {
    const config = { driver: 'file', filename: configDrivePath(directories.run), locking: 'off', discard: 'unmap' };
    if (drive === 'config')
      await qmp.execute('blockdev-add', { ...config, 'node-name': CONFIG_NODE }).catch(ignoreRefusal);
    const node = drive === 'config' ? CONFIG_NODE : drive;
    await qmp.execute('block-export-add', { type: 'nbd', id: drive, name: drive, 'node-name': node, writable: true });
  }
  const endpoint: Endpoint = {
    publicKey: publicKeyOf(attempt.privateKey),
    signature: sign(attempt, 'listening'),
    agentPort: context.listen.port,
    nbdPort,
    migrationPort: offer.live && (await listenForMigration(qmp, host)),
  };
  return { ...attempt, stage: 'listening', details: JSON.stringify(endpoint) };
}

async function compareCpus({ cpuFeatures, cpuFlags }: NonNullable<Offer['live']>, qmp: QmpClient): Promise<void> {
  const flags = differingFlags(cpuFlags, await queryCpuFlags(qmp));
  const words = differingFeatures(cpuFeatures, await queryCpuFeatures(qmp));
  if (flags.length + words.length === 0) return;
  const names = flags.length > 0 ? flags.join(', ') : `CPUID ${words.join(', ')}`;
  throw mismatch('CpuMismatch', `The target's CPU has other features than the guest's (${names})`);
}

/** Returns whether the vCPUs are where the definition wants them. */
async function pin(bootId: number, { machine, definition, power }: Context): Promise<boolean> {
  const cpus = definition.numa?.pinnedCPUs;
  const result = machine.launcher.pinResult(bootId);
  if (!cpus || result === 'pinned') return true;
  if (result === 'failed')
    throw new AgentError('NumaNoFit', `spec.numa.pinCPUs: the pod may not use all of CPUs ${cpus}`);
  await machine.perform('pin', bootId, definition, power);
  return false;
}

async function listenForMigration(qmp: QmpClient, host: string): Promise<number> {
  const [address] = (await qmp.execute<Migration>('query-migrate'))['socket-address'] ?? [];
  if (address) return Number(address.port);
  const capabilities = MIGRATION_CAPABILITIES.map((capability) => ({ capability, state: true }));
  await qmp.execute('migrate-set-capabilities', { capabilities });
  await qmp.execute('migrate-set-parameters', { 'tls-creds': TLS_ID });
  return onFreePort((port) => qmp.execute('migrate-incoming', { uri: tcpUri(host, port) }));
}

/** With a TAP device, other ports lead to the guest. The agent's own connections use these too. */
export async function onFreePort(bind: (port: number) => Promise<unknown>): Promise<number> {
  for (let attemptsLeft = 100; ; attemptsLeft--) {
    const port = randomInt(RESERVED_PORTS.first, AGENT_PORT);
    try {
      await bind(port);
      return port;
    } catch (error) {
      if (attemptsLeft === 0 || !messageOf(error).includes('Address already in use')) throw error;
    }
  }
}

export const hasGuestArrived = async (qmp: QmpClient): Promise<boolean> =>
  (await qmp.execute<Migration>('query-migrate')).status === 'completed';

export async function resumeGuest(qmp: QmpClient): Promise<void> {
  await qmp.execute('nbd-server-stop').catch(ignoreRefusal);
  const { status } = await qmp.execute<{ status: string }>('query-status');
  if (status === 'paused') await qmp.execute('cont');
  // qemu's own announcements began when the memory arrived, and may have ended before the commit.
  await qmp.execute('announce-self', { initial: 50, max: 550, rounds: 5, step: 100 });
  await qmp.execute('blockdev-del', { 'node-name': CONFIG_NODE }).catch(ignoreRefusal);
  await closeIdleDrives(qmp);
  await qmp.execute('object-del', { id: TLS_ID }).catch(ignoreRefusal);
}
