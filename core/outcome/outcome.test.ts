import { describe, expect, test } from 'vitest';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { makeInput, makeView, paused, ROLLOUT_DUE } from '../../test/support/fixtures/status.ts';
import { judgeDeployment } from '../deployment/outcome.ts';
import type { StatusInput } from '../workload/status/assessment.ts';
import { judgeGameWorkload } from '../workload/status/outcome.ts';
import { computeStatus } from '../workload/status/status.ts';
import type { RolloutOutcome } from './outcome.ts';

const summarize = ({ state, reason }: RolloutOutcome) => `${state} ${reason}`;

describe('a game workload', () => {
  const observed = (input: StatusInput) => ({ ...input.planInput.workload, status: computeStatus(input) });
  const judge = (workload: GameWorkload) => summarize(judgeGameWorkload(workload));
  const atPause = (pause: object, annotations = {}) =>
    makeInput(
      { ...ROLLOUT_DUE, annotations, spec: { updateStrategy: { canary: { steps: [{ partition: 3 }, { pause }] } } } },
      { view: paused('PausedByCanaryPauseStep') },
    );
  const cases: [string, StatusInput][] = [
    ['completed AllPodsAvailable', makeInput()],
    ['progressing PodsNotReady', makeInput({ counts: { available: 4 } })],
    ['progressing RolloutInProgress', makeInput(ROLLOUT_DUE, { view: makeView() })],
    ['paused PausedByCanaryPauseStep', atPause({})],
    ['progressing PausedByCanaryPauseStep', atPause({ duration: 60 })],
    ['progressing NotObserved', atPause({}, { 'holdfast.dev/resume': 'lobby-new/1' })],
    ['paused PausedByUser', makeInput({ ...ROLLOUT_DUE, spec: { updateStrategy: { paused: true } } })],
    ['paused PartitionReached', makeInput({ ...ROLLOUT_DUE, resolved: { partition: 2 } })],
    ['paused Suspended', makeInput({ annotations: { 'holdfast.dev/suspend': 'true' } })],
    ['failed PausedByStepBasedHook', makeInput(ROLLOUT_DUE, { view: paused('PausedByStepBasedHook') })],
    ['failed RolloutAborted', makeInput(ROLLOUT_DUE, { view: makeView({ phase: 'Aborted' }) })],
    ['failed InvalidTemplate', makeInput(ROLLOUT_DUE, { invalid: { revision: 'lobby-new', message: 'no image' } })],
  ];

  test.each(cases)('is %s', (want, input) => {
    expect(judge(observed(input))).toBe(want);
  });

  test.each(cases)('is no longer %s after an edit', (_, input) => {
    const workload = observed(input);
    expect(judge({ ...workload, metadata: { ...workload.metadata, generation: 8 } })).toBe('progressing NotObserved');
  });

  test('is not paused once the suspend annotation is removed', () => {
    const workload = observed(makeInput({ annotations: { 'holdfast.dev/suspend': 'true' } }));
    expect(judge({ ...workload, metadata: { ...workload.metadata, annotations: {} } })).toBe('progressing Suspended');
  });
});

describe('a Deployment', () => {
  const judge = ({ deployment, sets }: SimulatedDeployment) => summarize(judgeDeployment(deployment, sets));
  const settled = (spec = {}) => new SimulatedDeployment(spec, [10], { steps: [{ pause: {} }] }).settle();
  const canary = (view: object) => settled().setImage(2).allow('80%', view).settle();
  const pause = (reason: string, endsAtMs?: number) => ({ pause: { reason, startedAtMs: 0, endsAtMs } });
  const cases: [string, () => SimulatedDeployment][] = [
    ['completed NewReplicaSetAvailable', () => settled()],
    ['progressing RolloutInProgress', () => canary({})],
    ['paused PausedByCanaryPauseStep', () => canary(pause('PausedByCanaryPauseStep'))],
    ['progressing PausedByCanaryPauseStep', () => canary(pause('PausedByCanaryPauseStep', 1))],
    ['failed HookFailed', () => canary(pause('PausedByStepBasedHook'))],
    ['failed RolloutAborted', () => canary({ phase: 'Aborted' })],
  ];

  test.each(cases)('is %s', (want, build) => {
    expect(judge(build())).toBe(want);
  });

  // In opt-in mode, the native controller advances observedGeneration before Holdfast sees the template.
  test.each(cases)('is no longer %s after a new template, or once only its record is stored', (_, build) => {
    const app = build().setImage(3);
    expect(judge(app)).toMatch(/^progressing/);
    const [sets, earlier] = [structuredClone(app.sets), app.actions.length];
    const actions = app.run().actions.slice(earlier);
    app.deployment.status = actions.find((action) => action.type === 'write-status')!.status;
    app.sets = sets;
    expect(judge(app)).toMatch(/^progressing/);
  });

  test('names the refusal of a pod, and keeps waiting', () => {
    const app = canary({});
    const failure = {
      type: 'ReplicaFailure',
      status: 'True',
      reason: 'FailedCreate',
      message: 'exceeded quota',
    } as const;
    app.sets[1]!.status!.conditions = [failure];
    expect(judgeDeployment(app.deployment, app.sets)).toMatchObject({
      state: 'progressing',
      message: 'A step. ReplicaFailure (FailedCreate): exceeded quota',
    });
  });

  test('has not failed while the admission policy refuses the native controller', () => {
    const app = settled().setImage(2);
    const refusal = {
      type: 'Progressing',
      status: 'False',
      reason: 'ReplicaSetCreateError',
      message: 'denied',
    } as const;
    app.deployment.status!.conditions = [refusal];
    expect(judge(app)).toBe('progressing RolloutInProgress');
  });

  const optedIn = (replicas: number) => {
    const app = new SimulatedDeployment({ replicas }, [0, replicas], { steps: [{ pause: {} }] });
    app.deployment.status = { observedGeneration: 1 };
    app.input.mode = 'opt-in';
    return app.run();
  };

  test('without replicas, is not complete at an earlier template until its rollout has run', () => {
    expect(judge(optedIn(0))).toBe('completed NewReplicaSetAvailable');
    expect(judge(optedIn(0).setImage(1))).toBe('progressing RolloutInProgress');
  });

  test('fails if the native controller has bypassed the admission policy', () => {
    const app = optedIn(10).setImage(1);
    app.sets[0]!.spec.replicas = 3;
    expect(judge(app.run())).toBe('failed PolicyBypassed');
  });

  test('is paused by spec.paused, unless that opts in', () => {
    expect(judge(settled().edit({ paused: true }).setImage(2).run())).toBe('paused DeploymentPaused');
  });

  test('fails at the progress deadline of its current ReplicaSet only', () => {
    const app = new SimulatedDeployment({}, [8, [5, 0]]).run();
    app.input.nowMs = Date.parse('2031-01-01T00:00:00Z');
    expect(judge(app.run())).toBe('failed ProgressDeadlineExceeded');
    expect(judge(app.setImage(1))).toMatch(/^progressing/);
  });
});
