/** Checks the parts of a spec that the CRD cannot validate. */

import { findPortConflict } from '../../core/compute-node/pod-network.ts';
import { offersUserData } from '../../core/compute-node/restore/record.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { checkImageBackup } from './backup/vm-backups.ts';
import type { VmPorts } from './ports.ts';
import { StepError } from './provider.ts';
import { readSecretValue } from './secrets.ts';

/** The most that fits in Nova's limit of 65,535 base64 characters. */
const MAX_USER_DATA_BYTES = 49_149;
const FIELD = 'spec.userDataSecretRef';

/** @throws StepError that names the field. */
export async function readUserData({ client }: VmPorts, { metadata, spec }: ComputeNode): Promise<Buffer | undefined> {
  if (spec.userDataSecretRef === undefined) return undefined;
  const data = await readSecretValue(client, FIELD, { ...spec.userDataSecretRef, namespace: metadata.namespace });
  if (data.length <= MAX_USER_DATA_BYTES) return data;
  throw new StepError({
    reason: 'UserDataTooLarge',
    message: `${FIELD}: the user data has ${data.length} bytes, and the limit is ${MAX_USER_DATA_BYTES}`,
  });
}

/** Undefined also if the Secret or its key is missing. */
export function findUserData(ports: VmPorts, vm: ComputeNode): Promise<Buffer | undefined> {
  return readUserData(ports, vm).catch((error: unknown) => {
    if (!(error instanceof StepError && error.reason === 'SecretNotFound')) throw error;
    return undefined;
  });
}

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
  const conflict = findPortConflict(vm.spec.network);
  if (conflict !== undefined) throw new StepError({ reason: 'PortReserved', message: conflict });
  checkImageBackup(ports, vm);
  await (offersUserData(vm) ? findUserData : readUserData)(ports, vm);
}
