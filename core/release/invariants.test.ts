import { expect, test } from 'vitest';
import { seededRandom } from '../../test/chaos/seeded.ts';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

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
