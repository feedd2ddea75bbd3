import { expect, it } from 'vitest';
import { getPreStopSleepMs } from './pre-stop.ts';

const withPreStop = (name: string, preStop: object) => ({ name, lifecycle: { preStop } });

it('does not count a command, which the image may lack', () => {
  const containers = [withPreStop('game', { exec: { command: ['sleep', '5'] } })];
  expect(getPreStopSleepMs({ containers }, ['game'])).toBe(0);
});

it.each([
  [['game'], 6_000],
  [['game', 'proxy'], 3_000],
  [['game', 'logs'], 0],
  [[], 0],
])('the containers %j all run on for %i ms', (names, ms) => {
  const containers = [withPreStop('game', { sleep: { seconds: 8 } }), { name: 'logs' }];
  const initContainers = [{ ...withPreStop('proxy', { sleep: { seconds: 3 } }), restartPolicy: 'Always' }];
  expect(getPreStopSleepMs({ containers, initContainers, terminationGracePeriodSeconds: 6 }, names)).toBe(ms);
});
