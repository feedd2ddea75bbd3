/** Checks the parts of a spec that the CRD cannot validate. */

import { networkModeOf } from '../../core/compute-node/defaults.ts';
import { findPortConflict } from '../../core/compute-node/pod-network.ts';
import { currentBuild, idOf, isImporting } from '../../core/compute-node/rebuild/source.ts';
import { isStoppingForRebuild } from '../../core/compute-node/rebuild/state.ts';
import { offersUserData } from '../../core/compute-node/restore/record.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Secret } from '../../crds/kubernetes.ts';
import { StepError } from '../step-runner.ts';
import { checkImageBackup } from './backup/vm-backups.ts';
import type { VmPorts } from './ports.ts';
import type { SecretReader } from './provider.ts';
import { decodeUserData, keptKeyOf } from './qemu/user-data.ts';
import { readSecretValue } from './secrets.ts';

/** The most that fits in Nova's limit of 65,535 base64 characters. */
const MAX_USER_DATA_BYTES = 49_149;
const FIELD = 'spec.userDataSecretRef';
const PASSWORD_FIELD = 'spec.passwordSecretRef';
/** As much as the logon screen of Windows takes. A Secret that was made from a file often ends in a line break. */
const PASSWORD = /^([^\p{Cc}\uFFFD]{1,127})\r?\n?$/u;

/** @throws StepError that names the field. */
export async function readUserData({ client }: VmPorts, vm: ComputeNode): Promise<Buffer | undefined> {
  const ref = currentBuild(vm).userDataSecretRef;
  if (ref === undefined) return undefined;
  const data = await readSecretValue(client, FIELD, { ...ref, namespace: vm.metadata.namespace });
  if (data.length <= MAX_USER_DATA_BYTES) return data;
  throw new StepError({
    reason: 'UserDataTooLarge',
    message: `${FIELD}: the user data has ${data.length} bytes, and the limit is ${MAX_USER_DATA_BYTES}`,
  });
}

/** Undefined also if the Secret or its key is missing. */
export function findUserData(ports: VmPorts, vm: ComputeNode): Promise<Buffer | undefined> {
  return readUserData(ports, vm).catch(ignoreMissingSecret);
}

/** A disk that the VM returns to gets what it had. A missing Secret must not hold up the abort that gives an attempt up. */
export async function readRebuiltUserData(
  ports: VmPorts,
  vm: ComputeNode,
  data: Secret['data'],
): Promise<Buffer | undefined> {
  const isNew = isImporting(vm) && vm.status?.root?.abortedId === undefined;
  const kept = isNew ? undefined : decodeUserData(data, keptKeyOf(idOf(currentBuild(vm))));
  return kept ?? (await (isStoppingForRebuild(vm) || !isNew ? findUserData : readUserData)(ports, vm));
}

function ignoreMissingSecret(error: unknown): undefined {
  if (!(error instanceof StepError && error.reason === 'SecretNotFound')) throw error;
}

/**
 * A guest sets its password once, so the Secret cannot hold up a VM that has booted.
 * @throws StepError that names the field, and never the value.
 */
export async function readPassword({ client }: VmPorts, vm: ComputeNode): Promise<string | undefined> {
  const { metadata, spec, status } = vm;
  if (spec.passwordSecretRef === undefined) return undefined;
  const hasBooted = (status?.bootCount ?? 0) > 0;
  const read = readSecretValue(client, PASSWORD_FIELD, { ...spec.passwordSecretRef, namespace: metadata.namespace });
  const data = await (hasBooted ? read.catch(ignoreMissingSecret) : read);
  const password = PASSWORD.exec(data?.toString() ?? '')?.[1];
  if (password !== undefined || hasBooted) return password;
  throw new StepError({
    reason: 'InvalidPassword',
    message: `${PASSWORD_FIELD}: the password must be one line of 1 to 127 characters in UTF-8`,
  });
}

export const secretReaderOf = (ports: VmPorts, vm: ComputeNode): SecretReader => ({
  userData: () => readUserData(ports, vm),
  password: () => readPassword(ports, vm),
});

/** Runs before the first placement, so that an invalid VM reserves nothing. @throws StepError that names the field. */
export async function checkInputs(ports: VmPorts, vm: ComputeNode): Promise<void> {
  const refused = Object.keys(vm.spec.network.podAnnotations ?? {}).find(
    (key) => !ports.config.podAnnotations.includes(key),
  );
  if (refused !== undefined)
    throw new StepError({
      reason: 'AnnotationNotAllowed',
      message: `spec.network.podAnnotations: ${refused} is not in the controller's --vm-pod-annotations`,
    });
  const conflict = findPortConflict({ ...vm.spec.network, mode: networkModeOf(vm) });
  if (conflict !== undefined) throw new StepError({ reason: 'PortReserved', message: conflict });
  checkImageBackup(ports, vm);
  await (offersUserData(vm) ? findUserData : readUserData)(ports, vm);
  await readPassword(ports, vm);
}
