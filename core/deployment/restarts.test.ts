import { describe, expect, test } from 'vitest';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { RESTARTED_AT } from '../pods/in-place/diff.ts';
import type { RolloutView } from '../rollout/types.ts';
import { readRecord } from './rollout-record.ts';

const pausedBy = (reason: NonNullable<RolloutView['pause']>['reason']): Partial<RolloutView> => ({
  phase: 'Paused',
  pause: { reason, startedAtMs: NOW },
});

function restart(web: SimulatedDeployment, time = 'noon'): SimulatedDeployment {
  const { metadata, spec } = web.deployment.spec.template;
  return web.edit({ template: { metadata: { ...metadata, annotations: { [RESTARTED_AT]: time } }, spec } }).settle();
}

describe.each(['replace', 'opt-in'] as const)('in the mode %s', (mode) => {
  function atRest(): SimulatedDeployment {
    const web = new SimulatedDeployment({}, [10], { steps: [{ partition: 8 }, { pause: {} }] });
    web.input = { mode };
    return web.run();
  }
  const canary = (view: Partial<RolloutView>) =>
    atRest()
      .setImage(2)
      .allow(8)
      .settle()
      .allow(view.phase === 'Aborted' ? 0 : 8, view)
      .settle();

  test('a restart keeps an abort, and a retry rolls out the restarted template', () => {
    const web = restart(restart(canary({ phase: 'Aborted' })), 'midnight');
    expect([web.sizes, web.condition('Stalled')?.reason]).toEqual(['10/0', 'RolloutAborted']);
    expect(web.edit({ replicas: 12 }).settle().sizes).toBe('12/0');
    expect(web.allow(8).settle().allow(8).settle().sizes).toBe('8/0/4');
  });

  test.each(['PausedByUser', 'PausedByStepBasedHook', 'PausedByLostRun'] as const)('a restart keeps %s', (reason) => {
    const web = restart(canary(pausedBy(reason)));
    expect([web.sizes, web.condition('Paused')?.reason]).toEqual(['8/2', reason]);
  });

  test('a restart at the pause of a step begins the steps again', () => {
    const { action } = restart(canary(pausedBy('PausedByCanaryPauseStep'))).plan();
    expect(action).toMatchObject({ type: 'start-rollout', skipReason: undefined, spec: { steps: { length: 2 } } });
  });

  test('an aborted restart can be reverted', () => {
    const web = restart(atRest()).allow(8).settle().allow(0, { phase: 'Aborted' }).settle();
    expect(readRecord(web.setImage(1).settle().deployment)).toMatchObject({ rolledBack: true });
  });

  if (mode === 'opt-in')
    test('a restart keeps an abort after a restore that has dropped the status', () => {
      const web = restart(canary({ phase: 'Aborted' }));
      delete web.deployment.status;
      expect(readRecord(web.settle().deployment)).toMatchObject({ startsAborted: true });
    });
});
