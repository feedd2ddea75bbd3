import { describe, expect, test } from 'vitest';
import { NOW, PAUSED_FORM, rolling, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { Scenario } from '../../test/support/fixtures/traffic.ts';
import { conditionsOf } from './conditions.ts';
import { HELD_LABEL } from './held.ts';
import { judgeDeployment } from './outcome.ts';
import { DESIRED_ANNOTATION } from './replica-sets.ts';
import { readRecord, withRecord } from './rollout-record.ts';
import { planScaleOut } from './scale-out.ts';
import { readDeploymentWaiting } from './waiting.ts';

const STEPS = { steps: [{ partition: '80%' }, { pause: {} }] };
const AT_PAUSE = { phase: 'Paused', stepIndex: 1, pause: { reason: 'PausedByCanaryPauseStep', startedAtMs: NOW } };
const EDIT = { paused: undefined, ...rolling('25%', '25%') };

describe.each(['opt-in', 'replace'] as const)('the paused form in %s mode', (mode) => {
  /** As 0.8.0 left it: no ReplicaSet is held, the canary lacks `desired-replicas`, and the record has `progress`. */
  function stored(sizes: number[], view: object): SimulatedDeployment {
    const app = new SimulatedDeployment(PAUSED_FORM, sizes, STEPS);
    app.input.mode = mode;
    const [from = '', to = ''] = app.sets.map(({ metadata }) => metadata.name);
    delete app.sets[1]!.metadata.annotations![DESIRED_ANNOTATION];
    const allowance =
      view === AT_PAUSE
        ? { revision: to, partition: '80%', paused: true }
        : { revision: from, partition: 0, paused: false };
    const last = {
      number: 1,
      sequence: 2,
      allowance,
      view: { stepIndex: 1, stepCount: 2, message: 'A step', ...view },
    };
    const record = { from, to, rolledBack: false, spec: 'x', last, progress: { score: -4, atMs: NOW } };
    app.deployment.status = { conditions: withRecord([], record as never, NOW) };
    return app;
  }
  const canary = () => stored([8, 2], AT_PAUSE);
  const aborted = (sizes = [10, 0]) => stored(sizes, { phase: 'Aborted' });

  test.each([
    ['a canary', canary, '8/2'],
    ['an aborted canary', aborted, '10/0'],
    ['an abort that is under way', () => aborted([7, 3]), '7/3'],
  ])('%s keeps its pods and its record through a scale-out and a new template', (_, build, sizes) => {
    const app = build();
    const record = readRecord(app.deployment);
    app.settle().edit({ replicas: 20 }).settle().setImage(3).settle();
    expect([app.sizes, app.plan().action, planScaleOut(app.planInput())]).toEqual([sizes, undefined, undefined]);
    expect(readRecord(app.deployment)).toEqual(record);
    expect(judgeDeployment(app.deployment, app.sets)).toMatchObject({ state: 'failed', reason: 'PausedForm' });
  });

  test('gets one Warning, which names the leftover policy if that may refuse the edit', () => {
    const events = canary()
      .settle()
      .actions.flatMap((action) => (action.type === 'write-status' ? action.events : []));
    expect(events).toMatchObject([{ type: 'Warning', reason: 'PausedForm' }]);
    expect(events[0]!.message).toContain('remove spec.paused and set spec.strategy.type to RollingUpdate');
    expect(events[0]!.message.includes('holdfast-deployment-unpause')).toBe(mode === 'opt-in');
  });

  test('offers no command, because none would change a pod', () => {
    expect(readDeploymentWaiting(canary().settle().deployment).commands).toBeUndefined();
  });

  test('is not recreated when it is only unpaused', () => {
    const app = canary().settle().edit({ paused: undefined }).settle();
    expect([app.sizes, app.plan().action, app.condition('Stalled')?.reason]).toEqual(['8/2', undefined, 'PausedForm']);
  });

  test('after the edit, a canary continues at its step', () => {
    const app = canary().settle().edit(EDIT).settle();
    expect([app.sizes, app.condition('Stalled')]).toEqual(['8/2', undefined]);
    expect(app.allow(0).settle().sizes).toBe('0/10');
  });

  test('after the edit, an aborted canary stays aborted', () => {
    const app = aborted([7, 3]).settle().edit(EDIT).settle();
    expect([app.sizes, app.condition('Stalled')?.reason]).toEqual(['10/0', 'RolloutAborted']);
  });

  if (mode === 'opt-in') {
    test('holds the ReplicaSets before it gives the advice', () => {
      const app = aborted().run();
      expect(app.actions[0]).toMatchObject({
        updates: [{ labels: { [HELD_LABEL]: 'aborted' } }, { labels: { [HELD_LABEL]: 'stable' } }],
      });
    });

    test.each([
      ['the labels are rejected', { obstacle: { reason: 'WriteRejected', message: 'denied' } }, 'Keep spec.paused'],
      ['no policy holds back the native controller', { isUnguarded: true }, 'is not in force'],
    ] as const)('does not advise the edit while %s', (_, input, text) => {
      const app = aborted();
      Object.assign(app.input, input);
      expect(app.run().condition('Stalled')?.message).toContain(text);
      expect(JSON.stringify(conditionsOf(app.deployment))).not.toContain('RollingUpdate');
    });
  }
});

test('a route that 0.4.0 left at weight 100, without a list of fixed rules, returns to weight 0', () => {
  const scenario = new Scenario().reachHalf().reachAll();
  const { deployment } = scenario.simulated;
  const record = readRecord(deployment)!;
  const { fixed, ...traffic } = record.traffic!;
  expect([fixed, traffic.weight]).toEqual([[], 100]);
  deployment.status!.conditions = withRecord(conditionsOf(deployment), { ...record, traffic }, NOW);
  expect(scenario.complete().wait(180).weight).toBe(0);
});
