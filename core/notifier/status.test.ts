import { expect, test } from 'vitest';
import { CREATED, notifier } from '../../test/support/fixtures/notifiers.ts';
import { planStatus } from './status.ts';

const minutes = (count: number): number => Date.parse(CREATED) + count * 60_000;
const QUIET = { problem: undefined, newestHandledAtMs: 0, nowMs: minutes(0) };
const READY = { ...notifier(), status: planStatus(notifier(), QUIET) };

test('reports a problem in Ready', () => {
  const problem = { reason: 'SecretMissing', message: 'spec.secretName: Secret webhook does not exist' };
  expect(planStatus(READY, { ...QUIET, problem })).toMatchObject({
    observedGeneration: 1,
    conditions: [{ type: 'Ready', status: 'False', reason: 'SecretMissing', message: `${problem.message}.` }],
  });
});

test('writes nothing in a quiet namespace', () => {
  expect(READY.status?.conditions).toMatchObject([{ status: 'True', reason: 'Configured' }]);
  expect(planStatus(READY, { ...QUIET, nowMs: minutes(60) })).toBeUndefined();
});

test('handledUntil stays two minutes behind, and stops once it is past the newest event', () => {
  const status = planStatus(READY, { ...QUIET, newestHandledAtMs: minutes(5), nowMs: minutes(8) });
  expect(status?.handledUntil).toBe('2026-03-03T04:06:00Z');
  const later = { ...QUIET, newestHandledAtMs: minutes(5), nowMs: minutes(20) };
  expect(planStatus({ ...READY, status }, later)).toBeUndefined();
});

test('handledUntil does not advance while a message has no workflow', () => {
  expect(planStatus(READY, { ...QUIET, newestHandledAtMs: undefined, nowMs: minutes(30) })).toBeUndefined();
});
