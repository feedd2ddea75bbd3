/** The controller's image: Node, restic and the npm package, without a shell. The Dockerfile has the same settings. */

import { readVersion } from '../../../workers/version.ts';
import { ARCHITECTURES } from './architecture.ts';
import type { ImageDefinition } from './build.ts';
import type { CachedImage } from './cached.ts';
import { installPackage } from './install-package.ts';
import { MEMORY_ENV, NODE_FLAGS } from './memory-settings.ts';
import { addNode, NODE_LIBRARIES } from './node.ts';
import { addRestic } from './restic.ts';

export const holdfastImage: ImageDefinition = {
  architectures: ARCHITECTURES,
  // coreutils has the /usr/bin/env that starts the `holdfast` command, and the `sync` that ends a restore.
  debianPackages: [...NODE_LIBRARIES, 'coreutils'],
  async addFiles(root, signal, architecture) {
    await addNode(root, architecture, signal);
    await addRestic(root, architecture, signal);
    await installPackage(root, architecture, signal);
  },
  entrypoint: ['/usr/local/bin/node', ...NODE_FLAGS, '--', '/usr/local/bin/holdfast'],
  cmd: ['controller'],
  // See apps/cli/main.ts. Some Node versions start the pool before that file runs.
  env: { UV_THREADPOOL_SIZE: '64', ...MEMORY_ENV },
  labels: { 'org.opencontainers.image.title': 'holdfast', 'org.opencontainers.image.version': readVersion() },
};

/** As tests and demos publish it. */
export const HOLDFAST: CachedImage = {
  name: 'devstack/holdfast:1',
  definition: holdfastImage,
  sources: [
    '{activities,apps,core,crds,deploy,kubernetes,workers,workflows}/**',
    'tools/compile.ts',
    'tools/bundle/**',
    'tools/devstack/binaries.ts',
    '{package,tsconfig}*.json',
  ],
};
