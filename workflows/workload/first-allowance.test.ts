/**
 * Pods that are missing when a rollout starts are created according to its first allowance, not at the old revision.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import type { WorkloadObservation } from '../../activities/workload/types.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import {
  allowance,
  buildObservation,
  buildState,
  callNames,
  closeGateMove,
  fixture,
  moveSucceeded,
  runWorkload,
  useVersion5,
} from '../../test/support/fixtures/workload-workflow.ts';

const create: Move = { act: 'create', pod: 'lobby-new', revision: 'r1', reason: '1 pod is missing' };
/** Stable at r1, before the change to r2 is observed. */
const stableState = () => buildState({ rollout: null, updateRevision: 'r1' });
const FIRST_ALLOWANCE_TIMEOUT_MS = 3_000;

/** Runs the workflow and returns its rollout starts, waits and pod writes in order. */
async function runWithMoves(moves: Move[], more: Partial<WorkloadObservation> = {}): Promise<string[]> {
  fixture.activities.createPods = () => moveSucceeded;
  await runWorkload([buildObservation({ moves, isQuiet: false, ...more }), buildObservation()], stableState());
  return callNames().filter((name) => ['startRollout', 'wait', 'createPods', 'updatePodsInPlace'].includes(name));
}

describe('a template change before any pod has been ready', () => {
  const counts = { ...buildObservation().counts, replicas: 3, perRevision: { r1: 3 } };
  const state = () => buildState({ rollout: null, updateRevision: 'r1', hasNeverServed: true });

  it.each([
    { replicas: 3, expected: ['startRollout'], title: 'starts a rollout for the existing pods in the same pass' },
    { replicas: 0, expected: [], title: 'starts no rollout when scaling to zero' },
  ])('$title', async ({ replicas, expected }) => {
    await runWorkload([buildObservation({ firstCreation: true, counts, asked: { replicas } })], state());
    expect(callNames().filter((name) => name === 'startRollout')).toEqual(expected);
  });
});

describe('pod creation when a rollout starts in version 5', () => {
  beforeEach(useVersion5);

  it('waits for the first allowance and is planned again', async () => {
    const view = { phase: 'Progressing', message: '' };
    const signal = { uid: 'u', number: 2, sequence: 1, allowance: allowance({ partition: 0 }), view };
    fixture.activities.wait = () => fixture.handlers.get('allow')?.(signal);
    expect((await runWithMoves([create])).slice(0, 3)).toEqual(['startRollout', 'wait', 'wait']);
    expect(callNames()).not.toContain('createPods');
    expect(fixture.calls.find(([name]) => name === 'wait')).toEqual(['wait', FIRST_ALLOWANCE_TIMEOUT_MS]);
  });

  it('proceeds if no allowance arrives in time', async () => {
    expect((await runWithMoves([create])).slice(0, 3)).toEqual(['startRollout', 'wait', 'createPods']);
  });

  it('causes no wait if no pod is missing', async () => {
    expect((await runWithMoves([closeGateMove])).slice(0, 2)).toEqual(['startRollout', 'updatePodsInPlace']);
  });
});
