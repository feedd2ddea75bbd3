import { expect, test } from 'vitest';
import { makeConditions, makeInput, makeView, NOW_MS, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import { signalCommand } from './resume-hint.ts';

const lobby = { kind: 'GameDeployment', metadata: { namespace: 'games', name: 'lobby' } };

test('a signal command has a non-default Temporal namespace right after the workflow ID', () => {
  const retry = 'temporal workflow signal -w gamedeployment/games/lobby/rollout --name retry';
  const inStaging = retry.replace(' --name', ' --namespace staging --name');
  expect(signalCommand(lobby, 'retry')).toBe(retry);
  expect(signalCommand(lobby, 'retry', { temporalNamespace: 'default' })).toBe(retry);
  expect(signalCommand(lobby, 'retry', { temporalNamespace: 'staging' })).toBe(inStaging);
  const atStep = signalCommand(lobby, 'retry', { step: 2, temporalNamespace: 'staging' });
  expect(atStep).toBe(`${inStaging} --input '{"step":2}'`);
});

const progressing = (view: Parameters<typeof makeView>[0]) =>
  makeConditions(makeInput(ROLLOUT_DUE, { view: makeView({ ...view, temporalNamespace: 'staging' }) })).find(
    ({ type }) => type === 'Progressing',
  )?.message;

test('the retry hint of an aborted rollout includes its Temporal namespace', () => {
  expect(progressing({ phase: 'Aborted' })).toContain('/rollout --namespace staging --name retry --input');
});

test('the abort hint for an exceeded deadline includes the Temporal namespace', () => {
  const blocked = { reason: 'ProgressDeadlineExceeded', message: 'Step 0 is late', sinceMs: NOW_MS } as const;
  expect(progressing({ blocked })).toContain(
    '`holdfast abort gamedeployment/lobby -n games --temporal-namespace staging --revision lobby-new --step 0`',
  );
});
