import { expect, test } from 'vitest';
import { networkArguments, newCard } from '../network/card.ts';
import { type MachineInput, machineArguments, TABLET, WATCHDOG } from '../qemu/arguments.ts';
import { findLiveBlocker, valuesOf } from '../qemu/live-blocker.ts';
import { parseEndpoint, parseOffer } from './details.ts';
import { differingFeatures, readHardware } from './hardware.ts';
import { createKey, isSigned, publicKeyOf, sign } from './keys.ts';

const uuid = '6f1f1c0e-5b0a-4c57-9a53-0d5d3f6c1a11';
const CARD = ['-device', 'virtio-net-pci,netdev=net0,mac=02:00:00:00:00:01,host_mtu=1450,romfile='];
const COMMON = { vcpus: 2, memoryMiB: 512, uuid, mac: '02:00:00:00:00:01', mtu: 1450, isQueueResetOff: false };

const INPUT: MachineInput = {
  definition: { uuid, vcpus: 2, memoryMiB: 512, cpuModel: 'EPYC-Rome,-xsaves,+amd-ssbd' },
  accelerator: 'tcg',
  firmware: { type: 'BIOS', copiesScreenToSerial: true },
  disk: { path: 'root.raw', format: 'raw' },
  useDirectIo: false,
  configDrive: 'config',
  networkArguments: CARD,
};

const current = [...machineArguments(INPUT), ...['-device', TABLET, '-global', WATCHDOG]];

const ofRelease02 = (accelerator: string, cpu: string): string[] => [
  ...['-machine', 'pc-q35-7.2,memory-backend=ram,sata=off', '-accel', accelerator, '-cpu', cpu],
  ...['-smp', '2,sockets=1', '-m', '512', '-uuid', uuid, '-device', 'VGA,addr=1,vgamem_mb=4', ...CARD],
];

test('the hardware is read from the arguments of this agent and of 0.2', () => {
  const plain = {
    ...COMMON,
    isUefi: false,
    copiesScreenToSerial: false,
    hasTablet: false,
    hasWatchdog: false,
    hasGuestAgentPort: false,
    videoMemoryMiB: 4,
  };
  expect(readHardware(ofRelease02('kvm', 'host'))).toEqual({ ...plain, accelerator: 'kvm' });
  expect(readHardware(current)).toEqual({
    ...plain,
    accelerator: 'tcg',
    cpuModel: 'EPYC-Rome,-xsaves,+amd-ssbd',
    copiesScreenToSerial: true,
    hasTablet: true,
    hasWatchdog: true,
    hasSerialNumber: true,
    videoMemoryMiB: 16,
  });
});

test('a guest has its UUID as its serial number, unless it was booted without one', () => {
  expect(current).toContain(`type=1,serial=${uuid}`);
  expect(machineArguments({ ...INPUT, hasSerialNumber: false })).not.toContain('-smbios');
  expect(parseOffer(offerWith(readHardware(current))).live?.hardware.hasSerialNumber).toBe(true);
});

/** As 0.3 to 0.6 have written it. */
const dataDisk = (name: string, driver: string, filename: string, direct = true): string[] => [
  '-blockdev',
  `{"node-name":"data-${name}","driver":"raw","discard":"unmap","cache":{"direct":${direct},"no-flush":false},"file":{"driver":"${driver}","filename":"${filename}","locking":"on"}}`,
];
const withDataDisks = [
  ...current,
  ...dataDisk('z', 'file', '/vm/disks/z/disk.img'),
  ...dataDisk('a', 'host_device', '/vm/disks/a'),
];

test("an offer has the data disks in the guest's order", () => {
  const { dataDisks } = parseOffer(offerWith(readHardware(withDataDisks))).live!.hardware;
  expect(dataDisks).toEqual([{ name: 'z', file: 'disk.img' }, { name: 'a' }]);
});

test('an emulated guest of 0.2 and a guest with a cached data disk cannot move live', () => {
  expect(findLiveBlocker(current)).toBeUndefined();
  expect(findLiveBlocker(ofRelease02('kvm', 'host'))).toBeUndefined();
  expect(findLiveBlocker(ofRelease02('tcg,tb-size=32', 'qemu64'))?.reason).toBe('RestartRequired');
  expect(findLiveBlocker(withDataDisks)).toBeUndefined();
  expect(findLiveBlocker([...current, ...dataDisk('a', 'file', 'disk.img', false)])?.reason).toBe('NoDirectIo');
});

test('CPUs differ if either has a feature that the other lacks', () => {
  expect(differingFeatures({ a: 1, b: 3, c: 1 }, { a: 1, b: 1, d: 1 })).toEqual(['b', 'c', 'd']);
});

const offerWith = (hardware: object): string =>
  JSON.stringify({
    publicKey: publicKeyOf(createKey()),
    format: 'raw',
    bytes: { root: 512 },
    allocatedBytes: 0,
    live: {
      hardware: { ...readHardware(current), ...hardware },
      cpuFeatures: {},
      cpuFlags: [],
      uptimeMs: 0,
      medium: {},
    },
  });

test('an offer keeps only known fields', () => {
  expect(parseOffer(offerWith({ numa: { node: 7 } })).live?.hardware).toEqual(readHardware(current));
});

test('a new guest has no queue reset, and a guest of 0.3 keeps it on the target', () => {
  const own = networkArguments(() => ['user'], newCard(COMMON.mac, COMMON.mtu));
  const cardFor = (isQueueResetOff?: boolean) =>
    networkArguments(() => ['user'], parseOffer(offerWith({ isQueueResetOff })).live!.hardware).at(-1);
  expect(cardFor(readHardware(own).isQueueResetOff)).toBe(`${CARD[1]},queue_reset=off`);
  expect(cardFor(readHardware(CARD).isQueueResetOff)).toBe(CARD[1]);
});

test.each([undefined, 'E1000'] as const)('the target repeats the extra cards of the model %s', (model) => {
  const extraCards = [
    { slot: 1, mac: '06:00:00:00:00:01', mtu: 9000 },
    { slot: 3, mac: '06:00:00:00:00:03', mtu: 1400 },
  ];
  const netdev = (slot: number) => ['tap', `ifname=tap${slot}`];
  const cards = networkArguments(netdev, newCard(COMMON.mac, 1400, model, extraCards));
  const { hardware } = parseOffer(offerWith(readHardware(machineArguments({ ...INPUT, networkArguments: cards }))))
    .live!;
  expect(hardware).toMatchObject({ mac: COMMON.mac, mtu: 1400, extraCards });
  expect(networkArguments(netdev, hardware)).toEqual(cards);
});

test('the target repeats the SATA disks and the e1000 of a guest, whose MTU is known', () => {
  const card = networkArguments(() => ['user'], newCard(COMMON.mac, 1400, 'E1000'));
  const source = machineArguments({
    ...INPUT,
    definition: { ...INPUT.definition, diskBus: 'SATA' },
    networkArguments: card,
  });
  const { hardware } = parseOffer(offerWith(readHardware(source))).live!;
  expect(hardware).toMatchObject({ diskBus: 'SATA', networkModel: 'E1000', mtu: 1400 });
  const target = { ...INPUT, definition: hardware, networkArguments: networkArguments(() => ['user'], hardware) };
  expect(machineArguments(target)).toEqual(source);
});

test.each([
  ['kvm', undefined, /^host,hv-relaxed,.*,hv-stimer,/],
  ['kvm', 'EPYC-Rome,-xsaves', /^EPYC-Rome,-xsaves,enforce,hv-relaxed,/],
  ['tcg', 'Nehalem', /^Nehalem,enforce$/],
] as const)('the target repeats the hardware for Windows with %s and the model %s', (accelerator, cpuModel, cpu) => {
  const definition = { ...INPUT.definition, cpuModel, guestOS: 'Windows' } as const;
  const source = machineArguments({ ...INPUT, accelerator, definition });
  expect(valuesOf(source, '-cpu')[0]).toMatch(cpu);
  const { hardware } = parseOffer(offerWith(readHardware(source))).live!;
  expect(machineArguments({ ...INPUT, accelerator, definition: hardware })).toEqual(source);
});

test.each([
  { guestOS: 'Plan9' },
  { cpuModel: 'host,migratable=off' },
  { cpuModel: 'host,+vmx,pmu' },
  { cpuModel: 'host,+vmx\n-S' },
  { mac: '02:00:00:00:00:01,romfile=x' },
  { uuid: 'x' },
  { vcpus: '2,x' },
  { mtu: 0 },
  { hasWatchdog: undefined },
  { videoMemoryMiB: '16,romfile=x' },
  { networkModel: 'rtl8139' },
  { diskBus: 'SCSI' },
  { dataDisks: [{ name: 7 }] },
])('an offer with %o is refused', (hardware) => {
  expect(() => parseOffer(offerWith(hardware))).toThrow(`offer.live.hardware.${Object.keys(hardware)[0]}`);
});

test('details that are not JSON are refused', () => {
  expect(() => parseEndpoint('{')).toThrow('invalid endpoint');
});

test('a signature holds for one statement in one attempt between two keys', () => {
  const [first, second] = [createKey(), createKey()];
  const signature = sign({ id: 'a', privateKey: first, peerKey: publicKeyOf(second) }, 'refused');
  const keys = { id: 'a', privateKey: second, peerKey: publicKeyOf(first) };
  expect(isSigned(keys, 'refused', signature)).toBe(true);
  expect(isSigned(keys, 'accepted', signature)).toBe(false);
  expect(isSigned({ ...keys, id: 'b' }, 'refused', signature)).toBe(false);
  expect(isSigned({ ...keys, privateKey: createKey() }, 'refused', signature)).toBe(false);
  expect(isSigned({ ...keys, peerKey: undefined }, 'refused', signature)).toBe(false);
  expect(isSigned(keys, 'refused', 'é'.repeat(64))).toBe(false);
});
