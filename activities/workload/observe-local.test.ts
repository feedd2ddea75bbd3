import { describe, expect, it } from 'vitest';
import { anAttempt, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { hashTriggerAnnotations } from './observation.ts';
import { observe, observeLocal } from './observe.ts';
import type { ObserveRequest } from './types.ts';

useTestClock('skipping');

const requestOf = (fixture: PodActivityFixture, changes: Partial<ObserveRequest> = {}) =>
  fixture.observeRequest({
    handled: { generation: 1, triggers: hashTriggerAnnotations(fixture.workload) },
    ...changes,
  });
const runLocal = (fixture: PodActivityFixture, changes: Partial<ObserveRequest> = {}) =>
  observeLocal(fixture.ports, requestOf(fixture, changes), anAttempt().signal);

/** Two pods: one available and one still starting. */
function withStartingPod(): PodActivityFixture {
  const fixture = new PodActivityFixture({ replicas: 2 });
  fixture.adopt(aPod('r2', 'lobby-a').build());
  fixture.adopt(aPod('r2', 'lobby-b').notReady(1_000).build());
  return fixture;
}

describe('observeLocal', () => {
  it('returns the same result as observe if observe would not wait', async () => {
    const fixture = new PodActivityFixture({ replicas: 2 });
    const { moves, ...observation } = (await runLocal(fixture))!;
    const regular = await observe(fixture.ports, requestOf(fixture), anAttempt());
    expect(observation).toEqual({ ...regular, moves: undefined, asOfMs: observation.asOfMs });
    expect(moves.map(({ act }) => act)).toEqual(['create', 'create']);
  });

  it('returns undefined if observe would wait for pods', async () => {
    expect(await runLocal(withStartingPod())).toBeUndefined();
  });

  it('returns moves without waiting for pods that are starting', async () => {
    const fixture = withStartingPod();
    fixture.adopt(aPod('r2', 'lobby-extra').build());
    fixture.adopt(aPod('r2', 'lobby-more').build());
    const observation = await runLocal(fixture);
    expect(observation?.moves.map(({ act }) => act)).toContain('delete');
  });

  it('returns immediately for an unhandled generation', async () => {
    const observation = await runLocal(withStartingPod(), { handled: { generation: 0, triggers: '' } });
    expect(observation).toMatchObject({ generation: 1, inTransition: true, isQuiet: false });
  });

  it('reports a deleted workload', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.remove('gamedeployments', 'lobby');
    expect(await runLocal(fixture)).toMatchObject({ gone: true, moves: [] });
  });
});

describe('createdInFull', () => {
  const observeWithPods = async (pods: number, createdInFull?: true) => {
    const fixture = new PodActivityFixture({ replicas: 2 });
    for (let index = 0; index < pods; index += 1) fixture.adopt(aPod('r2', `lobby-${index}`).build());
    return await runLocal(fixture, { context: fixture.context(createdInFull === undefined ? {} : { createdInFull }) });
  };

  it('is set once all desired pods exist', async () => {
    expect((await observeWithPods(2))?.createdInFull).toBe(true);
    expect((await observeWithPods(1))?.createdInFull).toBeUndefined();
  });

  it('stays set if the workflow recorded it earlier', async () => {
    expect((await observeWithPods(1, true))?.createdInFull).toBe(true);
  });
});
