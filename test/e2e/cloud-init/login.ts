/** SSH to the Debian guest, from the cluster's network. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { publishImage } from '../../../tools/devstack/images/build.ts';
import { run } from '../../../tools/devstack/run.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { eventually } from '../../support/eventually.ts';
import { debianGuestImage } from './debian-guest.ts';

const IMAGE = 'devstack/debian:1';

export type Login = (command: string) => Promise<string>;

export async function publishDebian({ dir, env }: Devstack): Promise<void> {
  await publishImage(debianGuestImage, `${env.DEVSTACK_REGISTRY}/${IMAGE}`);
  await run('ssh-keygen', ['-t', 'ed25519', '-N', '', '-f', join(dir, 'ssh-key')]);
}

export const debianSpec = ({ dir }: Devstack) => ({
  image: { containerDisk: IMAGE },
  resources: { vcpus: 1, memoryMiB: 384 },
  sshKeys: [readFileSync(join(dir, 'ssh-key.pub'), 'utf8')],
});

/** Fails if the host key of the VM `name` has changed, which it would if cloud-init saw a new instance. */
export async function runOverSsh({ dir }: Devstack, name: string, address: string, command: string): Promise<string> {
  const options = [
    ...['BatchMode=yes', 'ConnectTimeout=120', 'IdentityAgent=none', 'StrictHostKeyChecking=accept-new'],
    ...[`UserKnownHostsFile=${join(dir, 'known-hosts')}`, `HostKeyAlias=${name}`],
  ].flatMap((option) => ['-o', option]);
  const args = ['ssh', '-F', 'none', '-i', join(dir, 'ssh-key'), ...options, `debian@${address}`, command];
  return (await run(join(dir, 'bin/in-cluster'), args)).trim();
}

export async function expectCloudInitToSucceed(login: Login): Promise<void> {
  // The guest does the polling, because each SSH login would take seconds of CPU time away from its boot.
  const readResult = () => login('until cat /run/cloud-init/result.json; do sleep 2; done');
  const result = await eventually('cloud-init has finished', readResult);
  expect(JSON.parse(result).v1).toMatchObject({ datasource: expect.stringContaining('ConfigDrive'), errors: [] });
}
