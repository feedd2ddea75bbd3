import { expect, test } from 'vitest';
import { seeds } from '../../support/tier.ts';
import { BadDay } from './bad-day.ts';

const seen = new Set<string>();
const SEEDS = seeds(150, { atLeast: 15 });

test.for(SEEDS)('seed %i admits only what has evidence, keeps its limits, and recovers', (seed, { onTestFailed }) => {
  const day = new BadDay(seed);
  onTestFailed(() =>
    console.log(
      day.trace
        .filter((line) => !/^progress.* $/.test(line))
        .slice(-40)
        .join('\n'),
    ),
  );
  for (let turn = 0; turn < 400; turn += 1) day.step();
  for (const each of day.seen) seen.add(each);
  day.recover();
  expect(day.release.position).toBe('- ReleaseCompleted');
  expect(new Set(day.release.members.map(({ stable }) => stable))).toEqual(new Set(['last']));
});

test('the seeds reach the last stage in every way, and each kind of trouble', () => {
  const troubles = [
    'VersionNotRunning',
    'MemberReverted',
    'NewVersionNeeded',
    'HookFailed',
    'ReleaseAborted',
    'PausedByUser',
  ];
  expect([...seen]).toEqual(expect.arrayContaining(['proven c', 'waived c', 'return c', ...troubles]));
});
