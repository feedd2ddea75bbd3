/** The virtual hardware of a running guest, which the target of a live migration must repeat exactly. */
import type { NodeReport } from '../../../core/compute-node/protocol.ts';
import { hasCdromDrive } from '../cdrom/drive.ts';
import { GUEST_AGENT_PORT } from '../guest-agent/port.ts';
import { type Card, readCard } from '../network/card.ts';
import { firmwareOf, TABLET, WATCHDOG } from '../qemu/arguments.ts';
import { type GuestDataDisk, readDataDisks } from '../qemu/data-disks.ts';
import { diskBusOf } from '../qemu/disk-devices.ts';
import { valuesOf } from '../qemu/live-blocker.ts';
import type { QmpClient } from '../qemu/qmp.ts';
import { guestOSOf } from '../qemu/windows.ts';

export interface Hardware extends Card {
  accelerator: NodeReport['accelerator'];
  cpuModel?: string;
  vcpus: number;
  memoryMiB: number;
  uuid: string;
  isUefi: boolean;
  copiesScreenToSerial: boolean;
  hasTablet: boolean;
  hasWatchdog: boolean;
  hasGuestAgentPort: boolean;
  videoMemoryMiB: number;
  /** Absent for virtio. */
  diskBus?: 'SATA';
  guestOS?: 'Windows';
  hasCdromDrive?: boolean;
  /** Absent for a guest that 0.9 or earlier has booted. */
  hasSerialNumber?: boolean;
  /** Those in claims are not copied. Absent if there is none. */
  dataDisks?: GuestDataDisk[];
}

/** By CPUID leaf and register. */
export type CpuFeatures = Record<string, number>;

/** The definition may have changed since the boot, and the arguments differ between agent versions. */
export function readHardware(qemuArguments: readonly string[]): Hardware {
  const first = (option: string): string => valuesOf(qemuArguments, option)[0] ?? '';
  const devices = valuesOf(qemuArguments, '-device');
  const memory = first('-m');
  const dataDisks = readDataDisks(valuesOf(qemuArguments, '-blockdev')).map(({ name, file }) => ({ name, file }));
  return {
    accelerator: first('-accel') === 'kvm' ? 'kvm' : 'tcg',
    cpuModel: /^(.+),enforce(,|$)/.exec(first('-cpu'))?.[1],
    vcpus: Number.parseInt(first('-smp'), 10),
    memoryMiB: Math.floor(Number.parseInt(memory, 10) / (memory.endsWith('k') ? 1024 : 1)),
    uuid: first('-uuid'),
    isUefi: firmwareOf(qemuArguments) === 'UEFI',
    copiesScreenToSerial: valuesOf(qemuArguments, '-machine').includes('graphics=off'),
    hasTablet: devices.includes(TABLET),
    hasWatchdog: valuesOf(qemuArguments, '-global').includes(WATCHDOG),
    hasGuestAgentPort: devices.includes(GUEST_AGENT_PORT),
    videoMemoryMiB: Number(/^VGA,.*vgamem_mb=(\d+)/m.exec(devices.join('\n'))?.[1]),
    ...readCard(devices),
    diskBus: diskBusOf(qemuArguments),
    guestOS: guestOSOf(qemuArguments),
    hasCdromDrive: hasCdromDrive(qemuArguments) || undefined,
    hasSerialNumber: first('-smbios') !== '' || undefined,
    dataDisks: dataDisks.length > 0 ? dataDisks : undefined,
  };
}

interface FeatureWord {
  'cpuid-input-eax': number;
  'cpuid-input-ecx'?: number;
  'cpuid-register': string;
  features: number;
}

async function readCpuProperty<T>(qmp: Pick<QmpClient, 'execute'>, property: string): Promise<T> {
  const [cpu] = await qmp.execute<{ 'qom-path': string }[]>('query-cpus-fast');
  return qmp.execute<T>('qom-get', { path: cpu?.['qom-path'], property });
}

/** Leaves out the words that are zero, because qemu versions differ in which ones they list. */
export async function queryCpuFeatures(qmp: Pick<QmpClient, 'execute'>): Promise<CpuFeatures> {
  const words = await readCpuProperty<FeatureWord[]>(qmp, 'feature-words');
  const nameOf = (word: FeatureWord): string =>
    `${word['cpuid-input-eax'].toString(16)}.${word['cpuid-input-ecx'] ?? 0}.${word['cpuid-register']}`;
  return Object.fromEntries(
    words.filter(({ features }) => features !== 0).map((word) => [nameOf(word), word.features]),
  );
}

/** qemu does not compare them, and a guest dies when it uses an instruction that has gone. */
export const differingFeatures = (source: CpuFeatures, target: CpuFeatures): string[] =>
  Object.keys({ ...source, ...target }).filter((word) => source[word] !== target[word]);

/**
 * The names of the features that the guest's model has on this node. Unlike the CPUID words, they include those in
 * model-specific registers, such as `mds-no`, by which a guest chooses its mitigations when it boots.
 */
export async function queryCpuFlags(qmp: Pick<QmpClient, 'execute'>): Promise<string[]> {
  const name = (await readCpuProperty<string>(qmp, 'type')).replace(/-x86_64-cpu$/, '');
  const query = { type: 'static', model: { name } };
  const { model } = await qmp.execute<{ model: { props: Record<string, unknown> } }>(
    'query-cpu-model-expansion',
    query,
  );
  return Object.keys(model.props).filter((flag) => model.props[flag] === true);
}

/** An added flag counts too, because some, such as `rsba`, announce a weakness. */
export const differingFlags = (source: readonly string[], target: readonly string[]): string[] =>
  [...source, ...target].filter((flag) => source.includes(flag) !== target.includes(flag));
