/** Replacements for the images of the chart's Temporal, for clusters that cannot pull from Docker Hub. */
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildBinaries } from '../build.ts';
import { type ImageDefinition, log } from './build.ts';
import { addDebianPrograms } from './debian-programs.ts';

/** For temporalio/temporal, the trial Temporal. */
export const temporalImage: ImageDefinition = {
  debianPackages: ['libc6', 'busybox-static'],
  async addFiles(root, signal) {
    const { temporal } = await buildBinaries(['temporal'], log, { signal });
    copyFileSync(temporal, join(root, 'usr/local/bin/temporal'));
    // For the chart's trial-start.sh.
    for (const name of ['sh', 'df', 'head', 'od', 'rm', 'sleep', 'tail', 'wget'])
      symlinkSync('busybox', join(root, 'usr/bin', name));
  },
  entrypoint: ['temporal'],
};

/** For nginx. Debian's build has the stream module in a file of its own. */
export const temporalProxyImage: ImageDefinition = {
  async addFiles(root, signal) {
    const module = 'usr/lib/nginx/modules/ngx_stream_module.so';
    const selection = { packages: ['nginx', 'libnginx-mod-stream'], programs: ['nginx'], files: [module] };
    await addDebianPrograms(root, selection, signal);
    mkdirSync(join(root, 'etc/nginx/modules-enabled'), { recursive: true });
    writeFileSync(join(root, 'etc/nginx/modules-enabled/stream.conf'), `load_module /${module};\n`);
  },
  entrypoint: ['nginx'],
};

/** For temporalio/server, admin-tools and ui, with each program where those have it. Unoptimized, so only for tests. */
export const temporalServerImage: ImageDefinition = {
  debianPackages: ['libc6', 'busybox-static'],
  async addFiles(root, signal) {
    const binaries = await buildBinaries(['temporal-server', 'temporal-sql-tool', 'temporal-ui'], log, { signal });
    for (const name of ['temporal-server', 'temporal-sql-tool'] as const)
      copyFileSync(binaries[name], join(root, 'usr/local/bin', name));
    mkdirSync(join(root, 'home/ui-server'), { recursive: true });
    copyFileSync(binaries['temporal-ui'], join(root, 'home/ui-server/ui-server'));
    symlinkSync('busybox', join(root, 'usr/bin/sh'));
  },
  entrypoint: ['temporal-server'],
};
