import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import type { GuardPull, PlayerGuard } from '../../crds/player-guard.ts';
import { findGuardJob } from '../prewarm/guard-job.ts';
import { advancePulls } from '../prewarm/progress.ts';
import { findPullHold, listPulls, type WantedPull } from './pulls.ts';

const TIME = '2026-03-03T04:00:00Z';
const NOW = Date.parse(TIME);
const WANTED: WantedPull = { id: 'p', images: [{ image: 'game:2' }], podSpec: '{}' };
const SERVER = { pod: { metadata: { name: 'world-0' }, spec: { nodeName: 'a' } } as Pod, pull: WANTED };
const REFUSED = { nodes: ['a'], message: 'quota' };

const failedOn = (node: string) => [{ node, message: 'not found', time: TIME }];
const activeOn = (node: string, attempt = 1) => [{ node, attempt, startTime: TIME }];
const aGuard = (pull: Partial<GuardPull>) =>
  ({ metadata: { name: 'world' }, status: { pulls: [{ ...WANTED, nodes: ['a', 'b'], ...pull }] } }) as PlayerGuard;

test.each<[string, boolean, Partial<GuardPull>, number]>([
  ['has run for 10 s', true, { active: activeOn('a') }, 10_000],
  ['has just started', false, { active: activeOn('a') }, 9_000],
  ['is in its second attempt', false, { active: activeOn('a', 2) }, 60_000],
  ['runs only on another node', false, { active: activeOn('b') }, 60_000],
  ['is repeated after a failure', false, { active: activeOn('a'), failed: failedOn('a') }, 60_000],
])('a deadline ends the wait for a pull that %s: %s', (_, isFound, pull, afterMs) =>
  expect(findPullHold(aGuard(pull), SERVER, NOW + afterMs)!.isFound ?? false).toBe(isFound),
);

test('a refused node holds its server only while another node fails', () => {
  expect(findPullHold(aGuard({ refused: REFUSED, failed: [] }), SERVER, NOW)).toBeUndefined();
  expect(findPullHold(aGuard({ refused: REFUSED, failed: failedOn('b') }), SERVER, NOW)).toMatchObject({
    isFailed: true,
    message: expect.stringContaining('failed on b'),
  });
});

test('the failure of a node that is no longer wanted is forgotten', () => {
  expect(listPulls(aGuard({ failed: [...failedOn('a'), ...failedOn('b')] }), [SERVER])).toEqual([
    { ...WANTED, nodes: ['a'], failed: failedOn('a') },
  ]);
  expect(findGuardJob(aGuard({ nodes: ['a'], failed: failedOn('b') }), NOW)?.progress.failed).toEqual([]);
});

test.each([
  ['b', ['a']],
  ['a', undefined],
])('after a failure on node %s, a refusal on node a adds no failure and ends none', (node, refused) => {
  const nowMs = NOW + 200_000;
  const { job, progress, toGuard } = findGuardJob(aGuard({ failed: failedOn(node), active: activeOn('a', 3) }), nowMs)!;
  const next = advancePulls(job, progress, { nowMs, isNodeReady: () => true, resultOf: () => ({ refused: 'quota' }) });
  const [pull] = toGuard(next).status!.pulls!;
  expect([pull?.failed?.map((each) => each.node), pull?.refused?.nodes]).toEqual([[node], refused]);
});

test('a pull pod gets only the fields of the status that affect a pull', () => {
  const podSpec = JSON.stringify({ serviceAccountName: 'game', hostPID: true });
  expect(findGuardJob(aGuard({ podSpec }), NOW)?.job.podSpec).toEqual({ serviceAccountName: 'game' });
});
