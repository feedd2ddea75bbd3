/** The image that real nodes use as the pod sandbox, and in place of Docker Hub's busybox. */
import { existsSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { DEFAULT_BUSYBOX_IMAGE } from '../../core/pods/busybox.ts';
import { type ImageDefinition, publishImage } from '../images/build.ts';
import { run } from '../run.ts';
import { BUSYBOX_IMAGE } from './node-config.ts';

const busyboxImage: ImageDefinition = {
  debianPackages: ['busybox-static'],
  async addFiles(root) {
    const applets = await run(join(root, 'bin', 'busybox'), ['--list']);
    const links = applets
      .trim()
      .split('\n')
      .map((applet) => join(root, 'bin', applet));
    for (const link of links) if (!existsSync(link)) symlinkSync('busybox', link);
  },
  entrypoint: ['sleep', 'infinity'],
};

export async function publishBusybox(registry: string, crane: string, signal: AbortSignal): Promise<void> {
  const sandbox = await publishImage(busyboxImage, `${registry}/${BUSYBOX_IMAGE}`, signal);
  // Docker Hub's image runs as root, which matters to pods with runAsNonRoot.
  const tag = `${registry}/library/${basename(DEFAULT_BUSYBOX_IMAGE)}`;
  await run(crane, ['mutate', sandbox, '--user=0', `--tag=${tag}`], { signal });
}
