/** What the agents tell each other in `TransferReport.details`. It is stored in the API, and checked before use. */

import { FREEZE_STATES } from '../../../core/compute-node/freeze.ts';
import { isUuid } from '../../../core/compute-node/pod/layout.ts';
import { parseJson } from '../../../core/util/parse-json.ts';
import { AgentError } from '../../agent-common/failure.ts';
import type { CarriedMedium } from '../cdrom/boot-medium.ts';
import type { DiskFormat } from '../disk/root-disk.ts';
import { isCount } from '../inputs.ts';
import type { PowerState } from '../power/types.ts';
import { CPU_MODEL_PATTERN } from '../qemu/arguments.ts';
import { type Drive, dataDiskOfDrive, FIXED_DRIVES } from './drives.ts';
import type { CpuFeatures, Hardware } from './hardware.ts';
import type { InheritedStatus } from './types.ts';

type CarriedPower = Pick<
  PowerState,
  | 'sequence'
  | 'restart'
  | 'bootCount'
  | 'crashCount'
  | 'isHalted'
  | 'lastExit'
  | 'dataDisks'
  | 'hasFailedProbe'
  | 'quickReboots'
  | 'hasDiskBooted'
>;

/** From the source. Anything that would change it ends the attempt. */
export interface Offer {
  publicKey: string;
  format: DiskFormat;
  bytes: { root: number } & Partial<Record<(typeof FIXED_DRIVES)[number], number>>;
  /** The data disks beside the root disk. Absent if there is none, and in a `Copy`. */
  dataDrives?: { drive: Drive; bytes: number }[];
  /** What all these disks take on the source's storage. */
  allocatedBytes: number;
  /** Absent in a `Copy`. */
  move?: { power: CarriedPower; status: InheritedStatus };
  live?: {
    hardware: Hardware;
    cpuFeatures: CpuFeatures;
    cpuFlags: string[];
    uptimeMs: number;
    /** The `cdromDirectoryName` of the CD in the drive. The target fetches that file itself. */
    cd?: string;
    medium: CarriedMedium;
  };
}

/** From the target, once it listens. */
export interface Endpoint {
  publicKey: string;
  /** Shows that the target has derived the same keys. */
  signature: string;
  agentPort: number;
  nbdPort: number;
  migrationPort?: number;
}

/** Returns the value without unknown fields. @throws AgentError that names `path`. */
type Parser = (value: unknown, path: string) => unknown;

const invalid = (path: string): AgentError =>
  new AgentError('InvalidPeer', `The other agent sent an invalid ${path}. Give both VM pods the same agent version`);

const check =
  (isValid: (value: unknown) => boolean): Parser =>
  (value, path) => {
    if (!isValid(value)) throw invalid(path);
    return value;
  };

const optional =
  (parse: Parser): Parser =>
  (value, path) =>
    value === undefined ? undefined : parse(value, path);

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

const object =
  (fields: Record<string, Parser>): Parser =>
  (value, path) => {
    if (!isObject(value)) throw invalid(path);
    return Object.fromEntries(Object.entries(fields).map(([key, parse]) => [key, parse(value[key], `${path}.${key}`)]));
  };

const listOf =
  (parse: Parser): Parser =>
  (value, path) => {
    if (!Array.isArray(value)) throw invalid(path);
    return value.map((item, index) => parse(item, `${path}[${index}]`));
  };

const isText = (value: unknown): value is string => typeof value === 'string';
const matching = (pattern: RegExp): Parser => check((value) => isText(value) && pattern.test(value));
const oneOf = (...values: unknown[]): Parser => check((value) => values.includes(value));
const upTo = (max: number): Parser => check((value) => isCount(value) && Number(value) > 0 && Number(value) <= max);
const count = check(isCount);
const texts = check((value) => Array.isArray(value) && value.every(isText));
const flag = oneOf(true, false);
const port = upTo(65_535);
const publicKey = matching(/^[\w-]{43}$/);
const CARD = { mac: matching(/^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/i), mtu: port };

const OFFER = object({
  publicKey,
  format: oneOf('qcow2', 'raw'),
  bytes: object({ root: upTo(2 ** 50), 'uefi-variables': optional(upTo(2 ** 24)), config: optional(upTo(2 ** 26)) }),
  dataDrives: optional(
    listOf(object({ drive: check((value) => isText(value) && dataDiskOfDrive(value) !== undefined), bytes: count })),
  ),
  allocatedBytes: count,
  move: optional(
    object({
      power: object({
        sequence: count,
        restart: optional(object({ sequence: count, result: oneOf('Completed', 'GuestIgnored') })),
        bootCount: count,
        crashCount: count,
        isHalted: optional(flag),
        lastExit: optional(object({ reason: matching(/^\w+$/), message: optional(check(isText)) })),
        dataDisks: optional(texts),
        hasFailedProbe: optional(flag),
        quickReboots: optional(count),
        hasDiskBooted: optional(flag),
      }),
      status: object({
        configDriveSha256: optional(matching(/^[0-9a-f]{64}$/)),
        rootSizeGiB: optional(count),
        firmware: optional(oneOf('BIOS', 'UEFI')),
        lastFreeze: optional(object({ startedAt: check(isText), bootCount: count, state: oneOf(...FREEZE_STATES) })),
      }),
    }),
  ),
  live: optional(
    object({
      hardware: object({
        accelerator: oneOf('kvm', 'tcg'),
        cpuModel: optional(matching(CPU_MODEL_PATTERN)),
        vcpus: upTo(1024),
        memoryMiB: upTo(2 ** 30),
        uuid: check((value) => isText(value) && isUuid(value)),
        isUefi: flag,
        copiesScreenToSerial: flag,
        hasTablet: flag,
        hasWatchdog: flag,
        hasGuestAgentPort: flag,
        videoMemoryMiB: oneOf(4, 16),
        hasCdromDrive: optional(flag),
        hasSerialNumber: optional(flag),
        ...CARD,
        extraCards: optional(listOf(object({ slot: oneOf(1, 2, 3), ...CARD }))),
        isQueueResetOff: flag,
        networkModel: optional(oneOf('E1000')),
        diskBus: optional(oneOf('SATA')),
        guestOS: optional(oneOf('Windows')),
        dataDisks: optional(listOf(object({ name: check(isText), file: optional(check(isText)) }))),
      }),
      cpuFeatures: check((value) => isObject(value) && Object.values(value).every(isCount)),
      cpuFlags: texts,
      uptimeMs: count,
      cd: optional(check(isText)),
      medium: object({ isFromCd: optional(flag), isMediumKnown: optional(flag) }),
    }),
  ),
});

const ENDPOINT = object({
  publicKey,
  signature: check(isText),
  agentPort: port,
  nbdPort: port,
  migrationPort: optional(port),
});

export const parseOffer = (details: string | undefined): Offer => OFFER(parseJson(details), 'offer') as Offer;

export const parseEndpoint = (details: string | undefined): Endpoint =>
  ENDPOINT(parseJson(details), 'endpoint') as Endpoint;

export const drivesOf = ({ bytes, dataDrives = [] }: Offer): Drive[] => [
  ...FIXED_DRIVES.filter((drive) => bytes[drive] !== undefined),
  ...dataDrives.map(({ drive }) => drive),
];
