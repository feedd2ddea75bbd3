/** Tests how the workload workflow recovers from lost state and how it ends. */
import { describe, expect, it } from 'vitest';
import {
  ActivityFailure,
  allowance,
  buildObservation,
  buildState,
  callNames,
  callsTo,
  closeGateMove,
  fixture,
  KEY,
  requestReconcile,
  runWorkload,
  workload,
} from '../../test/support/fixtures/workload-workflow.ts';

describe('a workload that lost its state', () => {
  const recovered = { stepIndex: 2, paused: true, aborted: false, partial: true };

  it('waits for writes of the previous run and validates the template before it restarts the rollout', async () => {
    const lost = buildObservation({ recovered, moves: [closeGateMove] });
    await runWorkload([lost, (request) => ({ ...lost, isQuiet: request.quorum }), lost]);
    const calls = callNames().filter((name) => ['sleep', 'recordRevision', 'startRollout'].includes(name));
    expect(calls).toEqual(['sleep', 'recordRevision', 'startRollout']);
    expect(callsTo('startRollout')).toMatchObject([{ number: 1, resumeAt: recovered }]);
  });

  it('uses the next rollout number if the previous rollout ended unobserved', async () => {
    fixture.activities.startRollout = ({ number }: { number: number }) => {
      return number === 1 ? { number: 4, restarted: false, isOver: true } : { number, restarted: false, isOver: false };
    };
    await runWorkload([buildObservation()], buildState({ rollout: null }));
    expect(callsTo('startRollout')).toMatchObject([{ number: 1 }, { number: 5 }]);
  });
});

describe('a resync that finds the rollout ended while its final allowance is still buffered', () => {
  const finalAllowance = {
    ...{ uid: 'u', number: 1, sequence: 6 },
    allowance: allowance(),
    view: { phase: 'Completed', message: '' },
  };

  it('falls back to a regular activity, receives the allowance and starts no new rollout', async () => {
    fixture.activities['local startRollout'] = () => Promise.reject(new ActivityFailure());
    fixture.activities.startRollout = () => {
      fixture.handlers.get('allow')?.(finalAllowance);
      return { number: 1, restarted: false, isOver: true };
    };
    await runWorkload([buildObservation()], buildState({ isResync: true }));
    expect(callsTo('startRollout').map((request) => (request as { number: number }).number)).toEqual([1, 1]);
  });
});

describe('when the object is deleted', () => {
  it('releases its pods', async () => {
    await runWorkload([buildObservation({ gone: true })], buildState());
    expect(callNames()).toEqual(['signal supersede', 'releasePods']);
  });

  it.each([
    [true, ['releasePods']],
    [false, []],
  ])(
    'a run that never observed the object releases pods only if isLeftBehind is set: %s',
    async (isLeftBehind, want) => {
      fixture.activities.observe = async () => buildObservation({ gone: true, uid: '' });
      await workload({ key: KEY, ...(isLeftBehind ? { isLeftBehind } : {}) });
      expect(callNames()).toEqual(want);
    },
  );

  it('continues as new if a reconcile request arrives during cleanup', async () => {
    fixture.activities.releasePods = requestReconcile('added');
    await runWorkload([buildObservation({ gone: true })], buildState());
    expect(callNames()).toEqual(['signal supersede', 'releasePods', 'continue as new']);
  });

  it('tries to release the old pods before it handles a recreated object', async () => {
    fixture.activities.releasePods = () => Promise.reject(new ActivityFailure());
    await runWorkload([buildObservation({ uid: 'another' })], buildState());
    expect(callNames()).toEqual(['signal supersede', 'releasePods', 'continue as new']);
    expect(callsTo('continue as new')).toEqual([{ key: KEY }]);
  });
});
