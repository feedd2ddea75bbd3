/** Follows the edits of `spec.sshKeys`. The status remembers the removed keys, because pods and disks can be replaced. */
import { MAX_REMOVED_SSH_KEYS } from '../../crds/api.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { SshKeysStatus } from '../../crds/compute/guest-agent.ts';
import type { Cause } from '../cause.ts';
import { tookDiskBack } from './disks/disk.ts';
import { identifyKey, type SshKeysRequest } from './guest-agent.ts';
import type { Instance, Vm } from './observation.ts';
import type { PowerStatus } from './protocol.ts';

/** The keys travel in an annotation of the pod, and those are limited to 256 KiB in total. */
const MAX_KEYS_BYTES = 64 * 1024;

const UNKNOWN_KEYS = { applied: undefined, users: undefined };

const isTooLarge = (keys: string[] = []): boolean =>
  new TextEncoder().encode(JSON.stringify(keys)).length > MAX_KEYS_BYTES;

/** cloud-init gives the keys to a new disk from an image. It may be missing on any other disk, or have run before. */
const getsKeysFromCloudInit = ({ spec: { image, root } }: ComputeNode): boolean =>
  (image?.containerDisk ?? image?.url) !== undefined && (image?.backup ?? root.disk) === undefined;

/** The sequence of the recovery that has just given the VM other data. */
function findRestore({ status }: ComputeNode): number | undefined {
  const { phase, backup, cause, sequence } = status?.recovery ?? {};
  return phase === 'Placed' && (backup ?? cause) !== undefined ? sequence : undefined;
}

/** A rescue system may run the guest agent too, and takes the keys with it. */
const bootsFromCd = ({ status }: ComputeNode, agent?: PowerStatus): boolean =>
  agent?.isFromCd === true || status?.placement?.machine?.cdrom?.bootFirst === true;

export function recordSshKeys(vm: ComputeNode, agent?: PowerStatus): SshKeysStatus {
  const { spec, status } = vm;
  const current = [...new Set(spec.sshKeys?.map((key) => identifyKey(key).id))].sort();
  const stored = status?.sshKeys;
  const isNew = status?.placement === undefined && !status?.bootCount;
  const recovery = findRestore(vm) ?? stored?.recovery;
  if (stored === undefined || (isNew && getsKeysFromCloudInit(vm))) {
    const needsGuestAgent = current.length > 0 && (tookDiskBack(vm) || (isNew && !getsKeysFromCloudInit(vm)));
    return { current, applied: current, revision: needsGuestAgent ? 1 : undefined, recovery };
  }
  // The data can be from before an edit, and only an edit sets `removed`.
  if (recovery !== stored.recovery && stored.removed !== undefined)
    return recordSshKeys({ ...vm, status: { ...status, sshKeys: { ...stored, ...UNKNOWN_KEYS, recovery } } });
  if (String(stored.current) !== String(current)) {
    const removed = [...stored.current, ...(stored.removed ?? [])].filter((id) => !current.includes(id));
    const revision = (stored.revision ?? 0) + 1;
    return { ...stored, recovery, current, removed: removed.slice(0, MAX_REMOVED_SSH_KEYS), revision };
  }
  const report = agent?.sshKeys;
  const isApplied = report?.users !== undefined && report.revision === stored.revision && !bootsFromCd(vm, agent);
  return isApplied ? { ...stored, applied: current, users: report.users } : { ...stored, recovery };
}

export function toSshKeysRequest({ spec, status }: Vm): SshKeysRequest | undefined {
  const { revision, removed = [] } = status.sshKeys ?? {};
  if (revision === undefined || isTooLarge(spec.sshKeys)) return undefined;
  return { revision, keys: (spec.sshKeys ?? []).map((key) => key.trim()), removed };
}

export function explainPendingSshKeys(vm: Vm, { agent }: Instance): Cause | undefined {
  const { spec, status } = vm;
  const { revision, current, applied } = status.sshKeys ?? {};
  if (revision === undefined) return undefined;
  const report = agent?.sshKeys?.revision === revision ? agent.sshKeys : undefined;
  // A guest that has the keys needs no guest agent, and has none at the start of each boot.
  if (String(applied) === String(current) && (report?.reason === undefined || report.reason === 'NoGuestAgent'))
    return undefined;
  const problem =
    applied === undefined
      ? 'The restored disk may have other keys than spec.sshKeys'
      : 'The change of spec.sshKeys has not reached the guest';
  const pending = (reason: string, cause = ''): Cause => ({ reason, message: `${problem}. ${cause}` });
  if (isTooLarge(spec.sshKeys)) return pending('KeysTooLarge', `The keys have over ${MAX_KEYS_BYTES / 1024} KiB`);
  if (bootsFromCd(vm, agent))
    return pending('WaitingForGuest', 'It applies once the VM boots from its disk, without spec.cdrom.bootFirst');
  if (report?.reason !== undefined) return pending(report.reason, report.message);
  if (agent?.state !== 'running') return pending('WaitingForGuest', 'It applies once the guest runs qemu-guest-agent');
  return pending('WaitingForGuest', "The VM's agent has not reported it yet");
}
