/** A replacement for temporalio/temporal, the chart's trial Temporal, for clusters that cannot pull from Docker Hub. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildBinaries } from '../build.ts';
import { type ImageDefinition, log } from './build.ts';

export const temporalImage: ImageDefinition = {
  debianPackages: ['libc6'],
  async addFiles(root, signal) {
    const { temporal } = await buildBinaries(['temporal'], log, { signal });
    copyFileSync(temporal, join(root, 'usr/local/bin/temporal'));
  },
  entrypoint: ['temporal'],
};
