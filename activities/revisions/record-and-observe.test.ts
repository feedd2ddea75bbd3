/**
 * The workflow is blocked while a rejected `recordRevision` retries, so the activity itself must report the rejection.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { revisionName } from '../../core/revisions/revisions.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import type { EventNote } from '../../kubernetes/event-format.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, KEY, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { templateOf } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { recordAndObserve } from './record-and-observe.ts';

useTestClock('skipping');

let fixture: PodActivityFixture;
let notes: EventNote[];

beforeEach(() => {
  fixture = new PodActivityFixture({ replicas: 2 });
  notes = [];
  const { workload } = fixture;
  const conditions = [{ type: 'Available', status: 'True', reason: 'Enough', message: '', lastTransitionTime: '' }];
  const spec = { ...workload.spec, template: templateOf('game:r3') };
  fixture.cluster.put('gamedeployments', { ...workload, spec, status: { replicas: 2, conditions } } as GameDeployment);
});

const record = () => {
  const ports = { ...fixture.ports, recorder: { record: (note: EventNote) => void notes.push(note) } };
  return recordAndObserve(ports, { key: KEY, uid: fixture.owner.uid, fence: { written: {}, gone: [] } }, anAttempt());
};
const rejectNextCreate = (message: string) =>
  fixture.cluster.fail({ verb: 'create', plural: 'controllerrevisions', error: apiError('forbidden', message) });
const currentStatus = () => fixture.cluster.all<GameDeployment>('gamedeployments')[0]?.status;
const conditionSummaries = () =>
  (currentStatus()?.conditions ?? []).map(({ type, status, reason }) => `${type}=${status} ${reason}`);

describe('when the API server rejects the revision', () => {
  it('sets Stalled with the error message and keeps the rest of the status', async () => {
    rejectNextCreate('exceeded quota');
    await expect(record()).rejects.toThrow('exceeded quota');
    expect(conditionSummaries()).toEqual([
      'Available=True Enough',
      'Ready=False RevisionRefused',
      'Stalled=True RevisionRefused',
      'NeedsAttention=True RevisionRefused',
    ]);
    expect(currentStatus()).toMatchObject({ replicas: 2 });
    expect(currentStatus()?.conditions?.at(-1)?.message).toMatch(
      /rejected the ControllerRevision .*: exceeded quota\. .*keeps retrying/,
    );
    expect(notes).toMatchObject([{ type: 'Warning', reason: 'RevisionRefused' }]);
  });

  it('records one event per distinct message', async () => {
    for (const message of ['exceeded quota', 'exceeded quota', 'denied by a policy']) {
      rejectNextCreate(message);
      await expect(record()).rejects.toThrow(message);
    }
    expect(notes.map(({ note }) => /: (.*?)\./.exec(note)?.[1])).toEqual(['exceeded quota', 'denied by a policy']);
  });

  it('does not report the rejection on a spec that was edited in the meantime', async () => {
    const { client } = fixture.ports;
    client.create = async () => {
      const [workload] = fixture.cluster.all<GameDeployment>('gamedeployments');
      fixture.cluster.put('gamedeployments', { ...workload!, metadata: { ...workload!.metadata, generation: 3 } });
      throw apiError('forbidden', 'exceeded quota');
    };
    await expect(record()).rejects.toThrow('exceeded quota');
    expect(conditionSummaries()).toEqual(['Available=True Enough']);
  });

  it('throws the original error if the status write fails too', async () => {
    rejectNextCreate('exceeded quota');
    fixture.cluster.fail({ verb: 'replaceStatus', error: apiError('conflict', 'changed meanwhile') });
    await expect(record()).rejects.toThrow('exceeded quota');
    expect(conditionSummaries()).toEqual(['Available=True Enough']);
  });
});

describe('the status while the revision is rejected', () => {
  const availableConditions = (observedGeneration: number): Condition[] => [
    { type: 'Available', status: 'True', reason: 'Enough', message: '', lastTransitionTime: '', observedGeneration },
  ];
  const put = (generation: number, status: GameDeployment['status']) => {
    const [before] = fixture.cluster.all<GameDeployment>('gamedeployments');
    fixture.cluster.put('gamedeployments', { ...before!, metadata: { ...before!.metadata, generation }, status });
  };
  const status = { observedGeneration: 1, currentRevision: 'r1', updateRevision: 'made-before' };
  const counts = { replicas: 2, updatedReplicas: 2, updatedReadyReplicas: 2 };
  const recordRejected = async () => {
    rejectNextCreate('exceeded quota');
    await expect(record()).rejects.toThrow('exceeded quota');
    return currentStatus();
  };

  it('advances observedGeneration for kstatus, drops the updated counts and keeps the rest', async () => {
    put(2, { ...status, ...counts, currentStepIndex: 1, conditions: availableConditions(1) });
    const { conditions, waiting, commands, ...rest } = (await recordRejected()) ?? {};
    expect([waiting?.[0]?.reason, commands?.step]).toEqual([conditions?.at(-1)?.reason, 1]);
    expect(rest).toEqual({ ...status, observedGeneration: 2, replicas: 2, currentStepIndex: 1 });
    expect(conditions?.map(({ observedGeneration }) => observedGeneration)).toEqual([1, 2, 2, 2]);
  });

  it('does not cause the new template to be recorded under the old updateRevision name', async () => {
    put(2, { ...status, conditions: availableConditions(1) });
    await recordRejected();
    expect(await record()).toMatchObject({ updateRevision: revisionName('lobby', templateOf('game:r3'), 0) });
  });

  it('keeps the counts and the revision name if the template was recorded earlier', async () => {
    put(2, { ...status, observedGeneration: 2, ...counts, conditions: availableConditions(2) });
    expect(await recordRejected()).toMatchObject(counts);
    expect(await record()).toMatchObject({ updateRevision: 'made-before' });
  });

  it('keeps the observedGeneration of a BCS operator, which ties updateRevision to a spec', async () => {
    put(2, status);
    expect(await recordRejected()).toMatchObject({ observedGeneration: 1 });
    expect(await record()).toMatchObject({ updateRevision: revisionName('lobby', templateOf('game:r3'), 0) });
  });

  it('reports the same rejection again for each new generation', async () => {
    for (const generation of [2, 3, 3]) {
      put(generation, currentStatus());
      expect(await recordRejected()).toMatchObject({ observedGeneration: generation });
    }
    expect(notes).toHaveLength(2);
  });
});

it('does not report an API server outage as a rejection', async () => {
  const error = apiError('unavailable', 'no leader');
  fixture.cluster.fail({ verb: 'create', plural: 'controllerrevisions', error });
  await expect(record()).rejects.toThrow('no leader');
  expect(conditionSummaries()).toEqual(['Available=True Enough']);
});
