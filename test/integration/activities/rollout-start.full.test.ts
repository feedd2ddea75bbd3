/**
 * Tests `startRollout` with a real Temporal server and the real rollout workflow. Runs are numbered and never overlap.
 */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type RolloutRuns, startRollout } from '../../../activities/rollout/start.ts';
import type { StartRolloutRequest } from '../../../activities/rollout/types.ts';
import { readResult } from '../../../core/util/run-result.ts';
import { createRolloutRuns } from '../../../workers/temporal/rollout-runs.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import { eventually } from '../../support/eventually.ts';
import { PodActivityFixture } from '../../support/fixtures/pod-activities.ts';
import { RolloutFixture } from '../rollout/fixture.ts';

let fixture: RolloutFixture;
let runs: RolloutRuns;

beforeAll(async () => {
  fixture = await RolloutFixture.open();
  runs = createRolloutRuns(fixture.client, () => async () => undefined, {
    ...new PodActivityFixture().ports,
    recorder: { record: () => {} },
    nowMs: Date.now,
  });
});

afterAll(async () => {
  await fixture?.close();
});

const makeAttempt = (signal = new AbortController().signal) => ({ number: 1, signal, heartbeat: () => undefined });

const requestFor = (name: string, number: number, changes: Partial<StartRolloutRequest> = {}): StartRolloutRequest => ({
  key: { kind: 'GameDeployment', namespace: 'default', name },
  uid: `uid-${name}`,
  number,
  fromRevision: 'old',
  toRevision: `new-${number}`,
  rolledBack: false,
  spec: { steps: [{ pause: {} }], stepsHash: 'h', pausedByUser: false },
  ...changes,
});

const start = (request: StartRolloutRequest) => startRollout(runs, request, makeAttempt());
const newest = (name: string) => runs.newest({ kind: 'GameDeployment', namespace: 'default', name });

describe('startRollout', () => {
  test('starts the first run with its memo and is idempotent', async () => {
    expect(await start(requestFor('first', 1))).toMatchObject({ number: 1, restarted: false });
    const run = await newest('first');
    expect(run).toMatchObject({ state: 'running', memo: { number: 1, uid: 'uid-first', toRevision: 'new-1' } });
    expect(await start(requestFor('first', 1))).toMatchObject({ number: 1, restarted: false });
    expect(await newest('first')).toEqual(run);
  });

  test('supersedes the current run and waits for it to close before starting the next', async () => {
    await start(requestFor('second', 1));
    const before = await newest('second');
    expect(await start(requestFor('second', 2))).toMatchObject({ number: 2, restarted: false });
    const id = rolloutId({ kind: 'GameDeployment', namespace: 'default', name: 'second' });
    const result = await readResult(fixture.client.workflow.getHandle(id, before?.runId, { followRuns: false }));
    expect(result).toMatchObject({ outcome: 'Superseded', number: 1 });
    expect(await newest('second')).toMatchObject({ state: 'running', memo: { number: 2 } });
  });

  test('starts one run for two concurrent calls', async () => {
    const results = await Promise.all([start(requestFor('race', 1)), start(requestFor('race', 1))]);
    expect(results.map(({ number }) => number)).toEqual([1, 1]);
    expect(await newest('race')).toMatchObject({ state: 'running', memo: { number: 1 } });
  });

  test('restarts a terminated run, paused at its last step', async () => {
    await start(requestFor('lost', 1));
    const id = rolloutId({ kind: 'GameDeployment', namespace: 'default', name: 'lost' });
    await fixture.client.workflow.getHandle(id).terminate('by a test');
    await eventually('the run is terminated', newest.bind(null, 'lost'), { until: (run) => run?.state === 'lost' });
    const spec = { ...requestFor('lost', 1).spec, steps: [{ partition: 1 }, { pause: {} }] };
    const resumeAt = { stepIndex: 1, paused: true, aborted: false };
    expect(await start(requestFor('lost', 1, { spec, resumeAt }))).toMatchObject({ number: 1, restarted: true });
    expect(await newest('lost')).toMatchObject({ state: 'running', memo: { number: 1 } });
  });

  test('with number 0, adopts a run that targets the same revision and supersedes any other', async () => {
    await start(requestFor('zero', 3));
    expect(await start(requestFor('zero', 0, { toRevision: 'new-3' }))).toMatchObject({ number: 3, restarted: false });
    expect(await start(requestFor('zero', 0, { toRevision: 'other' }))).toMatchObject({ number: 4, restarted: false });
  });

  test('can be canceled while waiting for the previous run to close', async () => {
    await start(requestFor('stuck', 1));
    await fixture.stopWorkers();
    const abort = new AbortController();
    const reason = new Error('cancelled');
    const waitForEnd: RolloutRuns['waitForEnd'] = (...args) => {
      const end = runs.waitForEnd(...args);
      abort.abort(reason);
      return end;
    };
    const waiting = startRollout({ ...runs, waitForEnd }, requestFor('stuck', 2), makeAttempt(abort.signal));
    await expect(waiting).rejects.toBe(reason);
    await fixture.startWorkers();
  });
});
