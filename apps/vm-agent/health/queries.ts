/**
 * Reads the state of the guest's virtual hardware, which its unprivileged users cannot fake as they can its console.
 * Output that this file does not recognize counts as healthy.
 */
import { EXTRA_CARD_ID } from '../network/card.ts';
import type { GuestSigns } from '../power/types.ts';
import { askMonitor, type Monitor } from '../qemu/qmp.ts';

/** The bit of EFLAGS that allows interrupts. */
const INTERRUPT_FLAG = 0x200;

/** A working guest costs one query of one vCPU. */
export async function areCpusStopped(qmp: Monitor): Promise<boolean> {
  if (!(await isCpuStopped(qmp, 0))) return false;
  const { length } = await qmp.execute<unknown[]>('query-cpus-fast');
  for (let cpu = 1; cpu < length; cpu++) if (!(await isCpuStopped(qmp, cpu))) return false;
  return true;
}

async function isCpuStopped(qmp: Monitor, cpu: number): Promise<boolean> {
  const registers = await askMonitor(qmp, 'info registers', cpu);
  const [, address = '', flags = '', halted] = /IP=(\w+) [ER]FL=(\w+) .* HLT=(\d)/.exec(registers) ?? [];
  if (halted === '1' && (Number.parseInt(flags, 16) & INTERRUPT_FLAG) === 0) return true;
  // After a panic, Linux turns the interrupt controller off and spins. A guest that polls does so at other addresses.
  if (halted !== '0' || !/^ffffffff[0-9a-f]{8}$/.test(address)) return false;
  const controller = await askMonitor(qmp, 'info lapic', cpu);
  return /^SPIV.* APIC disabled/m.test(controller) && /^LVT0.* masked/m.test(controller);
}

/** Of the first card. Neither firmware drives the card, and a driver offers receive buffers only once the interface is up. */
export async function queryNetwork(qmp: Monitor): Promise<GuestSigns['network']> {
  const devices = await qmp.execute<{ name: string; path: string }[]>('x-query-virtio');
  const path = devices.find(({ name, path }) => name === 'virtio-net' && !path.includes(EXTRA_CARD_ID))?.path;
  if (path === undefined) return queryE1000(qmp);
  const queue = await qmp.execute<{ 'vring-avail': number }>('x-query-virtio-queue-status', { path, queue: 0 });
  const ring = queue['vring-avail'];
  if (ring === 0) return 'noDriver';
  // The ring's counter wraps around, so this reads the first two entries too.
  return /: 0x0000 0x0000 0x0000\s*$/.test(await askMonitor(qmp, `xp /3hx ${ring + 2}`)) ? 'down' : 'up';
}

interface PciDevice {
  qdev_id?: string;
  id: { vendor: number; device: number };
  regions: { bar: number; address: number }[];
}

const E1000 = { vendor: 0x8086, device: 0x100e };
/** Reading these has no effect on the card. */
const E1000_REGISTERS = { bufferAllocation: 0x1000, receiveRingLength: 0x2808 };
/** A driver writes this register when it first resets the card. */
const INITIAL_BUFFER_ALLOCATION = 0x0010_0030;

async function queryE1000(qmp: Monitor): Promise<GuestSigns['network']> {
  const buses = await qmp.execute<{ devices: PciDevice[] }[]>('query-pci');
  const card = buses[0]?.devices.find(
    ({ id, qdev_id: name }) =>
      id.vendor === E1000.vendor && id.device === E1000.device && !name?.startsWith(EXTRA_CARD_ID),
  );
  const address = card?.regions.find(({ bar }) => bar === 0)?.address;
  if (address === undefined) return undefined;
  // The registers have no address until the firmware or a driver enables the card.
  if (address < 0) return 'noDriver';
  const read = async (register: number): Promise<number> =>
    Number(/: (0x\w+)\s*$/.exec(await askMonitor(qmp, `xp /1wx ${address + register}`))?.[1]);
  if ((await read(E1000_REGISTERS.receiveRingLength)) !== 0) return 'up';
  return (await read(E1000_REGISTERS.bufferAllocation)) === INITIAL_BUFFER_ALLOCATION ? 'noDriver' : 'down';
}
