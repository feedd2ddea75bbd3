import { CHART_IMAGE_VALUES, publishChartImages, VM_VALUES } from '../../test/e2e/images.ts';
import type { Log } from '../devstack/build.ts';
import { publishImage } from '../devstack/images/build.ts';
import { publishBusyGuest, publishVmImages } from '../devstack/vm/images.ts';
import type { Cluster } from './cluster.ts';
import { publishLatestRelease, releasedImage } from './release-build.ts';

export const SYSTEM = '--namespace=holdfast-system';
const RELEASE_VALUES = { ...CHART_IMAGE_VALUES, deployments: { mode: 'opt-in' }, vm: { enabled: true, ...VM_VALUES } };
const VALUES = { ...RELEASE_VALUES, allocator: { namespaces: ['default'] } };
const WAIT = ['--wait', '--timeout=10m'];

export async function publishHoldfast({ stack }: Cluster, log: Log, signal: AbortSignal): Promise<void> {
  await Promise.all([publishChartImages(stack), publishVmImages(stack, { log, signal })]);
  await publishBusyGuest(stack, { log, signal });
}

/** Installs this checkout, or upgrades to it. */
export async function installCheckout({ admin }: Cluster): Promise<void> {
  const args = ['upgrade', '--install', 'holdfast', 'deploy/chart', SYSTEM, '--create-namespace', ...WAIT];
  await admin.helm(args, VALUES);
}

export async function installLatestRelease({ stack, admin }: Cluster, log: Log, signal: AbortSignal): Promise<void> {
  const chart = await publishLatestRelease(stack, log, signal);
  const vm = { ...VALUES.vm, agentImage: releasedImage('vm-agent'), runtimeImage: releasedImage('vm-runtime') };
  const args = ['install', 'holdfast', chart, SYSTEM, '--create-namespace', ...WAIT];
  await admin.helm(args, { ...RELEASE_VALUES, image: releasedImage('holdfast'), vm });
}

async function readLastRevision({ admin }: Cluster): Promise<{ revision: number; status: string }> {
  return JSON.parse(await admin.helm(['history', 'holdfast', SYSTEM, '--max=1', '--output=json']))[0];
}

/** Upgrades to an image without a program, and rolls back when Helm has given up. @throws Error if Helm does neither. */
export async function tryBrokenImage(cluster: Cluster, timeoutSeconds: number): Promise<void> {
  const { stack, admin } = cluster;
  const image = { repository: 'broken/holdfast', tag: '1' };
  const empty = { addFiles: async (): Promise<void> => {}, entrypoint: ['holdfast'] };
  await publishImage(empty, `${stack.env.DEVSTACK_REGISTRY}/${image.repository}:${image.tag}`);
  const before = await readLastRevision(cluster);
  const args = ['upgrade', 'holdfast', 'deploy/chart', SYSTEM, '--wait', `--timeout=${timeoutSeconds}s`];
  const output = await admin.helm(args, { ...VALUES, image }).catch(String);
  const { revision, status } = await readLastRevision(cluster);
  if (revision === before.revision) throw new Error(`Helm has not tried the broken image: ${output}`);
  await admin.helm(['rollback', 'holdfast', String(before.revision), SYSTEM, ...WAIT]);
  if (status !== 'failed') throw new Error(`Helm reported "${status}" for an image that does not start`);
}
