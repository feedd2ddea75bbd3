/** Tests the activities and signals that the workload workflow skips to keep its history small (docs/adr/0018). */
import { describe, expect, it, vi } from 'vitest';
import {
  ActivityFailure,
  allow,
  buildObservation,
  buildState,
  callNames,
  callsTo,
  closeGateMove,
  fixture,
  requestReconcile,
  runUntilWaves,
  runWorkload,
  TemporalFailure,
} from '../../test/support/fixtures/workload-workflow.ts';
import { VERSION_MEMO_KEY, WORKLOAD_VERSION } from './version.ts';

const statusWrites = () => callNames().filter((name) => name === 'report');

describe('a template without a revision', () => {
  const unrecorded = buildObservation({ updateRevision: null, generation: 2 });

  it('is recorded, and the observation returned by recordRevision is used', async () => {
    fixture.activities.recordRevision = () => ({
      ...{ updateRevision: 'r2', written: {} },
      seen: buildObservation({ generation: 2, moves: [closeGateMove] }),
    });
    expect(await runUntilWaves(unrecorded, buildState())).toMatchObject([{ handled: { generation: 2 } }]);
    expect(callsTo('recordRevision')).toMatchObject([{ look: { uid: 'u', context: { stableRevision: 'r1' } } }]);
  });

  it.each([
    { what: 'another object', changes: { uid: 'other' } },
    { what: 'an object that is being deleted', changes: { deleting: true } },
    { what: 'a template that changed again', changes: { updateRevision: null } },
  ])('is observed again if recordRevision finds $what', async ({ changes }) => {
    fixture.activities.recordRevision = () => ({
      updateRevision: 'r2',
      written: {},
      seen: buildObservation({ moves: [closeGateMove], ...changes }),
    });
    const lookNow = vi.fn(() => undefined);
    fixture.activities.lookNow = lookNow;
    await runWorkload([unrecorded], buildState());
    expect(lookNow).toHaveBeenCalledTimes(2);
  });
});

describe('a rollout that has just been started', () => {
  const fakeStartRollout = (isNew: boolean) => {
    fixture.activities.startRollout = () => ({ number: 1, restarted: false, isOver: false, isNew });
  };
  const stableState = () => buildState({ rollout: null });

  it('gets no revise signal for the spec it was started with', async () => {
    fakeStartRollout(true);
    await runWorkload([buildObservation(), buildObservation()], stableState());
    expect(callsTo('signal revise')).toEqual([]);
  });

  it('gets a revise signal if it has an unexpected number', async () => {
    fixture.activities.startRollout = () => ({ number: 7, restarted: false, isOver: false, isNew: true });
    await runWorkload([buildObservation()], stableState());
    expect(callsTo('signal revise')).toHaveLength(1);
  });

  it('may send its first allowance before startRollout returns', async () => {
    fixture.activities.startRollout = () => {
      allow(1)();
      return { number: 1, restarted: false, isOver: false, isNew: true };
    };
    const requests = await runUntilWaves(buildObservation({ moves: [closeGateMove] }), stableState());
    expect(requests).toMatchObject([{ context: { allowance: { revision: 'r2' } } }]);
  });

  it('does not block the status if it sends no allowance', async () => {
    fakeStartRollout(true);
    vi.useFakeTimers({ now: 0 });
    const late = () => {
      vi.setSystemTime(2_000);
      return buildObservation({ inTransition: true, isQuiet: false });
    };
    await runWorkload([buildObservation(), late], stableState()).finally(() => vi.useRealTimers());
    expect(statusWrites()).toHaveLength(1);
  });

  it('gets a revise signal if it was already running', async () => {
    fakeStartRollout(false);
    await runWorkload([buildObservation()], stableState());
    expect(callsTo('signal revise')).toHaveLength(1);
  });

  it('defers the status until its first allowance', async () => {
    fakeStartRollout(true);
    await runWorkload([buildObservation()], stableState());
    expect(statusWrites()).toEqual([]);
  });
});

describe('a status that is about to be superseded', () => {
  const reached = buildObservation({ reached: true });

  it('is skipped if the rollout responds to reached', async () => {
    fixture.activities['signal podsReady'] = allow(6, { partition: 0 });
    await runWorkload([reached, buildObservation({ partition: 0 })], buildState());
    expect(statusWrites()).toHaveLength(1);
  });

  it('is written after a short delay if the rollout does not respond', async () => {
    await runWorkload([reached, reached], buildState());
    expect(callsTo('wait').some((ms) => Number(ms) > 1_000 && Number(ms) <= 1_500)).toBe(true);
    expect(statusWrites()).toHaveLength(1);
  });

  it('is written if reached only repeats an earlier signal', async () => {
    fixture.activities['signal podsReady'] = allow(6);
    await runWorkload([reached, reached], buildState());
    expect(callsTo('signal podsReady')).toHaveLength(2);
    expect(statusWrites()).toHaveLength(1);
  });

  it('is skipped for pending reconcile requests, but not indefinitely', async () => {
    const withReconcileRequest = () => {
      requestReconcile('pods')();
      return buildObservation();
    };
    await runWorkload(
      [withReconcileRequest, withReconcileRequest, withReconcileRequest, withReconcileRequest],
      buildState(),
    );
    expect(statusWrites().length).toBeGreaterThanOrEqual(1);
    expect(statusWrites().length).toBeLessThan(4);
  });

  it('is skipped for a wave that has just started', async () => {
    await runWorkload([buildObservation({ moves: [closeGateMove] })], buildState());
    expect(statusWrites()).toEqual([]);
  });
});

it('retries a status write that was skipped because the spec changed', async () => {
  fixture.activities.report = () => undefined;
  await runWorkload([buildObservation(), buildObservation()], buildState());
  expect(callsTo('wait')).toContain(30_000);
});

it('fails the workflow task for an unsupported workflow version', async () => {
  fixture.memo = { [VERSION_MEMO_KEY]: WORKLOAD_VERSION + 1 };
  await expect(runWorkload([buildObservation()], buildState())).rejects.toThrow('does not support workflow version');
});

it.each([
  { when: 'on first execution', failure: ActivityFailure },
  { when: 'on replay', failure: TemporalFailure },
])('a failed local activity falls back to one regular activity $when', async ({ failure }) => {
  fixture.activities['local report'] = () => Promise.reject(new failure());
  await expect(runWorkload([buildObservation(), buildObservation()], buildState())).resolves.toBeUndefined();
  expect(statusWrites()).toHaveLength(2);
});
