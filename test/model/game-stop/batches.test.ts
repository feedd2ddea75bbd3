/** A version that has answered on a first batch of servers does not wait for the slowest server of each later one. */
import { describe, expect, it } from 'vitest';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import { seeds } from '../../support/tier.ts';
import { Random } from '../random.ts';
import type { Draw } from './draw.ts';
import { Script } from './script.ts';

const REPLICAS = 24;
const BATCH = 4;

/** `answers` gets the place of an updated server in the rollout, and the seconds since its update. */
async function roll(features: Partial<Draw>, answers: (place: number, seconds: number) => boolean) {
  const script = new Script({ sidecar: 'none', readers: 'none', ...features }, REPLICAS);
  const { world, holdfast } = script;
  const budget = { maxUnavailable: BATCH, maxSurge: 0 };
  script.edit({
    updateStrategy: features.kind === 'GameStatefulSet' ? { rollingUpdate: budget } : budget,
    ...(features.kind === 'fleet' && { fleet: { maxPods: REPLICAS } }),
  });
  await script.run(() => holdfast.plan?.reached === true);
  const updates = new Map<string | undefined, { place: number; atMs: number; startingBeside: number[] }>();
  const listStarting = () =>
    script.pods.flatMap((pod) => (playerStateOf(pod) === 'starting' && updates.get(pod.metadata.uid)) || []);
  const follow = () => {
    const startingBeside = listStarting().map(({ place }) => place);
    for (const pod of script.pods.filter((each) => revisionOf(each) === 'r2')) {
      const { uid } = pod.metadata;
      if (!updates.has(uid)) updates.set(uid, { place: updates.size, atMs: world.api.nowMs, startingBeside });
    }
    return holdfast.plan!.reached && updates.size > 0;
  };
  world.answers = (pod) => {
    const update = updates.get(pod.metadata.uid);
    return world.listens(pod) && (!update || answers(update.place, (world.api.nowMs - update.atMs) / 1000));
  };
  holdfast.target = 'r2';
  await script.run(follow);
  return [...updates.values()];
}

describe.each<Partial<Draw>>([
  {},
  { strategy: 'RollingUpdate' },
  { kind: 'fleet' },
  { kind: 'GameStatefulSet', surge: 1 },
])('%j', (features) => {
  it('the first batch answers whole, and later servers are taken beside starting ones', async () => {
    const updates = await roll(features, (place, seconds) => seconds >= (place % BATCH === 0 ? 10 : 6));
    expect(updates).toHaveLength(REPLICAS);
    expect(updates[BATCH]!.startingBeside).toEqual([]);
    expect(updates.filter(({ startingBeside }) => startingBeside.length > 0).length).toBeGreaterThan(BATCH);
  });

  it('one server of the first batch that never answers stops the rollout there', async () => {
    expect(await roll(features, (place) => place !== 2)).toHaveLength(BATCH);
  });

  it('a version that freezes right after its first answers reaches one batch', async () => {
    expect(await roll(features, (place, seconds) => (place === 3 ? seconds >= 12 : seconds < 10))).toHaveLength(BATCH);
  });
});

it('a version that stops starting reaches one batch more, wherever that happens', async () => {
  for (const seed of seeds(200, { atLeast: 3 })) {
    const random = new Random(seed);
    const good = random.below(REPLICAS - BATCH);
    const starts = Array.from({ length: good }, () => 2 + random.below(6));
    const updates = await roll({}, (place, seconds) => seconds >= (starts[place] ?? Number.POSITIVE_INFINITY));
    expect(updates.length, `seed ${seed}`).toBeLessThanOrEqual(good + BATCH);
  }
});

it('a server that takes twice as long as the others holds the rollout', async () => {
  const updates = await roll({}, (place, seconds) => place !== BATCH && seconds >= 6);
  const waitedMs = updates.at(-1)!.atMs - updates[BATCH]!.atMs;
  expect(updates.length).toBeGreaterThan(2 * BATCH);
  expect(updates.length).toBeLessThan(REPLICAS);
  expect(waitedMs).toBeLessThanOrEqual(2 * 6_000 + 2_000);
});
