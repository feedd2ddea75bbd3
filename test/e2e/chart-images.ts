/** Publishes the images that the chart needs to the registry of the real nodes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { publishImage } from '../../devstack/images/build.ts';
import { temporalImage } from '../../devstack/images/temporal.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { commandsFor, ROOT } from '../support/commands.ts';

/** Holdfast's image becomes `$DEVSTACK_REGISTRY/holdfast`. */
export async function publishChartImages({ env }: Devstack): Promise<void> {
  const { trialTemporal } = parse(readFileSync(join(ROOT, 'deploy/chart/values.yaml'), 'utf8'));
  await Promise.all([
    commandsFor(env).exec('npm', ['run', 'image', '--', 'holdfast', `--push=${env.DEVSTACK_REGISTRY}`]),
    // Published under the chart's default image name, because tests never pull from a public registry.
    publishImage(temporalImage, `${env.DEVSTACK_REGISTRY}/temporalio/temporal:${trialTemporal.image.tag}`),
  ]);
}
