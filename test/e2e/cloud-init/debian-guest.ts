/** A Debian guest with systemd, cloud-init, dhclient and sshd, installed from the machine's apt sources. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { ImageDefinition } from '../../../tools/devstack/images/build.ts';
import { onPath, type Prerequisite } from '../../../tools/devstack/prerequisites.ts';
import { run } from '../../../tools/devstack/run.ts';
import { withScratch } from '../../../tools/devstack/scratch.ts';
import { cachedBuild, fingerprintSources } from '../../../tools/devstack/vm/cached-build.ts';

export const DEBIAN_GUEST_PREREQUISITES: readonly Prerequisite[] = [
  onPath('mmdebstrap', 'the Debian guest', 'Debian package mmdebstrap'),
  onPath('mke2fs', 'the Debian guest', 'Debian package e2fsprogs'),
  onPath('ssh', 'the Debian guest', 'Debian package openssh-client'),
];

/** Returns the path of the cached qcow2 file. */
function buildDebianDisk(): Promise<string> {
  const script = join(import.meta.dirname, 'build-disk.sh');
  return cachedBuild(`debian-${fingerprintSources('test/e2e/cloud-init/build-disk.sh')}.qcow2`, async (output) => {
    // In their own namespace, mmdebstrap's mounts cannot outlive an interrupted build.
    await withScratch((cwd) => run('unshare', ['--mount', 'sh', script, output], { cwd }));
  });
}

export const debianGuestImage: ImageDefinition = {
  addFiles: async (root) => cpSync(await buildDebianDisk(), join(root, 'disk', 'debian.qcow2')),
  entrypoint: [],
};
