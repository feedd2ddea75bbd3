/** A VM's CD. Its drive is part of the machine and lasts as long as the pod, but the CD follows the spec out of the drive at once. */
import type { Machine } from '../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Cdrom } from '../../crds/compute/image.ts';
import type { Cause } from '../cause.ts';
import type { Instance } from './observation.ts';

/** Leaves out how a file is downloaded. That needs no new pod, and the status would repeat the credentials in a URL. */
export const toMachineCdrom = (cdrom: Cdrom | undefined): Machine['cdrom'] =>
  cdrom && {
    containerDisk: cdrom.containerDisk,
    pullSecretName: cdrom.pullSecretName,
    sha256: cdrom.sha256,
    bootFirst: cdrom.bootFirst || undefined,
  };

/** The CD of a machine as it is now: a drive for files from URLs takes the one of the spec while the guest runs. */
export const withFileOfSpec = ({ spec: { cdrom } }: ComputeNode, placed: Machine['cdrom']): Machine['cdrom'] =>
  placed && placed.containerDisk === undefined && cdrom?.url !== undefined
    ? { ...placed, sha256: cdrom.sha256 }
    : placed;

/** For `VmDefinition`. `placed` is the CD of the machine. Only a new pod copies a containerDisk or changes the boot order. */
export function toDefinedCdrom({ spec: { cdrom } }: ComputeNode, placed: Machine['cdrom']): Cdrom | undefined {
  if (placed === undefined) return undefined;
  if (cdrom === undefined) return {};
  const { url, sha256, caBundle, proxy } = cdrom;
  return url === undefined ? placed : { url, sha256, caBundle, proxy, bootFirst: placed.bootFirst };
}

export const WAITING_FOR_CDROM = 'WaitingForCdrom';

/** `target` is that of a migration. */
export const explainAwaitedCd = (target: Instance | undefined): Cause | undefined =>
  target?.agent?.cdrom?.isAwaited
    ? {
        reason: WAITING_FOR_CDROM,
        message: 'The target fetches the CD, while the guest keeps running. Remove spec.cdrom to move without it',
      }
    : undefined;

const RUNNING_FROM_CD = 'RunningFromCd';

export const explainCdBoot = ({ metadata: { name, namespace }, spec }: ComputeNode): Cause => ({
  reason: RUNNING_FROM_CD,
  message: `The guest runs from its CD. Open its screen with holdfast vm vnc ${name} -n ${namespace}${spec.livenessProbe ? '. spec.livenessProbe waits until it boots from its disk' : ''}`,
});

export const isEjecting = ({ spec }: ComputeNode, { agent }: Instance): boolean =>
  spec.cdrom === undefined && agent?.cdrom?.isInserted === true;

const CD_NOT_FETCHED_YET: Cause = {
  reason: WAITING_FOR_CDROM,
  message: 'The CD drive is empty until spec.cdrom has been fetched',
};

export function explainMissingCd(vm: ComputeNode, { agent }: Instance): Cause | undefined {
  if (agent?.cdrom === undefined || vm.spec.cdrom === undefined) return undefined;
  const { failure, isAwaited, isInserted } = agent.cdrom;
  // The phase tells of a CD that holds up the boot.
  if (isAwaited) return undefined;
  if (failure === undefined) return isInserted === false ? CD_NOT_FETCHED_YET : undefined;
  return { ...failure, message: `The CD drive is empty. ${failure.message}. Correct or remove spec.cdrom` };
}

export const explainIsoImage = (_: ComputeNode, { agent }: Instance): Cause | undefined =>
  agent?.isRootIso
    ? {
        reason: 'IsoAsRootDisk',
        message:
          'spec.image is an ISO, which has become the root disk. To install from it, create a VM with the ISO in spec.cdrom, and with spec.image.empty: true and spec.root.sizeGiB',
      }
    : undefined;
