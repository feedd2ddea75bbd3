import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { seededRandom } from '../../test/chaos/seeded.ts';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { seeds } from '../../test/support/tier.ts';

const LIMITS: Record<string, number> = { a: 1, b: 2, c: 3 };
const NAMES = Object.keys(LIMITS).flatMap((ring) => [1, 2, 3, 4].map((index) => `${ring}-${index}`));

/** Members arrive in any order, Commands are late, and each plan may read a cache that is several changes behind. */
test.each(Array.from({ length: 30 }, (_, seed) => seed))('seed %i keeps the order and maxConcurrent', (seed) => {
  const random = seededRandom(seed);
  const pick = <T>(list: T[]) => list[Math.floor(random() * list.length)];
  const stages = Object.entries(LIMITS).map(([name, maxConcurrent]) => stageOf(name, { maxConcurrent }));
  const release = new ReleaseScenario(stages, NAMES);
  release.set(NAMES, { state: 'Current', gate: undefined, version: '1' }).deliversAtOnce = false;
  const caches = [release.members];
  const moves = [
    () => release.deliver(),
    () => release.sync(pick(caches.slice(-6))),
    () => release.sync(pick(caches.slice(-6))),
    () => release.set(pick(release.named('Updating')) ?? [], { state: 'Updated', gate: 'Updated' }),
    () => {
      const old = pick(release.members.filter(({ version }) => version === '1'));
      if (old) release.editMember(old.id, '2');
    },
  ];
  for (let turn = 0; turn < 5_000 && release.status.phase !== 'Completed'; turn += 1) {
    pick(moves)?.();
    release.nowMs += 200;
    caches.push(release.members);
    const updating = release.named('Updating');
    const ring = updating[0]?.[0] ?? 'a';
    const earlier = release.members.filter(({ id }) => id < ring);
    expect(updating.length).toBeLessThanOrEqual(LIMITS[ring]!);
    expect(earlier.filter(({ state, version }) => state !== 'Current' || version !== '2')).toEqual([]);
  }
  expect([release.status.phase, release.named('Current')]).toEqual(['Completed', NAMES]);
});

const SHARDS = [1, 2, 3].map((index) => `a-${index}`);

/** Shards of two servers, with a canary step for the first. Players come and go, also while Commands and caches are late. */
class Shards {
  readonly release: ReleaseScenario;
  readonly shards = SHARDS.map((id) => ({ id, updated: 0, isRestarting: false, isOccupied: false }));
  readonly #isBad: boolean;

  constructor(maxConcurrent: number, isBad: boolean) {
    this.release = new ReleaseScenario([stageOf('a', { maxConcurrent })], SHARDS);
    this.release.deliversAtOnce = false;
    this.#isBad = isBad;
  }

  /** A restart that has begun also ends without admission. A bad version never passes the step. */
  work(shard: Shards['shards'][number]): void {
    const isAdmitted = this.release.named('Updating').includes(shard.id);
    if (shard.isRestarting) shard.isRestarting = false;
    else if (isAdmitted && shard.updated === 2) this.release.set(shard.id, { state: 'Updated', gate: 'Updated' });
    else if (isAdmitted && !shard.isOccupied && !(this.#isBad && shard.updated === 1))
      Object.assign(shard, { updated: shard.updated + 1, isRestarting: true });
  }

  report(): void {
    for (const { id, updated, isRestarting, isOccupied } of this.shards) {
      const step = updated === 0 || this.#isBad ? 0 : undefined;
      this.release.set(id, {
        step,
        hasUpdatedPods: updated > 0,
        waitsForPlayers: isOccupied && !isRestarting && updated < 2,
      });
    }
  }
}

test.each(seeds(1_200))('seed %i lets no player hold up another member', (seed) => {
  const random = seededRandom(seed);
  const pick = <T>(list: T[]) => list[Math.floor(random() * list.length)]!;
  const [limit, isBad] = [1 + (seed % 2), seed % 4 === 3 || seed % 8 === 2];
  const world = new Shards(limit, isBad);
  const { release, shards } = world;
  const caches = [release.members];
  const run = (turns: number, ...others: (() => unknown)[]) => {
    const moves = [
      () => release.deliver(),
      () => release.sync(pick(caches.slice(-6))),
      () => world.work(pick(shards)),
      ...others,
    ];
    for (let turn = 0; turn < turns; turn += 1) {
      pick(moves)();
      world.report();
      release.nowMs += 1_000;
      caches.push(release.members);
      const admitted = release.named('Updating');
      const busy = shards.filter(({ id, isRestarting }) => isRestarting || admitted.includes(id));
      assert(busy.length <= limit, `${busy.map(({ id }) => id).join()} update at once`);
      assert(!isBad || shards.filter(({ updated }) => updated > 0).length <= limit, 'a bad version has spread');
    }
  };
  const shuffle = () => Object.assign(pick(shards), { isOccupied: random() < 0.7 });
  for (const shard of shards) shard.isOccupied = true;
  run(200, shuffle, shuffle, () => release.sync());
  if (isBad) return;
  const popular = shards.slice(0, limit);
  for (const shard of shards) shard.isOccupied = popular.includes(shard);
  const runUntil = (isDone: () => boolean) => {
    for (let round = 0; round < 200 && !isDone(); round += 1) run(10);
    expect(isDone(), release.message).toBe(true);
  };
  runUntil(() => shards.every(({ updated, isOccupied }) => updated === 2 || isOccupied));
  if (popular.some(({ updated }) => updated < 2)) runUntil(() => release.position === 'a WaitingForPlayers');
  for (const shard of shards) shard.isOccupied = false;
  runUntil(() => release.status.phase === 'Completed');
});
