/** Tests how the workload workflow recovers from lost state and how it ends. */
import { describe, expect, it } from 'vitest';
import {
  ActivityFailure,
  allowance,
  carried,
  close,
  KEY,
  names,
  play,
  ring,
  seen,
  stage,
  told,
  workload,
} from '../../test/support/fixtures/workload-workflow.ts';

describe('a workload that lost its state', () => {
  const recovered = { stepIndex: 2, paused: true, aborted: false, partial: true };

  it('waits for writes of the previous run and validates the template before it restarts the rollout', async () => {
    const lost = seen({ recovered, moves: [close] });
    await play([lost, (request) => ({ ...lost, isQuiet: request.quorum }), lost]);
    const calls = names().filter((name) => ['sleep', 'recordRevision', 'startRollout'].includes(name));
    expect(calls).toEqual(['sleep', 'recordRevision', 'startRollout']);
    expect(told('startRollout')).toMatchObject([{ number: 1, resumeAt: recovered }]);
  });

  it('uses the next rollout number if the previous rollout ended unobserved', async () => {
    stage.activities.startRollout = ({ number }: { number: number }) => {
      return number === 1 ? { number: 4, restarted: false, isOver: true } : { number, restarted: false, isOver: false };
    };
    await play([seen()], carried({ rollout: null }));
    expect(told('startRollout')).toMatchObject([{ number: 1 }, { number: 5 }]);
  });
});

describe('a resync that finds the rollout ended while its final allowance is still buffered', () => {
  const finalAllowance = {
    ...{ uid: 'u', number: 1, sequence: 6 },
    allowance: allowance(),
    view: { phase: 'Completed', message: '' },
  };

  it('falls back to a regular activity, receives the allowance and starts no new rollout', async () => {
    stage.activities['local startRollout'] = () => Promise.reject(new ActivityFailure());
    stage.activities.startRollout = () => {
      stage.handlers.get('allow')?.(finalAllowance);
      return { number: 1, restarted: false, isOver: true };
    };
    await play([seen()], carried({ isResync: true }));
    expect(told('startRollout').map((request) => (request as { number: number }).number)).toEqual([1, 1]);
  });
});

describe('when the object is deleted', () => {
  it('releases its pods', async () => {
    await play([seen({ gone: true })], carried());
    expect(names()).toEqual(['signal supersede', 'releasePods']);
  });

  it.each([
    [true, ['releasePods']],
    [false, []],
  ])(
    'a run that never observed the object releases pods only if isLeftBehind is set: %s',
    async (isLeftBehind, want) => {
      stage.activities.observe = async () => seen({ gone: true, uid: '' });
      await workload({ key: KEY, ...(isLeftBehind ? { isLeftBehind } : {}) });
      expect(names()).toEqual(want);
    },
  );

  it('continues as new if a reconcile request arrives during cleanup', async () => {
    stage.activities.releasePods = ring('added');
    await play([seen({ gone: true })], carried());
    expect(names()).toEqual(['signal supersede', 'releasePods', 'continue as new']);
  });

  it('tries to release the old pods before it handles a recreated object', async () => {
    stage.activities.releasePods = () => Promise.reject(new ActivityFailure());
    await play([seen({ uid: 'another' })], carried());
    expect(names()).toEqual(['signal supersede', 'releasePods', 'continue as new']);
    expect(told('continue as new')).toEqual([{ key: KEY }]);
  });
});
