import { expect, test } from 'vitest';
import type { Deployment } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { findRestartRefusal } from './restart.ts';

const metadata = { namespace: 'games', name: 'world' };
const statusOf = (type: string, reason: string) => ({ conditions: [{ type, status: 'True', reason }] });

function refusalOf(type: string, reason: string, updateRevision = 'v2'): string | undefined {
  const status = { currentRevision: 'v1', updateRevision, ...statusOf(type, reason) };
  return findRestartRefusal({ kind: 'GameStatefulSet', metadata, status } as GameWorkload);
}

test('names the abort and the ways on', () => {
  expect(refusalOf('Progressing', 'RolloutAborted')).toMatch(
    /was aborted.*`holdfast rollback gamestatefulset\/world -n games`.*`holdfast retry gamestatefulset\/world -n games`/,
  );
  const deployment = { metadata, status: statusOf('Stalled', 'RolloutAborted') } as Deployment;
  expect(findRestartRefusal({ ...deployment, kind: 'Deployment' })).toContain('deployment/world was aborted');
});

test.each([
  ['Paused', 'PausedByUser', 'resume'],
  ['Paused', 'PausedByLostRun', 'resume'],
  ['Paused', 'PausedByStepBasedHook', 'skip'],
  ['Paused', 'PausedForWorlds', 'abort'],
  ['Stalled', 'PostInplaceHookFailed', 'retry'],
])('refuses while %s is %s, and suggests %s', (type, reason, verb) => {
  expect(refusalOf(type, reason)).toContain(`holdfast ${verb} `);
});

test('allows a restart at the pause of a step, of pods that are not ready, and without a rollout', () => {
  expect(refusalOf('Paused', 'PausedByCanaryPauseStep')).toBeUndefined();
  expect(refusalOf('Stalled', 'PodsNotReady')).toBeUndefined();
  expect(refusalOf('Stalled', 'GateFailed', 'v1')).toBeUndefined();
});
