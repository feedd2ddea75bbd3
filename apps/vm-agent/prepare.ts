/** The first init container of a VM's pod. It runs again whenever the pod gets a new sandbox. */
import { chmodSync, chownSync, copyFileSync, existsSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import {
  POD_DIRECTORIES,
  STATE_PARENT_DIRECTORY,
  TOOLS_DIRECTORY,
  VM_USER,
} from '../../core/compute-node/pod/layout.ts';
import { readDefinition } from './inputs.ts';
import { setUpNetwork } from './network/setup.ts';

const TOOLS = ['/bin/busybox', join(import.meta.dirname, 'scripts/copy-container-disk.sh')];

export async function preparePod(): Promise<void> {
  const definition = readDefinition(POD_DIRECTORIES.podInfo);
  if (!definition) throw new Error("The pod's VM definition is absent or malformed");
  for (const tool of TOOLS) copyFileSync(tool, join(TOOLS_DIRECTORY, basename(tool)));
  if (existsSync(STATE_PARENT_DIRECTORY)) prepareNodeDirectory(STATE_PARENT_DIRECTORY, POD_DIRECTORIES.state);
  await setUpNetwork(definition);
}

/** The kubelet creates hostPath directories for root, and does not apply fsGroup to them. */
export function prepareNodeDirectory(parent: string, state: string): void {
  // Only root may enter the parent, because the node may have a login user with the same ID as qemu.
  chmodSync(parent, 0o700);
  chownSync(state, VM_USER, VM_USER);
  chmodSync(state, 0o770);
  // 0.8.0 marked a deleted VM's disk with this link, and after a `helm rollback` would erase it although a VM has used it since.
  rmSync(join(parent, 'expires-at'), { force: true });
}
