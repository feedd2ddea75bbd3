/** A cluster for the scripted cases: the main paths, and what the seeds have found. Each step also checks all promises. */
import { expect, onTestFinished } from 'vitest';
import { readAttention } from '../../../../core/outcome/attention.ts';
import { Random } from '../../random.ts';
import type { Cluster } from './cluster.ts';
import type { GuardDraw } from './draw.ts';
import { versionOf } from './native.ts';
import { startCluster } from './start.ts';

const PLAIN: GuardDraw = {
  owner: 'Recreate',
  pace: 'surge',
  replicas: 1,
  pullSeconds: 0,
  queryWhen: 'Always',
  editsGuards: false,
  hasRouter: false,
  night: 'none',
  preDelete: 'timed',
  sidecar: 'none',
  players: 'all',
  maxWait: false,
  probe: 'none',
  injected: 'none',
  maxDrainSeconds: undefined,
  removal: 'drain',
  faults: [],
};

export async function run(cluster: Cluster, seconds: number): Promise<void> {
  for (let step = 0; step < seconds; step += 1) {
    for (const pod of cluster.pods) cluster.world.serverOf(pod).isUnlucky = true;
    await cluster.step();
  }
}

export function setPlayers({ world, pods }: Cluster, length: number): void {
  for (const pod of pods) world.serverOf(pod).players = Array.from({ length }, () => ({ isCounted: false }));
}

export function create(features: Partial<GuardDraw>): Cluster {
  const cluster = startCluster({ ...PLAIN, ...features }, new Random(1));
  onTestFinished(() => expect(cluster.promises.violations, cluster.world.trace.join('\n')).toEqual([]));
  cluster.setGuard('first', {});
  return cluster;
}

/** A guarded workload whose servers each have a player. */
export async function start(features: Partial<GuardDraw> = {}): Promise<Cluster> {
  const cluster = create(features);
  await run(cluster, 20);
  setPlayers(cluster, 1);
  await run(cluster, 12);
  return cluster;
}

export const listVersions = ({ pods }: Cluster): number[] => pods.map(versionOf);
export const attentionOf = ({ guard }: Cluster) => readAttention(guard?.status?.conditions);
