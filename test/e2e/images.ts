/** The images that the chart needs on real nodes, and the values that name them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { buildGameServer } from '../../tools/devstack/arena/image.ts';
import { TEMPORAL_VERSIONS } from '../../tools/devstack/binaries.ts';
import type { Log } from '../../tools/devstack/build.ts';
import { buildShop } from '../../tools/devstack/gateway/shop.ts';
import { pushImage } from '../../tools/devstack/images/build.ts';
import { buildCachedImage, type CachedImage, publishCachedImages } from '../../tools/devstack/images/cached.ts';
import { HOLDFAST } from '../../tools/devstack/images/holdfast.ts';
import { temporalImage, temporalProxyImage, temporalServerImage } from '../../tools/devstack/images/temporal.ts';
import { missingPrerequisites } from '../../tools/devstack/prerequisites.ts';
import { CACHED_BUSYBOX } from '../../tools/devstack/real-nodes/busybox.ts';
import type { Devstack } from '../../tools/devstack/stack.ts';
import { CACHED_VM_IMAGES, VM_IMAGES } from '../../tools/devstack/vm/images.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { ROOT } from '../support/commands.ts';

const TEMPORAL: CachedImage = {
  name: 'devstack/temporal:1',
  definition: temporalImage,
  sources: ['tools/devstack/{binaries.ts,go.mod}'],
};
/** These have the chart's default names, so that the same values also suit an earlier release. */
const PROXY: CachedImage = { name: 'library/nginx:1.30-alpine', definition: temporalProxyImage, sources: [] };
const TEMPORAL_SERVER: CachedImage = {
  name: `temporalio/server:${TEMPORAL_VERSIONS.server}`,
  definition: temporalServerImage,
  sources: ['tools/devstack/binaries.ts'],
};
/** The chart's defaults. */
const TEMPORAL_SERVER_NAMES = [
  TEMPORAL_SERVER.name,
  `temporalio/admin-tools:${TEMPORAL_VERSIONS.server}`,
  `temporalio/ui:${TEMPORAL_VERSIONS.ui}`,
];

function imageValues(name: string) {
  const [repository, tag] = name.split(':');
  return { repository, tag };
}

export const CHART_IMAGE_VALUES = {
  image: imageValues(HOLDFAST.name),
  trialTemporal: { image: imageValues(TEMPORAL.name) },
};

/** For the chart's `vm` section. */
export const VM_VALUES = {
  accelerator: 'tcg',
  agentImage: imageValues(VM_IMAGES.agent),
  runtimeImage: imageValues(VM_IMAGES.runtime),
};

export const publishChartImages = ({ env }: Devstack): Promise<void> =>
  publishCachedImages(env.DEVSTACK_REGISTRY, [HOLDFAST, TEMPORAL, PROXY]);

/** Under the chart's default names, for an installation that sets no image of Temporal. */
export async function publishTrialTemporal({ env }: Devstack): Promise<void> {
  const { repository, tag } = parse(readFileSync(join(ROOT, 'deploy/chart/values.yaml'), 'utf8')).trialTemporal.image;
  const name = `${repository.replace('docker.io/', '')}:${tag}`;
  await pushImage(await buildCachedImage(TEMPORAL), `${env.DEVSTACK_REGISTRY}/${name}`);
  await publishCachedImages(env.DEVSTACK_REGISTRY, [PROXY]);
}

export async function publishProductionTemporal({ env }: Devstack): Promise<void> {
  const layout = await buildCachedImage(TEMPORAL_SERVER);
  for (const name of TEMPORAL_SERVER_NAMES) await pushImage(layout, `${env.DEVSTACK_REGISTRY}/${name}`);
}

/** Builds the images and the guest into the cache, without a stack. Does nothing on a machine that cannot run them. */
export async function buildTestImages(log: Log): Promise<void> {
  if (missingPrerequisites(VM_PREREQUISITES).length > 0) return;
  const images = [HOLDFAST, TEMPORAL, PROXY, CACHED_BUSYBOX, ...CACHED_VM_IMAGES];
  await Promise.all([buildGameServer(), buildShop(), ...images.map((image) => buildCachedImage(image, { log }))]);
}
