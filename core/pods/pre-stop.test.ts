import { expect, it } from 'vitest';
import { getPreStopSleepMs } from './pre-stop.ts';

const withPreStop = (name: string, preStop: object) => ({ name, lifecycle: { preStop } });

it.each([
  [['sleep', '5'], 5_000],
  [['/usr/bin/sleep', '1.5s'], 1_500],
  [['/bin/sh', '-c', 'sleep 5\n'], 5_000],
  [['bash', '-c', '/bin/sleep 5'], 5_000],
  [['sleep', '90'], 30_000],
  [['sh', '-c', 'kill 1; sleep 5'], 0],
  [['sh', '-c', 'sleep 5 &'], 0],
  [['sh', '-c', 'sleep', '5'], 0],
  [['sh', '-c', 'sleep $WAIT'], 0],
  [['sleep 5'], 0],
  [[], 0],
])('the command %j sleeps for %i ms', (command, ms) => {
  expect(getPreStopSleepMs({ containers: [withPreStop('game', { exec: { command } })] }, ['game'])).toBe(ms);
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
