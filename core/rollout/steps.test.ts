import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { effectiveSplit } from './allowance.ts';
import type { Step } from './types.ts';

const hook = { templateName: 'check' };
/** The canary example from the documentation of the BCS operators. */
const EXAMPLE_STEPS: Step[] = [
  { partition: 3 },
  { pause: {} },
  { partition: 2 },
  { pause: { durationSeconds: 60 } },
  { hook },
];

describe('effective partition', () => {
  const pauseThenOne: Step[] = [{ pause: {} }, { partition: 1 }];
  test.each([
    { title: 'follows the spec if there are no steps', steps: [], index: 0, want: 'spec' },
    { title: 'comes from the nearest step with a partition', steps: pauseThenOne, index: 1, want: 1 },
    { title: 'keeps all pods before the first step with a partition', steps: pauseThenOne, index: 0, want: '100%' },
    { title: 'is 0 after the last step', steps: [{ partition: 1 }], index: 1, want: 0 },
    { title: 'leaves a percentage unresolved', steps: [{ partition: '30%' }, { pause: {} }], index: 1, want: '30%' },
    { title: 'carries over to a step without a partition', steps: EXAMPLE_STEPS, index: 4, want: 2 },
  ] satisfies { title: string; steps: Step[]; index: number; want: unknown }[])('$title', ({ steps, index, want }) => {
    expect(effectiveSplit(steps, index)).toEqual({ partition: want });
  });
});

describe('one step', () => {
  test('a timed pause ends after its duration', () => {
    const rollout = new RolloutScenario([{ pause: { durationSeconds: 1 } }]).reach(5);
    expect(rollout.position).toBe('0 pause paused');
    expect(rollout.advanceTime(5).position).toBe('1 partition');
  });

  test('an untimed pause waits for resume', () => {
    const rollout = new RolloutScenario([{ partition: 1 }, { pause: {} }]).reach(1);
    expect(rollout.advanceTime(1e6).position).toBe('1 pause paused');
    expect(rollout.send('resume')).toContain('Resumed step 1');
    expect(rollout.position).toBe('2 partition');
  });

  test('a partition step completes when the workload signals reached', () => {
    const rollout = new RolloutScenario([{ partition: 1 }]);
    expect(rollout.allowance).toEqual({ revision: 'lobby-new', partition: 1, paused: false });
    expect(rollout.reach(1).allowance).toEqual({ revision: 'lobby-new', partition: 0, paused: false });
  });

  test('a hook step completes on success', () => {
    expect(new RolloutScenario([{ hook }]).finishHook('Successful').position).toBe('1 partition');
  });

  test('a hook step waits for a result', () => {
    expect(new RolloutScenario([{ hook }]).finishHook('Running').position).toBe('0 hook');
  });

  test('skip ends the pause after a failed hook', () => {
    const rollout = new RolloutScenario([{ hook }]).finishHook('Failed');
    expect(rollout.state.view.pause?.reason).toBe('PausedByStepBasedHook');
    rollout.send('skip');
    expect(rollout.position).toBe('1 partition');
  });

  test('paused: true in the spec still applies and is reported after the last step', () => {
    const rollout = new RolloutScenario([{ partition: 1 }]).reach(1).revise({ pausedByUser: true });
    expect(rollout.state.view.pause?.reason).toBe('PausedByUser');
    expect(rollout.state.view.message).toContain('spec.updateStrategy.paused is true');
    expect(rollout.send('resume')).toContain('rejected: The pause is in the spec');
    expect(rollout.result).toBeUndefined();
  });
});

describe('a sequence of steps', () => {
  test('runs the canary example to completion', () => {
    const rollout = new RolloutScenario(EXAMPLE_STEPS).reach(3);
    expect([rollout.position, rollout.allowance?.partition]).toEqual(['1 pause paused', 3]);
    rollout.send('resume');
    rollout.reach(2);
    expect([rollout.position, rollout.currentWait?.untilMs]).toEqual(['3 pause paused', rollout.nowMs + 60_000]);
    rollout.advanceTime(60).reach(2).finishHook('Failed', 'assertion was false');
    expect(rollout.position).toBe('4 hook paused');
    expect(rollout.state.view.pause?.reason).toBe('PausedByStepBasedHook');
    rollout.send('skip', { by: 'ana' });
    rollout.reach();
    expect(rollout.result?.outcome).toBe('Completed');
    expect(
      rollout.result?.steps.map(({ step, what, outcome }) => `${step} ${what}: ${outcome}`),
    ).toMatchInlineSnapshot(`
      [
        "0 partition 3: done",
        "1 pause until resumed: resumed",
        "2 partition 2: done",
        "3 pause 60 s: elapsed",
        "4 hook check: failed",
        "4 pause after the failed hook: skipped",
        "5 all pods: done",
      ]
    `);
  });

  test('a third revision ends the rollout and terminates its hook', () => {
    const rollout = new RolloutScenario([{ hook }]).supersede();
    expect(rollout.terminated).toEqual(['run-0-1']);
    expect(rollout.result?.outcome).toBe('Superseded');
  });

  test('the first steps added to a workload apply from step 0', () => {
    const rollout = new RolloutScenario(EXAMPLE_STEPS, { number: 3 });
    expect(rollout.allowance).toEqual({ revision: 'lobby-new', partition: 3, paused: false });
  });

  test('a partition above replicas completes when the workload has nothing to do', () => {
    expect(new RolloutScenario([{ partition: 5 }]).reach(3).position).toBe('1 partition');
  });

  test('a timed pause of a billion seconds keeps waiting', () => {
    const rollout = new RolloutScenario([{ pause: { durationSeconds: 1_000_000_000 } }]).reach(5);
    expect(rollout.advanceTime(86_400 * 365).position).toBe('0 pause paused');
    expect(rollout.currentWait?.untilMs).toBeGreaterThan(rollout.nowMs);
  });

  test('a paused rollout sends a paused allowance and stays paused on reached', () => {
    const rollout = new RolloutScenario([{ partition: 3 }, { pause: {} }]).reach(3);
    expect(rollout.allowance).toEqual({ revision: 'lobby-new', partition: 3, paused: true });
    expect(rollout.reach(3).position).toBe('1 pause paused');
  });

  test('a combined step runs its partition, hook and pause in that order', () => {
    const rollout = new RolloutScenario([{ partition: 2, hook, pause: { durationSeconds: 10 } }]);
    expect([rollout.position, rollout.created.length]).toEqual(['0 partition', 0]);
    expect([rollout.reach(2).position, rollout.created.length]).toEqual(['0 hook', 1]);
    expect(rollout.finishHook('Successful').position).toBe('0 pause paused');
    expect(rollout.advanceTime(10).position).toBe('1 partition');
  });

  test('a pause starts only once the preceding partition is reached', () => {
    const rollout = new RolloutScenario([{ pause: {} }]);
    expect([rollout.position, rollout.allowance?.partition]).toEqual(['0 pause', '100%']);
    expect(rollout.reach(4).position).toBe('0 pause paused');
  });

  test('a repeated partition passes immediately', () => {
    expect(new RolloutScenario([{ partition: 3 }, { partition: 3 }]).reach(3).position).toBe('2 partition');
  });
});

describe('completion', () => {
  test('requires reaching partition 0', () => {
    const rollout = new RolloutScenario([]);
    expect(rollout.allowance?.partition).toBe('spec');
    rollout.reach(3);
    expect(rollout.result).toBeUndefined();
    expect(rollout.state.view.message).toBe('spec.updateStrategy.partition keeps 3 of the pods at an older revision');
    rollout.reach(0);
    expect(rollout.result?.outcome).toBe('Completed');
    expect(rollout.sent.at(-1)?.view.phase).toBe('Completed');
  });

  test.each([
    ['gamedeployment', 'spec.updateStrategy.partition'],
    ['gamestatefulset', 'spec.updateStrategy.rollingUpdate.partition'],
  ])('the message of a %s names its partition field', (kind, field) => {
    const rollout = new RolloutScenario([], { workload: `${kind}/default/lobby` });
    expect(rollout.state.view.message).toBe('Updating pods to lobby-new');
    expect(rollout.currentWait?.summary).toBe(`as far as ${field} allows`);
  });

  test('a rollback runs no steps and ignores the spec partition', () => {
    const rollout = new RolloutScenario(EXAMPLE_STEPS, { rolledBack: true });
    expect(rollout.allowance).toEqual({ revision: 'lobby-new', partition: 0, paused: false });
    expect(new RolloutScenario([], { rolledBack: true }).allowance?.partition).toBe(0);
    expect(rollout.reach().result?.outcome).toBe('Completed');
  });

  test.each([
    { what: 'for another rollout', offset: 0, number: 2 },
    { what: 'for a superseded allowance', offset: -1, number: 3 },
    { what: 'for an allowance that was never sent', offset: 8, number: 3 },
  ])('ignores a reached signal $what', ({ offset, number }) => {
    const rollout = new RolloutScenario([{ partition: 1 }]);
    expect(rollout.reach(1, rollout.state.sequence + offset, number).position).toBe('0 partition');
  });

  const sequencesOf = (rollout: RolloutScenario) => rollout.sent.map(({ sequence }) => sequence);
  const runToCompletion = (rollout: RolloutScenario) => {
    rollout.reach(3).send('resume');
    return rollout.reach(2).advanceTime(60).reach(2).finishHook('Successful').reach();
  };

  test('sequence numbers strictly increase', () => {
    const rollout = runToCompletion(new RolloutScenario(EXAMPLE_STEPS));
    expect(rollout.result?.outcome).toBe('Completed');
    expect(sequencesOf(rollout)).toEqual([...new Set(sequencesOf(rollout))].sort((a, b) => a - b));
  });

  test('sequence numbers keep increasing after a workflow reset', () => {
    const before = runToCompletion(new RolloutScenario(EXAMPLE_STEPS));
    const [first = 0] = sequencesOf(new RolloutScenario(EXAMPLE_STEPS, {}, before.nowMs + 1_000));
    expect(first).toBeGreaterThan(Math.max(...sequencesOf(before)));
    // A reset to the middle of the history continues from the state at that point.
    const middle = new RolloutScenario(EXAMPLE_STEPS).advanceTime(3_600).reach(3);
    expect(sequencesOf(middle).at(-1)).toBeGreaterThan(Math.max(...sequencesOf(before)));
  });
});
