import { afterAll, expect, test } from 'vitest';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL, seeds } from '../../support/tier.ts';
import { excuses } from './excuses.ts';
import { FAULTS } from './faults.ts';
import { INTERRUPTIONS, SCRIPTS } from './scripts.ts';
import { playRandom, playScript } from './simulation.ts';
import { USERS } from './users.ts';
import type { World } from './world.ts';

const SHOWN_LINES = 80;
/** A prime, so that the first few cases are spread over all steps and interruptions. */
const STRIDE = 7919;
const TIMEOUT_MS = 600_000;

const SITUATIONS = [
  ...[...Object.keys(USERS), ...Object.keys(FAULTS)].filter((name) => !name.endsWith('a failed restore')),
  ...['a backup was Stopped', 'a backup was Held', 'a backup was Running'],
  ...['a restore succeeded', 'a rollback succeeded', 'the old version started after a rollback'],
  ...['only', 'except', 'ServerChanged', 'NodeUnreachable', 'NotInTime', 'HookFailed'],
];

const expectNoViolation = ({ violations, trace }: World, title: string) =>
  expect(violations, [title, ...trace.slice(-SHOWN_LINES)].join('\n')).toEqual([]);

afterAll(() => void (HAS_CHOSEN_SEEDS && process.stdout.write(`${excuses.describeCounts()}\n`)));

test('the manual states each excuse', () => expect(excuses.listUndocumented()).toEqual([]));

test.for(Object.entries(SCRIPTS))(
  'the promises hold whatever interrupts %s',
  { timeout: TIMEOUT_MS },
  async ([, script]) => {
    const undisturbed = await playScript(0, script);
    expectNoViolation(undisturbed, 'without an interruption');
    const count = undisturbed.writes * INTERRUPTIONS.length;
    for (const seed of seeds(count)) {
      const index = (seed * STRIDE) % count;
      const [step, interruption] = [
        Math.floor(index / INTERRUPTIONS.length),
        INTERRUPTIONS[index % INTERRUPTIONS.length],
      ];
      expectNoViolation(
        await playScript(seed, script, step, interruption),
        `seed ${seed}: after write ${step}, ${interruption}`,
      );
    }
  },
);

test('the promises hold under random actions and faults', { timeout: TIMEOUT_MS }, async () => {
  const seen = new Set<string>();
  for (const seed of freshSeeds(1000, { atLeast: 20 })) {
    const world = await playRandom(seed);
    expectNoViolation(world, describeSeed(seed));
    for (const situation of world.seen) seen.add(situation);
  }
  if (IS_FULL && !HAS_CHOSEN_SEEDS) expect(SITUATIONS.filter((situation) => !seen.has(situation))).toEqual([]);
});
