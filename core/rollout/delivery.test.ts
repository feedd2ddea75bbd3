import { describe, expect, test } from 'vitest';
import { RolloutScenario, SCENARIO_START_MS } from '../../test/support/fixtures/rollout.ts';
import { applyCommand } from './commands.ts';
import { applyReached, applySent, applyTick, applyUndelivered } from './events.ts';
import { nextAction } from './next-action.ts';
import type { RolloutState } from './state.ts';
import type { Step } from './types.ts';

/** A rollout whose allowance could not be delivered. */
const undelivered = (): RolloutState => {
  const { state } = new RolloutScenario([{ partition: 1 }]).revise({});
  return applyUndelivered(applySent(state, state.sequence), SCENARIO_START_MS);
};

describe('when the workload workflow is not running', () => {
  test('resends the allowance after a delay', () => {
    const state = undelivered();
    expect(nextAction(state, SCENARIO_START_MS)).toMatchObject({
      act: 'wait',
      retry: { untilMs: SCENARIO_START_MS + 1000 },
    });
    const later = SCENARIO_START_MS + 1000;
    expect(nextAction(applyTick(state, later), later)).toMatchObject({ act: 'allow', sequence: state.sequence });
  });

  test('ends the rollout after about ten minutes', () => {
    let state = undelivered();
    let nowMs = SCENARIO_START_MS;
    for (let tries = 0; tries < 20 && !state.closed; tries += 1) {
      nowMs = state.delivery!.retryAtMs;
      state = applyUndelivered(applySent(applyTick(state, nowMs), state.sequence), nowMs);
    }
    expect((nowMs - SCENARIO_START_MS) / 60_000).toBeGreaterThan(7);
    expect(nextAction(state, nowMs)).toMatchObject({ act: 'close', result: { outcome: 'Superseded' } });
    expect(state.log.at(-1)?.reason).toBe('workflow gamedeployment/default/lobby is not running');
  });
});

describe('a sequence number sent by a workflow task that was never committed (docs/adr/0018)', () => {
  const unknownSequence = (state: RolloutState) => state.sequence + 5_000;
  const step = { partition: 1 };
  const started = (start = {}) => new RolloutScenario([step, { pause: {} }], start);

  test.each<{ what: string; signal: (rollout: RolloutScenario, sequence: number) => unknown; blockedReason?: string }>([
    { what: 'reached', signal: (rollout, sequence) => rollout.reach(1, sequence) },
    {
      what: 'blocked (which still applies)',
      signal: (rollout, sequence) => rollout.block('GateWaiting', 'why', sequence),
      blockedReason: 'GateWaiting',
    },
  ])('is superseded by a higher one if the workload signals $what with it', ({ signal, blockedReason }) => {
    const rollout = started();
    const sequence = unknownSequence(rollout.state);
    signal(rollout, sequence);
    expect(rollout.state.blocked?.reason).toBe(blockedReason);
    expect(rollout.position).toBe('0 partition');
    expect(rollout.sent.at(-1)).toMatchObject({ sequence: sequence + 1, allowance: step });
    expect(rollout.reach(1, sequence).position).toBe('0 partition');
    expect(rollout.reach(1).position).toBe('1 pause paused');
  });

  test('is ignored if it belongs to another rollout', () => {
    const rollout = started();
    expect(rollout.reach(1, unknownSequence(rollout.state), 2).sent).toHaveLength(1);
  });
});

describe('an allowance that one workflow task scheduled, and the next sent before it timed out', () => {
  const RETRY_MS = SCENARIO_START_MS + 10_000;
  const reach = (state: RolloutState, nowMs: number) =>
    applyReached(state, { number: state.number, sequence: state.sequence, partition: 1 }, nowMs);
  const resume = (state: RolloutState) => {
    const applied = applyCommand(state, 'resume', {}, RETRY_MS);
    if ('rejection' in applied) throw new Error(applied.rejection);
    return applied.state;
  };
  /** The state from which the task is retried. The workload already has its sequence number, and ignores it from now on. */
  const scheduled = (next: Step) =>
    reach(new RolloutScenario([{ partition: 1 }, next, { partition: 0 }]).state, SCENARIO_START_MS);

  const cases: { what: string; next: Step; receive: (state: RolloutState) => RolloutState }[] = [
    { what: 'a command that changes it', next: { pause: {} }, receive: resume },
    { what: 'the answer to it', next: { hook: { templateName: 'test' } }, receive: (state) => reach(state, RETRY_MS) },
  ];

  test.each(cases)('gets a higher number if the retry has $what', ({ next, receive }) => {
    const state = scheduled(next);
    expect(nextAction(state, SCENARIO_START_MS)).toMatchObject({ act: 'allow', sequence: SCENARIO_START_MS + 1 });
    expect(nextAction(receive(state), RETRY_MS)).toMatchObject({
      act: 'allow',
      sequence: RETRY_MS,
      allowance: { paused: false },
    });
  });
});
