/**
 * Pods that are missing when a rollout starts are created according to its first allowance, not at the old revision.
 */
import { describe, expect, it } from 'vitest';
import type { Move } from '../../core/workload/plan/types.ts';
import {
  allowance,
  buildObservation,
  buildState,
  callNames,
  callsTo,
  closeGateMove,
  fixture,
  runUntilWaves,
  runWorkload,
} from '../../test/support/fixtures/workload-workflow.ts';

const create: Move = { act: 'create', pod: 'lobby-new', revision: 'r1', reason: '1 pod is missing' };
/** Stable at r1, before the change to r2 is observed. */
const stableState = () => buildState({ rollout: null, updateRevision: 'r1' });
const FIRST_ALLOWANCE_TIMEOUT_MS = 3_000;

/** Runs the workflow and returns its rollout starts, waits and waves in order. */
async function runWithMoves(moves: Move[]): Promise<string[]> {
  await runUntilWaves(buildObservation({ moves, isQuiet: false }), stableState());
  return callNames().filter((name) => ['startRollout', 'wait', 'applyWaves'].includes(name));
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

describe('pod creation when a rollout starts without handing over its first allowance', () => {
  it('waits for that allowance, and is planned with it', async () => {
    const view = { phase: 'Progressing', message: '' };
    const signal = { uid: 'u', number: 2, sequence: 1, allowance: allowance({ partition: 0 }), view };
    fixture.activities.wait = () => fixture.handlers.get('allow')?.(signal);
    expect(await runWithMoves([create])).toEqual(['startRollout', 'wait', 'applyWaves']);
    expect(callsTo('wait')).toEqual([FIRST_ALLOWANCE_TIMEOUT_MS]);
    expect(callsTo('applyWaves')).toMatchObject([{ context: { allowance: signal.allowance } }]);
  });

  it('proceeds if no allowance arrives in time', async () => {
    expect(await runWithMoves([create])).toEqual(['startRollout', 'wait', 'applyWaves']);
  });

  it('causes no wait if no pod is missing', async () => {
    expect(await runWithMoves([closeGateMove])).toEqual(['startRollout', 'applyWaves']);
  });
});
