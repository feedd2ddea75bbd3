import { expect, it } from 'vitest';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { findCompletion } from './events.ts';
import { readRecord } from './rollout-record.ts';

const canary = () => new SimulatedDeployment({}, [10], { steps: [{ partition: '80%' }] }).setImage(2);
const reasonsOf = ({ actions }: SimulatedDeployment): string[] =>
  actions.flatMap((action) => (action.type === 'write-status' ? action.events.map(({ reason }) => reason) : []));

it('an abort is one event, although its message changes', () => {
  const cluster = canary().allow('80%').settle();
  for (const message of ['Aborted: pods are returning', 'Aborted: all pods are back'])
    cluster.allow('100%', { phase: 'Aborted', message }).settle();
  expect(reasonsOf(cluster)).toEqual(['RolloutStarted', 'RolloutAborted']);
});

it('a missed deadline is one event', () => {
  const cluster = canary().allow('80%').run();
  for (const minutes of [11, 30]) {
    cluster.input.nowMs = NOW + minutes * 60_000;
    cluster.run();
  }
  expect(reasonsOf(cluster)).toEqual(['RolloutStarted', 'ProgressDeadlineExceeded']);
});

it('only the first completed allowance is an event', () => {
  const cluster = canary().allow(0).settle();
  const open = readRecord(cluster.deployment);
  const completed = readRecord(cluster.allow(0, { phase: 'Completed' }).deployment);
  expect(findCompletion(open, completed)?.message).toBe(`The rollout to ${open?.to} is complete.`);
  expect([findCompletion(open, open), findCompletion(completed, completed)]).toEqual([undefined, undefined]);
});
