/** The baseline: a move between two bare qemu processes. The source runs the agent's own QMP commands. */
import { randomBytes } from 'node:crypto';
import { rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Drive } from '../../../apps/vm-agent/transfer/drives.ts';
import { PSK_FILE } from '../../../apps/vm-agent/transfer/keys.ts';
import {
  connectDrives,
  finishMirrors,
  querySource,
  removeMirrors,
  startMigration,
  startMirrors,
  TLS_ID,
} from '../../../apps/vm-agent/transfer/source/qemu.ts';
import { nodeAddresses } from '../../devstack/real-nodes/addresses.ts';
import type { ContainerProcess } from '../../devstack/real-nodes/processes.ts';
import { run } from '../../devstack/run.ts';
import type { Devstack } from '../../devstack/stack.ts';
import type { Watchdog } from '../../devstack/watchdog.ts';
import { bareArguments } from '../vm/bare-qemu.ts';
import { type BareProcess, startBareProcess } from './bare-process.ts';
import { countSentBytes, findEventMs, type LiveMove, readSwitch } from './instruments.ts';

export interface Baseline {
  stack: Devstack;
  watchdog: Watchdog;
  /** The qemu of the ComputeNode, and copies of its files. */
  model: ContainerProcess;
  files: { root: string; config: string };
  diskGiB: number;
}

const [SOURCE, TARGET] = [nodeAddresses(1), nodeAddresses(2)];
const PORTS = { nbd: 29_700, migration: 29_701 };

const fileOf = ({ stack }: Baseline, node: string, drive: string): string =>
  join(stack.dir, `bare-${node}-${drive}.img`);

/** What a guest does around its move. Each function gets the node on which it runs. */
export interface GuestActivity {
  begin(node: string): Promise<void>;
  end(node: string): Promise<void>;
}

/** With an activity, the mirror makes the guest's writes wait for the target, which is qemu's way to keep up with them. */
export async function moveBareLive(baseline: Baseline, activity?: GuestActivity): Promise<LiveMove> {
  const source = await startSource(baseline, [...machine(baseline, SOURCE.name), '-serial', 'stdio']);
  await source.waitForGuest();
  await activity?.begin(SOURCE.name);
  const drives: Drive[] = ['root', 'config'];
  const { target, ...move } = await countSentBytes(baseline.stack, SOURCE.name, async () => {
    const requestedMs = Date.now();
    const args = [...machine(baseline, TARGET.name), '-serial', 'stdio', '-S', '-incoming', 'defer'];
    const target = await startTarget(baseline, args, drives);
    await target.qmp.execute('migrate-set-capabilities', { capabilities: [{ capability: 'events', state: true }] });
    await target.qmp.execute('migrate-set-parameters', { 'tls-creds': TLS_ID });
    await target.qmp.execute('migrate-incoming', { uri: `tcp:${TARGET.ip}:${PORTS.migration}` });
    await mirror(baseline, source, drives, activity !== undefined);
    await startMigration(source.qmp, TARGET.ip, PORTS.migration);
    await untilMigration(source, 'pre-switchover');
    await finish(source);
    await source.qmp.execute('migrate-continue', { state: 'pre-switchover' });
    await Promise.all([untilMigration(source, 'completed'), untilMigration(target, 'completed')]);
    await target.qmp.execute('nbd-server-stop');
    await target.qmp.execute('cont');
    await target.until(async () => findEventMs(target.events(), 'RESUME') !== undefined);
    await source.kill();
    rmSync(fileOf(baseline, SOURCE.name, 'root'));
    const endedSeconds = (Date.now() - requestedMs) / 1000;
    return { ...readSwitch(source.events(), target.events(), requestedMs), endedSeconds, target };
  });
  await activity?.end(TARGET.name);
  await target.kill();
  return move;
}

export async function moveBareStopped(baseline: Baseline): Promise<{ sentBytes: number }> {
  const diskOnly = (node: string): string[] => {
    const [program = '', ...args] = machine(baseline, node);
    const root = args.find((arg) => arg.includes('"node-name":"root"')) ?? '';
    return [program, '-nodefaults', '-display', 'none', '-machine', 'none', '-blockdev', root];
  };
  const source = await startSource(baseline, diskOnly(SOURCE.name));
  const target = await startTarget(baseline, diskOnly(TARGET.name), ['root']);
  return countSentBytes(baseline.stack, SOURCE.name, async () => {
    await mirror(baseline, source, ['root'], false);
    await finish(source);
    await Promise.all([source.kill(), target.kill()]);
    return {};
  });
}

/** `copyFile` would fill the holes of the config drive, and qemu would then send them. */
export const copySparse = (from: string, to: string): Promise<string> => run('cp', [from, to]);

const machine = (baseline: Baseline, node: string): string[] =>
  bareArguments(baseline.model, (drive) => fileOf(baseline, node, drive));

async function startSource(baseline: Baseline, args: string[]): Promise<BareProcess> {
  const { stack, watchdog, files } = baseline;
  rmSync(fileOf(baseline, TARGET.name, 'root'), { force: true });
  for (const [drive, path] of Object.entries(files)) await copySparse(path, fileOf(baseline, SOURCE.name, drive));
  // Otherwise the copy would be written out during the move.
  await run('sync', [fileOf(baseline, SOURCE.name, 'root')]);
  writeFileSync(join(stack.dir, PSK_FILE), `qemu:${randomBytes(32).toString('hex')}\n`);
  const source = await startBareProcess(stack, watchdog, SOURCE.name, args);
  await addTls(baseline, source, 'client');
  return source;
}

async function startTarget(baseline: Baseline, args: string[], drives: Drive[]): Promise<BareProcess> {
  const { stack, watchdog, files, diskGiB } = baseline;
  const config = fileOf(baseline, TARGET.name, 'config');
  await run('qemu-img', ['create', '-f', 'qcow2', fileOf(baseline, TARGET.name, 'root'), `${diskGiB}G`]);
  writeFileSync(config, '');
  truncateSync(config, statSync(files.config).size);
  const target = await startBareProcess(stack, watchdog, TARGET.name, args);
  await addTls(baseline, target, 'server');
  const addr = { type: 'inet', data: { host: TARGET.ip, port: String(PORTS.nbd) } };
  await target.qmp.execute('nbd-server-start', { addr, 'tls-creds': TLS_ID });
  // The guest's own node of the config drive is read-only.
  const writable = {
    'node-name': 'writable-config',
    driver: 'file',
    filename: config,
    locking: 'off',
    discard: 'unmap',
  };
  await target.qmp.execute('blockdev-add', writable);
  for (const name of drives) {
    const node = name === 'config' ? writable['node-name'] : name;
    await target.qmp.execute('block-export-add', { type: 'nbd', id: name, name, 'node-name': node, writable: true });
  }
  return target;
}

const addTls = ({ stack }: Baseline, { qmp }: BareProcess, endpoint: 'client' | 'server'): Promise<unknown> =>
  qmp.execute('object-add', { 'qom-type': 'tls-creds-psk', id: TLS_ID, endpoint, dir: stack.dir });

async function mirror({ diskGiB }: Baseline, source: BareProcess, drives: Drive[], blocks: boolean): Promise<void> {
  await connectDrives(source.qmp, drives, TARGET.ip, PORTS.nbd);
  const blocking = { sync: 'top', 'copy-mode': 'write-blocking', 'auto-dismiss': false };
  const root = { 'job-id': 'outgoing-root', device: 'root', target: 'outgoing-root' };
  if (blocks) await source.qmp.execute('blockdev-mirror', { ...blocking, ...root });
  await startMirrors(source.qmp, drives, diskGiB * 2 ** 30);
  await untilMirrors(source, 'ready');
}

async function finish(source: BareProcess): Promise<void> {
  await finishMirrors(source.qmp, (await querySource(source.qmp)).jobs);
  await untilMirrors(source, 'concluded');
  await removeMirrors(source.qmp);
}

const untilMirrors = ({ qmp, until }: BareProcess, state: string): Promise<void> =>
  until(async () => {
    const jobs = await qmp.execute<{ status: string; error?: string }[]>('query-jobs');
    const error = jobs.find((job) => job.error)?.error;
    if (error !== undefined) throw new Error(`the mirror of bare qemu failed: ${error}`);
    return jobs.every((job) => job.status === state);
  });

const untilMigration = ({ events, until }: BareProcess, status: string): Promise<void> =>
  until(async () => {
    const hasBeen = (each: string): boolean => events().includes(`"event": "MIGRATION", "data": {"status": "${each}"}`);
    if (hasBeen('failed')) throw new Error('the migration of bare qemu failed');
    return hasBeen(status);
  });
