import { describe, expect, test } from 'vitest';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { RESTARTED_AT } from '../pods/in-place/diff.ts';
import type { RolloutView } from '../rollout/types.ts';
import { OUTCOME_LABEL, type Outcome } from './replica-sets.ts';
import { readRecord } from './rollout-record.ts';
import { NOTHING_TO_RETURN_TO } from './rollout-status.ts';
import { readDeploymentWaiting } from './waiting.ts';

/** A first revision of 10 pods, of which one is available. Its status is up to date. */
function starting(): SimulatedDeployment {
  const web = new SimulatedDeployment({}, []).allow(0, { stepCount: 0 });
  return withAvailable(web, 1).run();
}

function withAvailable(web: SimulatedDeployment, count: number): SimulatedDeployment {
  Object.assign(web.sets[0]!.status!, { readyReplicas: count, availableReplicas: count });
  return web;
}

function withTerminating(web: SimulatedDeployment, terminatingReplicas: number): SimulatedDeployment {
  Object.assign(web.sets[0]!.status!, { observedGeneration: 1, terminatingReplicas });
  return web;
}

describe('a status write', () => {
  test('can be deferred if only counts and the time of the last progress change', () => {
    const web = withAvailable(starting(), 2);
    web.input.nowMs = NOW + 5_000;
    expect(web.plan()).toMatchObject({ action: { type: 'write-status' }, isDeferrable: true });
  });

  test.each<[string, (web: SimulatedDeployment) => unknown]>([
    ['a condition changes', (web) => withAvailable(web, 8)],
    ['the rollout is complete', (web) => withAvailable(withAvailable(web, 9).run(), 10)],
    ['there is a new generation', (web) => (withAvailable(web, 2).deployment.metadata.generation = 2)],
  ])('is not deferred if %s', (_, change) => {
    const web = starting();
    change(web);
    expect(web.plan()).toMatchObject({ action: { type: 'write-status' }, isDeferrable: false });
  });

  test('is not deferred if the rollout workflow has yet to start', () => {
    const web = withAvailable(new SimulatedDeployment({}, []).run(), 1).run();
    expect(withAvailable(web, 2).plan()).toMatchObject({ action: { type: 'write-status' }, isDeferrable: false });
  });

  test('is not deferred if the last missing pod has become available while others terminate', () => {
    const web = withTerminating(new SimulatedDeployment({}, [10]).run(), 3);
    withAvailable(web, 9).run();
    expect(withAvailable(web, 10).plan()).toMatchObject({ action: { type: 'write-status' }, isDeferrable: false });
  });
});

test('a Deployment is in transition until its last terminating pod is gone', () => {
  const web = withTerminating(new SimulatedDeployment({}, [10]), 3).run();
  expect(withTerminating(web, 2).plan()).toMatchObject({ isInTransition: true, isDeferrable: true });
  expect(withTerminating(web, 0).plan()).toMatchObject({ isInTransition: false, isDeferrable: false });
});

const steps = [{ partition: 8 }, { pause: {} }];

describe('the progress deadline', () => {
  const ABORTS = { abortsAtDeadline: true, movesSinceMs: NOW } as const;

  describe.each([
    ['replace mode', 'replace'],
    ['the annotation form', 'opt-in'],
  ] as const)('in %s', (_name, mode) => {
    function stuck(view: Partial<RolloutView>) {
      const web = new SimulatedDeployment({}, [10], { steps });
      web.input = { mode };
      web.run().setImage(2).allow(8, view).run();
      const isSentAt = (seconds: number) => {
        web.input.nowMs = NOW + seconds * 1000;
        return web.run().plan().action?.type === 'send-deadline-exceeded';
      };
      return { web, isSentAt };
    }

    test('is signaled when it passes, and starts again after a retry', () => {
      const { web, isSentAt } = stuck(ABORTS);
      expect([isSentAt(599), isSentAt(601)]).toEqual([false, true]);
      web.allow(8, { ...ABORTS, movesSinceMs: NOW + 602_000 });
      web.input.nowMs = NOW + 602_000;
      expect([isSentAt(602), isSentAt(1201), isSentAt(1203)]).toEqual([false, false, true]);
    });

    test('is not signaled to a rollout that would ignore it', () => {
      expect(stuck({}).isSentAt(601)).toBe(false);
    });
  });
});

test('a failed background hook stops the last pods', () => {
  const web = new SimulatedDeployment({}, [10], { steps }).run().setImage(2).allow(8).settle();
  const pause = { reason: 'PausedByStepBasedHook', startedAtMs: NOW } as const;
  web.allow(0, { stepIndex: 1, pause, backgroundHook: { attempt: 1, status: 'failed' } }).settle();
  expect([web.sizes, web.condition('Stalled')?.reason]).toEqual(['8/2', 'HookFailed']);
});

test('a revision that has all the pods, but failed its background hook, is not stable', () => {
  const web = new SimulatedDeployment({}, [10], { steps }).run().setImage(2).allow(0, { stepIndex: 1 }).settle();
  web
    .allow(0, { stepIndex: 1, backgroundHook: { attempt: 1, status: 'failed' } })
    .setImage(3)
    .run();
  expect(readRecord(web.deployment)?.from).toBe(web.sets[0]?.metadata.name);
});

test('an abort whose stable ReplicaSet is gone says so in its summary', () => {
  const web = new SimulatedDeployment({}, [10], { steps }).run().setImage(2).allow(8).settle();
  const summaries = () => readDeploymentWaiting(web.deployment).waiting.map(({ summary }) => summary);
  web.allow(10, { phase: 'Aborted', message: 'Aborted by a user' }).run();
  expect(summaries()).not.toContain(NOTHING_TO_RETURN_TO);
  web.sets.shift();
  web.run();
  expect(summaries()).toContain(NOTHING_TO_RETURN_TO);
});

describe('a new rollout', () => {
  const OUTCOMES: Outcome[] = ['Completed', 'Completed', 'Aborted', 'Completed', 'Completed'];

  function afterHistory(settings: object) {
    const web = new SimulatedDeployment({}, [0, 0, 0, 0, 10], { steps, ...settings });
    for (const [index, { metadata }] of web.sets.entries())
      metadata.labels = { ...metadata.labels, [OUTCOME_LABEL]: OUTCOMES[index]! };
    return web.run();
  }

  function skipReasonOf(web: SimulatedDeployment) {
    const { action } = web.run().plan();
    return action?.type === 'start-rollout' ? action.skipReason : action;
  }

  test.each([
    [1, 4, 'rollback'],
    [1, 2, undefined],
    [2, 2, 'rollback'],
    [2, 1, undefined],
    [9, 3, undefined],
    [9, 6, undefined],
  ])('with a window of %i, to web:%i, skips because of %s', (revisions, version, reason) => {
    expect(skipReasonOf(afterHistory({ rollbackWindow: { revisions } }).setImage(version))).toBe(reason);
  });

  test.each([
    [5, 'skipStepsOnRestart'],
    [6, undefined],
  ])('that restarts web:%i skips because of %s', (version, reason) => {
    const web = afterHistory({ skipStepsOnRestart: true }).setImage(version);
    web.deployment.spec.template.metadata!.annotations = { [RESTARTED_AT]: 'now' };
    expect(skipReasonOf(web)).toBe(reason);
  });
});
