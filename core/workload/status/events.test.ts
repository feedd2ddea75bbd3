import { describe, expect, it } from 'vitest';
import type { GameDeploymentStatus } from '../../../crds/game-deployment.ts';
import { makeInput, makeView, NOW_MS } from '../../../test/support/fixtures/status.ts';
import type { StatusInput } from './assessment.ts';
import { computeStatusEvents, mergeEvents } from './events.ts';
import { computeStatus } from './status.ts';

const steps = { updateStrategy: { canary: { steps: [{ partition: 3 }, { pause: {} }] } } };
const due = { spec: steps, planInput: { stableRevision: 'lobby-old' } };
const pause = { reason: 'PausedByCanaryPauseStep' as const, startedAtMs: NOW_MS };
const stepTwo = makeInput(due, { view: makeView({ stepIndex: 1, pause }) });

/** Returns the type and reason of each event. The first status is the previous status of the second. */
function eventsBetween(first: StatusInput | null, second: StatusInput, lastRolloutTarget?: string): string[] {
  const previous: GameDeploymentStatus = first === null ? {} : computeStatus(first);
  const { workload } = second.planInput;
  const next = computeStatus({
    ...second,
    planInput: { ...second.planInput, workload: { ...workload, status: previous } },
  });
  return computeStatusEvents(previous, next, lastRolloutTarget).map(({ type, reason }) => `${type} ${reason}`);
}

describe('computeStatusEvents', () => {
  it.each<[string, StatusInput | null, StatusInput, string[]]>([
    ['initial creation emits no event', null, makeInput(), []],
    ['an unchanged status emits no event', makeInput(), makeInput(), []],
    [
      'a rollout starts',
      makeInput({ planInput: { updateRevision: 'lobby-old', stableRevision: 'lobby-old' } }),
      makeInput(due, { view: makeView() }),
      ['Normal RolloutStarted', 'Normal SetStepIndex'],
    ],
    [
      'a rollout reaches a pause',
      makeInput(due, { view: makeView() }),
      stepTwo,
      ['Normal SetStepIndex', 'Normal PausedByCanaryPauseStep'],
    ],
    [
      'a rollout reaches the next pause between two status writes',
      stepTwo,
      makeInput(due, { view: makeView({ stepIndex: 2, pause }) }),
      ['Normal SetStepIndex', 'Normal PausedByCanaryPauseStep'],
    ],
    ['a pause that lasts emits no further event', stepTwo, stepTwo, []],
    ['a rollout is resumed', stepTwo, makeInput(due, { view: makeView({ stepIndex: 1 }) }), ['Normal RolloutResumed']],
    [
      'a rollout completes',
      stepTwo,
      makeInput({ spec: steps }),
      ['Normal SetStepIndex', 'Normal RolloutResumed', 'Normal RolloutCompleted'],
    ],
    [
      'a rollout is aborted',
      makeInput(due, { view: makeView() }),
      makeInput(due, { view: makeView({ phase: 'Aborted' }) }),
      ['Warning RolloutAborted'],
    ],
    [
      'an abort during a pause does not emit RolloutResumed',
      stepTwo,
      makeInput(due, { view: makeView({ stepIndex: 1, phase: 'Aborted' }) }),
      ['Warning RolloutAborted'],
    ],
    [
      'the API server rejects the template',
      makeInput(due, { view: makeView() }),
      makeInput(due, { view: makeView(), invalid: { revision: 'lobby-new', message: 'No' } }),
      ['Warning InvalidTemplate'],
    ],
    [
      'a HookTemplate is missing',
      makeInput(due, { view: makeView() }),
      makeInput({ ...due, blockers: [{ reason: 'HookTemplateMissing', message: 'No.' }] }, { view: makeView() }),
      ['Warning HookTemplateMissing'],
    ],
    [
      'a revision is missing or terminating',
      makeInput(due, { view: makeView() }),
      makeInput({ ...due, blockers: [{ reason: 'RevisionMissing', message: 'No.' }] }, { view: makeView() }),
      ['Warning RevisionMissing'],
    ],
    [
      'a failed step hook emits one event although two conditions report it',
      makeInput(due, { view: makeView({ stepIndex: 1 }) }),
      makeInput(due, { view: makeView({ stepIndex: 1, pause: { ...pause, reason: 'PausedByStepBasedHook' } }) }),
      ['Warning PausedByStepBasedHook'],
    ],
  ])('%s', (_name, first, second, want) => {
    expect(eventsBetween(first, second)).toEqual(want);
  });

  describe('for a rollout that finished between two status writes', () => {
    const before = makeInput({ planInput: { updateRevision: 'lobby-old', stableRevision: 'lobby-old' } });
    const after = makeInput();
    const { updateRevision } = after.planInput;

    it('emits the start and completion events', () => {
      expect(eventsBetween(before, after, updateRevision)).toEqual([
        'Normal RolloutStarted',
        'Normal RolloutCompleted',
      ]);
    });

    it('emits nothing if no rollout was needed', () => {
      expect(eventsBetween(before, after)).toEqual([]);
      expect(eventsBetween(before, after, 'lobby-older')).toEqual([]);
    });

    it('does not repeat the events', () => {
      expect(eventsBetween(after, after, updateRevision)).toEqual([]);
    });
  });
});

describe('mergeEvents', () => {
  it.each([
    [[], ['Pods']],
    [['RolloutCompleted'], ['Pods', 'RolloutCompleted']],
    [['RolloutStarted'], ['RolloutStarted', 'Pods']],
    [
      ['RolloutStarted', 'PartitionReached'],
      ['RolloutStarted', 'Pods', 'PartitionReached'],
    ],
    [
      ['SetStepIndex', 'PausedByCanaryPauseStep'],
      ['SetStepIndex', 'Pods', 'PausedByCanaryPauseStep'],
    ],
    [
      ['RolloutResumed', 'RolloutCompleted'],
      ['RolloutResumed', 'Pods', 'RolloutCompleted'],
    ],
    [['PodCreateFailed'], ['Pods', 'PodCreateFailed']],
  ])('orders the events of pods among %j', (transitions, expected) => {
    const toEvent = (reason: string) => ({ type: 'Normal' as const, reason, message: '' });
    expect(mergeEvents(transitions.map(toEvent), [toEvent('Pods')]).map(({ reason }) => reason)).toEqual(expected);
  });
});

it('reports no completion when pods can be created again outside a rollout', () => {
  const next = computeStatus(makeInput());
  const conditions = next.conditions?.map((each) =>
    each.type === 'Progressing' ? { ...each, status: 'False' as const, reason: 'PodCreateFailed' } : each,
  );
  expect(computeStatusEvents({ ...next, conditions }, next)).toEqual([]);
  expect(computeStatusEvents({ ...next, conditions, currentRevision: 'lobby-old' }, next)).toHaveLength(1);
});
