import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { revisionOf } from '../../core/pods/predicates.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import { toUnresolvedWrite } from '../../core/workload/plan/unresolved-writes.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, moveTargetOf, PodActivityFixture, summaryOf } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { runMoves } from './moves.ts';

useTestClock('skipping');

const run = (fixture: PodActivityFixture, items: Move[], attempt = anAttempt()) =>
  runMoves(fixture.ports, fixture.moveRequest(items), attempt);

const create: Move = { act: 'create', pod: 'lobby-new', revision: 'r2', reason: 'test' };

describe('an attempt with a stale plan', () => {
  it('runs only the moves that a new plan also contains', async () => {
    const fixture = new PodActivityFixture({
      replicas: 1,
      updateStrategy: { maxUnavailable: 1, type: 'InplaceUpdate' },
    });
    const pod = fixture.adopt(aPod('r1', 'lobby-a').build());
    const item: Move = { act: 'close-gate', ...moveTargetOf(pod), revision: 'r2', thenPatch: true, spends: true };
    const other: Move = { act: 'unmark', ...moveTargetOf(pod), hookRun: 'x' };
    const request = fixture.moveRequest([item, other], { asOfMs: fixture.nowMs - 5_001 });
    expect(summaryOf(await runMoves(fixture.ports, request, anAttempt()))).toEqual({
      done: 1,
      moved: 1,
      unresolved: [],
    });
    expect(revisionOf(fixture.cluster.pod('lobby-a')!)).toBe('r2');
  });

  it('leaves a changed pod to the next wave, because the workflow only tracks the planned resourceVersion', async () => {
    const fixture = new PodActivityFixture({
      replicas: 1,
      updateStrategy: { maxUnavailable: 1, type: 'InplaceUpdate' },
    });
    const pod = fixture.adopt(aPod('r1', 'lobby-a').build());
    const item: Move = { act: 'close-gate', ...moveTargetOf(pod), revision: 'r2', thenPatch: true, spends: true };
    fixture.cluster.touch('lobby-a');
    const request = fixture.moveRequest([item], { asOfMs: fixture.nowMs - 5_001 });
    expect(summaryOf(await runMoves(fixture.ports, request, anAttempt()))).toEqual({
      done: 0,
      moved: 1,
      unresolved: [],
    });
    expect(fixture.cluster.requests).toEqual([]);
  });

  it('makes no disruptive move once the budget is used up', async () => {
    const fixture = new PodActivityFixture({
      replicas: 2,
      updateStrategy: { maxUnavailable: 1, type: 'InplaceUpdate' },
    });
    const pod = fixture.adopt(aPod('r1', 'lobby-a').build());
    fixture.adopt(aPod('r1', 'lobby-b').notReady(1_000).build());
    const item: Move = { act: 'close-gate', ...moveTargetOf(pod), revision: 'r2', thenPatch: true, spends: true };
    const request = fixture.moveRequest([item], { asOfMs: fixture.nowMs - 5_001 });
    expect(summaryOf(await runMoves(fixture.ports, request, anAttempt()))).toEqual({
      done: 0,
      moved: 1,
      unresolved: [],
    });
    expect(fixture.cluster.requests).toEqual([]);
  });

  it('reuses the planned pod names', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    const request = fixture.moveRequest([create], { asOfMs: fixture.nowMs - 60_000 });
    expect(summaryOf(await runMoves(fixture.ports, request, anAttempt()))).toEqual({
      done: 1,
      moved: 0,
      unresolved: [],
    });
    expect(fixture.cluster.pod('lobby-new')).toBeDefined();
  });
});

describe('a batch whose plan goes stale while it runs', () => {
  /** Makes every create take two seconds, and calls `afterCreate` after each. */
  const slowDownCreates = (fixture: PodActivityFixture, afterCreate: () => void = () => undefined) => {
    const create = fixture.ports.client.create.bind(fixture.ports.client);
    fixture.ports.client.create = async (type, object, options) => {
      const created = await create(type, object, options);
      // Time passes while a request is on its way, and not between the other moves' checks and their requests.
      await delay(1);
      fixture.nowMs += 2_000;
      afterCreate();
      return created;
    };
  };
  const creates = Array.from({ length: 40 }, (_, index): Move => ({ ...create, pod: `lobby-${index}` }));

  it('replans the remaining moves and continues', async () => {
    const fixture = new PodActivityFixture({ replicas: 40 });
    slowDownCreates(fixture);
    expect(summaryOf(await run(fixture, creates))).toEqual({ done: 40, moved: 0, unresolved: [] });
  });

  it('drops moves that the new plan omits', async () => {
    const fixture = new PodActivityFixture({ replicas: 40 });
    const spec = { ...fixture.workload.spec, replicas: 25 };
    const metadata = { ...fixture.workload.metadata, generation: 2, resourceVersion: '5000' };
    slowDownCreates(fixture, () =>
      fixture.cluster.stores.gameDeployments.apply('MODIFIED', { ...fixture.workload, metadata, spec }),
    );
    const result = await run(fixture, creates);
    expect(result.done).toBe(25);
    expect(result.done + result.moved).toBe(40);
  });
});

describe('a batch that is canceled while replanning', () => {
  it('returns its completed and rejected moves, and does not report unsent moves as unknown', async () => {
    const fixture = new PodActivityFixture({ replicas: 60 });
    const attempt = anAttempt();
    fixture.cluster.fail({ verb: 'create', error: apiError('forbidden', 'exceeded quota') });
    const create60 = Array.from({ length: 60 }, (_, index): Move => ({ ...create, pod: `lobby-${index}` }));
    const realCreate = fixture.ports.client.create.bind(fixture.ports.client);
    fixture.ports.client.create = async (type, object, options) => {
      fixture.nowMs += 1_000;
      return realCreate(type, object, options);
    };
    // Cancel the attempt while replanning waits for the stores to catch up.
    fixture.ports.stores.pods.waitFor = async (_condition, { timeoutMs }) => {
      if (timeoutMs === 0) return false;
      attempt.cancel();
      attempt.signal.throwIfAborted();
      return false;
    };
    const result = await run(fixture, create60, attempt);
    expect(result.done).toBeGreaterThan(0);
    expect(result.refusal).toContain('exceeded quota');
    expect(result.unresolved.map(({ outcome }) => outcome)).toEqual(['refused']);
    expect(result.done + result.moved + result.unresolved.length).toBe(60);
  });
});

describe('a batch with writes that got no response', () => {
  it('counts them against the budget when replanning', async () => {
    const fixture = new PodActivityFixture({
      replicas: 22,
      updateStrategy: { maxUnavailable: 21, type: 'InplaceUpdate' },
    });
    const pods = Array.from({ length: 22 }, (_, index) => fixture.adopt(aPod('r1', `lobby-${index}`).build()));
    const items = pods.slice(0, 21).map((pod): Move => {
      return { act: 'close-gate', ...moveTargetOf(pod), revision: 'r2', thenPatch: true, spends: true };
    });
    const before = () => {
      fixture.nowMs += 1_000;
    };
    fixture.cluster.fail({ verb: 'patch', error: apiError('network'), times: 20, before });
    fixture.adopt(aPod('r1', 'lobby-21').notReady(1_000).build());
    const result = await run(fixture, items);
    expect([result.unresolved.length, result.moved, result.done]).toEqual([20, 1, 0]);
  });
});

describe('a late move that an earlier wave may have sent', () => {
  function runLate(fixture: PodActivityFixture, item: Move) {
    const context = fixture.context({ unresolved: [toUnresolvedWrite(item, 'unknown')] });
    const request = fixture.moveRequest([item], { context, asOfMs: fixture.nowMs - 5_001 });
    return runMoves(fixture.ports, request, anAttempt()).then(summaryOf);
  }

  it.each([
    ['stays unresolved if it may still be committed', false, { moved: 0, unresolved: ['delete lobby-a unknown'] }],
    ['is resolved if its pod has a newer resourceVersion', true, { moved: 1, unresolved: [] }],
  ])('%s', async (_, isTouched, want) => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    const item: Move = { act: 'delete', ...moveTargetOf(fixture.adopt(aPod('r2', 'lobby-a').build())), spends: true };
    if (isTouched) fixture.cluster.touch('lobby-a');
    expect(await runLate(fixture, item)).toEqual({ done: 0, ...want });
  });

  it('does nothing if the workload is gone', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.remove('gamedeployments', 'lobby');
    expect(await runLate(fixture, create)).toEqual({ done: 0, moved: 1, unresolved: [] });
  });
});
