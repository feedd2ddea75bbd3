/** The image that real nodes use as the pod sandbox. */
import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { ImageDefinition } from '../../deploy/images/build.ts';
import { run } from '../run.ts';

export const busyboxImage: ImageDefinition = {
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
