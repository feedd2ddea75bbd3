/** The recovery demo: a guest writes, is backed up to an S3 server, loses its node, and comes back on another. */

import { join } from 'node:path';
import { OUT_OF_SERVICE_TAINT } from '../../../core/compute-node/names.ts';
import { startS3 } from '../s3.ts';
import type { Devstack } from '../stack.ts';
import { backupManifest } from '../vm/backups.ts';
import { GuestWriter } from '../vm/guest-writer.ts';
import { createCommandRunner, type DemoOperator, runHoldfast } from './environment.ts';
import { applyAndWait, createVm, printNextStep, VM_NAME } from './guest.ts';
import { createRepository } from './repository.ts';

const BACKUP = `${VM_NAME}-monday`;

/** @throws Error if the guest does not come back with its identity, and with every write from before the backup. */
export async function runRecoveryDemo({ stack }: DemoOperator, isUnattended: boolean): Promise<void> {
  const s3 = await startS3({ dir: join(stack.dir, 's3') });
  try {
    await createRepository(stack, s3);
    await loseAndRecover(stack);
  } finally {
    await s3.stop();
  }
  if (!isUnattended) printNextStep(stack, 'Open its console', 'console');
}

async function loseAndRecover(stack: Devstack): Promise<void> {
  const vm = await createVm(stack);
  const bootId = await vm.waitForBoot();
  const readUuid = (): Promise<string> => vm.run('cat /sys/class/dmi/id/product_uuid');
  const before = { node: (await vm.status()).placement?.node ?? '', uuid: await readUuid() };

  await using writer = await GuestWriter.start(() => vm.endpoint());
  console.log('\nThe guest now makes numbered writes to its node-local disk, and goes on during the backup.');
  await writer.waitForWrites(20);
  const beforeBackup = writer.acknowledged;
  await applyAndWait(stack, 'computenodebackup', BACKUP, backupManifest(BACKUP, VM_NAME));
  await writer.stop();

  await loseNode(stack, before.node);
  await runHoldfast(stack, ['vm', 'recover', '--node', before.node]);
  await vm.waitForBoot(bootId);

  const uuid = await readUuid();
  const { lost } = await writer.verify(undefined, beforeBackup);
  console.log(`
Node:     ${before.node} before, ${(await vm.status()).placement?.node} after
UUID:     ${before.uuid} before
          ${uuid} after
Writes:   ${beforeBackup} acknowledged before the backup, ${beforeBackup - lost.length} on the disk`);
  if (uuid !== before.uuid) throw new Error('the guest has another UUID');
  if (lost.length > 0) throw new Error(`the disk lacks ${lost.length} writes from before the backup, first ${lost[0]}`);
  console.log('\nThe node is still off. The guest is back, with its data as of the backup.\n');
}

async function loseNode(stack: Devstack, node: string): Promise<void> {
  console.log(`\nNode ${node} now loses its power. Kubernetes takes about a minute to notice.`);
  await stack.realCluster().powerOff(node);
  const runCommand = createCommandRunner(stack);
  await runCommand('kubectl', 'wait', `node/${node}`, '--for=condition=Ready=Unknown', '--timeout=10m');
  await runHoldfast(stack, ['get', 'computenodes']);
  console.log('\nAn administrator confirms that the node is off, so that the guest can never run twice.');
  await runCommand('kubectl', 'taint', 'node', node, `${OUT_OF_SERVICE_TAINT}=nodeshutdown:NoExecute`);
}
