/** The virtual hardware of a running guest, which the target of a live migration must repeat exactly. */
import type { NodeReport } from '../../core/compute-node/protocol.ts';
import { firmwareOf, TABLET } from '../qemu/arguments.ts';
import { valuesOf } from '../qemu/live-blocker.ts';
import type { QmpClient } from '../qemu/qmp.ts';

export interface Hardware {
  accelerator: NodeReport['accelerator'];
  cpuModel?: string;
  vcpus: number;
  memoryMiB: number;
  uuid: string;
  isUefi: boolean;
  copiesScreenToSerial: boolean;
  hasTablet: boolean;
  mac: string;
  mtu: number;
}

/** By CPUID leaf and register. */
export type CpuFeatures = Record<string, number>;

/** The definition may have changed since the boot, and the arguments differ between agent versions. */
export function readHardware(qemuArguments: readonly string[]): Hardware {
  const first = (option: string): string => valuesOf(qemuArguments, option)[0] ?? '';
  const devices = valuesOf(qemuArguments, '-device');
  const card = devices.find((device) => device.startsWith('virtio-net-pci,')) ?? '';
  const memory = first('-m');
  return {
    accelerator: first('-accel') === 'kvm' ? 'kvm' : 'tcg',
    cpuModel: /^([^,]+),enforce$/.exec(first('-cpu'))?.[1],
    vcpus: Number.parseInt(first('-smp'), 10),
    memoryMiB: Math.floor(Number.parseInt(memory, 10) / (memory.endsWith('k') ? 1024 : 1)),
    uuid: first('-uuid'),
    isUefi: firmwareOf(qemuArguments) === 'UEFI',
    copiesScreenToSerial: valuesOf(qemuArguments, '-machine').includes('graphics=off'),
    hasTablet: devices.includes(TABLET),
    mac: /,mac=([^,]+)/.exec(card)?.[1] ?? '',
    mtu: Number(/,host_mtu=(\d+)/.exec(card)?.[1]),
  };
}

interface FeatureWord {
  'cpuid-input-eax': number;
  'cpuid-input-ecx'?: number;
  'cpuid-register': string;
  features: number;
}

/** Leaves out the words that are zero, because qemu versions differ in which ones they list. */
export async function queryCpuFeatures(qmp: Pick<QmpClient, 'execute'>): Promise<CpuFeatures> {
  const [cpu] = await qmp.execute<{ 'qom-path': string }[]>('query-cpus-fast');
  const words = await qmp.execute<FeatureWord[]>('qom-get', { path: cpu?.['qom-path'], property: 'feature-words' });
  const nameOf = (word: FeatureWord): string =>
    `${word['cpuid-input-eax'].toString(16)}.${word['cpuid-input-ecx'] ?? 0}.${word['cpuid-register']}`;
  return Object.fromEntries(
    words.filter(({ features }) => features !== 0).map((word) => [nameOf(word), word.features]),
  );
}

/** qemu does not compare them, and a guest dies when it uses an instruction that has gone. */
export const differingFeatures = (source: CpuFeatures, target: CpuFeatures): string[] =>
  Object.keys({ ...source, ...target }).filter((word) => source[word] !== target[word]);
