/** Tests when the workload workflow observes with a local activity and when it long-polls with a regular one. */
import { describe, expect, it } from 'vitest';
import type { WorkloadObservation } from '../../activities/workload/types.ts';
import {
  ActivityFailure,
  allow,
  buildObservation,
  buildState,
  callsTo,
  closeGateMove,
  END_OF_RUN,
  fixture,
  reportResult,
  requestReconcile,
  runWorkload,
  TemporalFailure,
} from '../../test/support/fixtures/workload-workflow.ts';

/** Makes the `lookNow` local activity return these responses in order. Returns the list that collects its requests. */
function fakeLocalObservations(
  ...responses: (WorkloadObservation | undefined | (() => WorkloadObservation | undefined))[]
) {
  const requests: unknown[] = [];
  fixture.activities.lookNow = async (request: unknown) => {
    requests.push(request);
    const response = responses.shift();
    return typeof response === 'function' ? response() : response;
  };
  return requests;
}

/** Runs the workflow and counts its long-poll observations. The first one beyond `observations` ends the run. */
async function countLongPolls(observations: WorkloadObservation[] = [], state = buildState()): Promise<number> {
  let count = 0;
  const counted = observations.map((observation) => () => {
    count += 1;
    return observation;
  });
  const endRun = () => {
    count += 1;
    throw new Error(END_OF_RUN);
  };
  await runWorkload([...counted, endRun], state);
  return count;
}

describe('a workload', () => {
  it('long-polls if there is nothing to do yet', async () => {
    const requests = fakeLocalObservations(undefined);
    expect(await countLongPolls()).toBe(1);
    expect(requests).toHaveLength(1);
  });

  it('long-polls for the effects of its own wave', async () => {
    const requests = fakeLocalObservations(buildObservation({ moves: [closeGateMove] }), buildObservation());
    expect(await countLongPolls()).toBe(1);
    expect(requests).toHaveLength(1);
  });

  it('observes locally again after a reconcile request', async () => {
    const requests = fakeLocalObservations(buildObservation(), buildObservation({ moves: [closeGateMove] }));
    fixture.activities.report = () => {
      requestReconcile('modified')();
      return reportResult();
    };
    await countLongPolls();
    expect(requests).toHaveLength(2);
  });

  it('does not long-poll with a stale request if an allowance arrives during a local observation', async () => {
    const requests = fakeLocalObservations(() => {
      allow(6, { paused: true })();
      return undefined;
    }, undefined);
    expect(await countLongPolls()).toBe(1);
    expect(requests).toMatchObject([
      { context: { allowance: { paused: false } } },
      { context: { allowance: { paused: true } } },
    ]);
  });

  it.each([ActivityFailure, TemporalFailure])('long-polls if the local activity fails (%o)', async (Failure) => {
    fakeLocalObservations(() => {
      throw new Failure();
    });
    expect(await countLongPolls()).toBe(1);
  });

  it('still requests a consistent read if the local activity returned no observation', async () => {
    const requests: unknown[] = [];
    fakeLocalObservations(undefined);
    const capture = (request: unknown) => {
      requests.push(request);
      throw new Error(END_OF_RUN);
    };
    await runWorkload([capture], buildState({ needsConsistentRead: true }));
    expect(requests).toMatchObject([{ quorum: true }]);
  });
});

describe('a signal to the rollout', () => {
  const reached = buildObservation({ reached: true });
  const recordTransports = () => {
    const transports: string[] = [];
    fixture.activities.tell = () => void transports.push('local');
    fixture.activities['signal podsReady'] = () => void transports.push('external handle');
    return transports;
  };

  it('is sent by a local activity', async () => {
    const transports = recordTransports();
    await runWorkload([reached], buildState());
    expect([transports, callsTo('signal podsReady')]).toMatchObject([['local'], [{ number: 1, sequence: 5 }]]);
  });

  it('falls back to an external workflow handle if the local activity fails', async () => {
    const transports = recordTransports();
    fixture.activities.tell = () => Promise.reject(new ActivityFailure());
    await runWorkload([reached], buildState());
    expect(transports).toEqual(['external handle']);
  });
});

it('a workload keeps createdInFull in its state, independently of the status', async () => {
  fixture.activities.lookNow = () => undefined;
  const requests: unknown[] = [];
  const capture = (request: unknown) => {
    requests.push(request);
    return buildObservation();
  };
  await runWorkload([buildObservation({ createdInFull: true, moves: [closeGateMove] }), capture], buildState());
  expect(requests).toMatchObject([{ context: { createdInFull: true } }]);
});
