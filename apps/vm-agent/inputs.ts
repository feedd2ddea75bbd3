/** Reads what the controller passes to the agent through the pod's volumes. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SshKeysRequest } from '../../core/compute-node/guest-agent.ts';
import { GUEST_CONFIG_KEY, USER_DATA_KEY } from '../../core/compute-node/names.ts';
import {
  AGENT_IMAGE_FILE,
  AGENT_IMAGE_VARIABLE,
  DEFINITION_FILE,
  isUuid,
  REQUEST_FILE,
} from '../../core/compute-node/pod/layout.ts';
import type {
  DataDisk,
  GuestConfig,
  LivenessProbe,
  PowerRequest,
  VmDefinition,
} from '../../core/compute-node/protocol.ts';
import type { TransferRequest } from '../../core/compute-node/transfer.ts';
import { CPU_MODEL_PATTERN } from './qemu/arguments.ts';

/** The file of an absent annotation is empty. */
function readAnnotation<T>(path: string): T | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) ?? undefined;
  } catch {
    return undefined;
  }
}

export const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;

/** Undefined if absent or malformed. Anyone who can annotate the pod can bypass the CRD's validation. */
export function readDefinition(podInfo: string): VmDefinition | undefined {
  const definition = readAnnotation<VmDefinition>(join(podInfo, DEFINITION_FILE));
  if (!definition?.image || !definition.network) return undefined;
  if (definition.cpuModel !== undefined && !CPU_MODEL_PATTERN.test(definition.cpuModel)) return undefined;
  const { vcpus, memoryMiB, sizeGiB, growToGiB, numa, dataDisks = [] } = definition;
  const numbers = [vcpus, memoryMiB, sizeGiB ?? 0, growToGiB ?? 0, numa ? numa.node : 0, numa?.pinnedCPUs ?? []].flat();
  const { extra = [] } = definition.network;
  if (!Array.isArray(extra) || !extra.every((card) => isCount(card?.slot) && card.slot > 0)) return undefined;
  if (definition.livenessProbe !== undefined && !isLivenessProbe(definition.livenessProbe)) return undefined;
  if (definition.sshKeys !== undefined && !isSshKeysRequest(definition.sshKeys)) return undefined;
  return numbers.every(isCount) && Array.isArray(dataDisks) && dataDisks.every(isDataDisk) ? definition : undefined;
}

/** The port becomes part of a command to qemu. */
function isLivenessProbe(probe: LivenessProbe | null): boolean {
  const { httpGet, tcpSocket, periodSeconds, timeoutSeconds, failureThreshold, startupSeconds } = probe ?? {};
  const numbers = [(httpGet ?? tcpSocket)?.port, periodSeconds, timeoutSeconds, failureThreshold, startupSeconds];
  return numbers.every((number) => isCount(number) && number !== 0);
}

const isSshKeysRequest = (request: SshKeysRequest | null): boolean =>
  isCount(request?.revision) &&
  [request?.keys, request?.removed].every(
    (list) => Array.isArray(list) && list.every((key) => typeof key === 'string'),
  );

/** The name becomes part of a path and of qemu's options. */
const isDataDisk = (disk: DataDisk | null): boolean =>
  typeof disk?.name === 'string' &&
  /^[a-z0-9-]{1,20}$/.test(disk.name) &&
  [disk.sizeMiB ?? 0, disk.growToMiB ?? 0].every(isCount);

/** Undefined if absent or malformed, so that a damaged annotation never changes the power. */
export function readRequest(podInfo: string): PowerRequest | undefined {
  const request = readAnnotation<PowerRequest>(join(podInfo, REQUEST_FILE));
  if (request?.state !== 'Running' && request?.state !== 'Stopped') return undefined;
  if (request.transfer && !isTransfer(request.transfer)) return undefined;
  if (request.snapshot && !(typeof request.snapshot.id === 'string' && isUuid(request.snapshot.id))) return undefined;
  const parts = request.restart ? [request, request.restart] : [request];
  return parts.every((part) => isCount(part.sequence) && isCount(part.gracePeriodSeconds)) ? request : undefined;
}

/** The ID becomes part of file names. */
const isTransfer = ({ id, role, mode }: TransferRequest): boolean =>
  typeof id === 'string' &&
  isUuid(id) &&
  ['Source', 'Target'].includes(role) &&
  ['Live', 'Restart', 'Stopped', 'Copy'].includes(mode);

/** Whether the pod asks for another agent image than when this process started. The kubelet then has the new pod spec. */
export function isAgentReplaced(podInfo: string): boolean {
  const startedWith = process.env[AGENT_IMAGE_VARIABLE];
  if (!startedWith) return false;
  try {
    const requested = readFileSync(join(podInfo, AGENT_IMAGE_FILE), 'utf8');
    return requested !== '' && requested !== startedWith;
  } catch {
    return false;
  }
}

/** The Secret is immutable, so the keys of an edit come with the definition. */
export function readGuestData(secret: string, sshKeys?: SshKeysRequest): { config: GuestConfig; userData?: Buffer } {
  const userData = join(secret, USER_DATA_KEY);
  const config: GuestConfig = JSON.parse(readFileSync(join(secret, GUEST_CONFIG_KEY), 'utf8'));
  return {
    config: { ...config, sshKeys: sshKeys?.keys ?? config.sshKeys },
    userData: existsSync(userData) ? readFileSync(userData) : undefined,
  };
}
