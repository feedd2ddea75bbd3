/** The `busy-vm` part: a guest that runs fio migrates over a slow link, as a ComputeNode and in bare qemu. */
import { formatTable } from '../../cli/table.ts';
import type { Log } from '../../devstack/build.ts';
import type { Operator } from '../../devstack/operator.ts';
import { nodeAddresses } from '../../devstack/real-nodes/addresses.ts';
import {
  checkWritesScript,
  startWritesScript,
  WRITE_LOADS,
  WRITTEN_BYTES_SCRIPT,
  type WriteLoad,
} from '../../devstack/vm/busy-guest.ts';
import { runInGuest } from '../../devstack/vm/guest.ts';
import { GuestVm } from '../../devstack/vm/guest-vm.ts';
import { BUSY_GUEST_IMAGE, publishBusyGuest } from '../../devstack/vm/images.ts';
import { SLOW_LINK_MBIT, slowDownMigrations } from '../../devstack/vm/slow-link.ts';
import { startWatchdog } from '../../devstack/watchdog.ts';
import { BARE_GUEST_ADDRESS, enterNode } from '../vm/bare-qemu.ts';
import { type Baseline, moveBareLive } from './bare-move.ts';
import { type LiveMove, readDataBytes } from './instruments.ts';
import { DISK_GIB, prepareBaseline } from './measure.ts';
import { moveVmLive } from './vm-move.ts';

export interface BusyMove extends LiveMove {
  /** By the guest, from the request until the source is removed. */
  writtenBytes: number;
}

export interface BusyResult {
  /** On the disk, with fio's file. */
  dataBytes: number;
  loads: { name: string; bare: BusyMove; vm: BusyMove }[];
}

type RunScript = (script: string) => Promise<string>;

export async function measureBusyMigration(operator: Operator, log: Log): Promise<BusyResult> {
  const { stack } = operator;
  await publishBusyGuest(stack, { log });
  const spec = { image: { containerDisk: BUSY_GUEST_IMAGE }, network: { mode: 'Nat' }, root: { sizeGiB: DISK_GIB } };
  const vm = await GuestVm.create(stack, 'busy', spec);
  await vm.waitForBoot();
  await vm.run(`${startWritesScript(WRITE_LOADS.pages)} && ${checkWritesScript(WRITE_LOADS.pages)} && sync`);
  const watchdog = startWatchdog();
  try {
    const baseline = await prepareBaseline(stack, vm, watchdog);
    await vm.patchSpec({ powerState: 'Stopped' });
    await vm.waitForPhase('Stopped');
    for (const number of [1, 2]) await slowDownMigrations(enterNode(stack, nodeAddresses(number).name));
    const loads: BusyResult['loads'] = [];
    for (const [name, load] of Object.entries(WRITE_LOADS)) {
      log(`busy-vm: ${name}`);
      loads.push({ name, bare: await moveBare(baseline, load), vm: await moveVm(operator, vm, load) });
    }
    return { dataBytes: await readDataBytes(baseline.files.root), loads };
  } finally {
    watchdog.close();
  }
}

/** Starts the writes. The result ends them, and returns how much was written. @throws Error if the data is damaged. */
async function startWrites(run: RunScript, load: WriteLoad): Promise<(run: RunScript) => Promise<number>> {
  const before = Number(await run(`${startWritesScript(load)} && ${WRITTEN_BYTES_SCRIPT}`));
  return async (runAfter) => {
    const [written, ...check] = (await runAfter(`${WRITTEN_BYTES_SCRIPT}; echo; ${checkWritesScript(load)}`)).split(
      '\n',
    );
    if (check.join() !== 'intact') throw new Error(`fio's file is damaged:\n${check.join('\n')}`);
    return Number(written) - before;
  };
}

async function moveBare(baseline: Baseline, load: WriteLoad): Promise<BusyMove> {
  const runOn =
    (node: string): RunScript =>
    (script) =>
      runInGuest({ host: BARE_GUEST_ADDRESS, enter: [enterNode(baseline.stack, node)] }, script);
  let finish: Awaited<ReturnType<typeof startWrites>>;
  let writtenBytes = 0;
  const move = await moveBareLive(baseline, {
    async begin(node) {
      finish = await startWrites(runOn(node), load);
    },
    async end(node) {
      writtenBytes = await finish(runOn(node));
    },
  });
  return { ...move, writtenBytes };
}

async function moveVm(operator: Operator, vm: GuestVm, load: WriteLoad): Promise<BusyMove> {
  await vm.patchSpec({ powerState: 'Running' });
  await vm.waitForBoot();
  const run: RunScript = (script) => vm.run(script);
  const finish = await startWrites(run, load);
  let writtenBytes = 0;
  const move = await moveVmLive(operator, vm, async () => {
    writtenBytes = await finish(run);
  });
  return { ...move, writtenBytes };
}

export function formatBusyReport({ dataBytes, loads }: BusyResult): string {
  const mib = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(0)} MiB`;
  const row = (
    name: string,
    mover: string,
    { pauseMs, resumedSeconds, sentBytes, writtenBytes }: BusyMove,
  ): string[] => [
    name,
    mover,
    `${pauseMs.toFixed(0)} ms`,
    `${resumedSeconds.toFixed(0)} s`,
    mib(sentBytes),
    mib(writtenBytes),
    (sentBytes / (dataBytes + writtenBytes)).toFixed(2),
  ];
  return [
    `A guest under TCG with ${mib(dataBytes)} of data runs fio, and migrates at ${SLOW_LINK_MBIT} Mbit/s. The aims are a pause under 1 s, and a ratio of at most 2.`,
    formatTable(
      ['LOAD', 'MOVER', 'PAUSE', 'UNTIL IT RUNS', 'SENT', 'WRITTEN', 'SENT / (DATA + WRITTEN)'],
      loads.flatMap(({ name, bare, vm }) => [row(name, 'bare', bare), row(name, 'VM', vm)]),
    ),
  ].join('\n\n');
}
