import { describe, expect, test } from 'vitest';
import { RolloutScenario, SCENARIO_START_MS } from '../../test/support/fixtures/rollout.ts';
import { applySent, applyTick, applyUndelivered } from './events.ts';
import { nextAction } from './next-action.ts';
import type { RolloutState } from './state.ts';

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
