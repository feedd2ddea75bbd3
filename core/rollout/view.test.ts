import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { renderRolloutDetails } from './details.ts';

const STEPS = [{ partition: 3 }, { pause: {} }];
const COMMAND = '-w gamedeployment/default/lobby/rollout --namespace staging --name';

describe('a rollout in a Temporal namespace other than default', () => {
  const { state } = new RolloutScenario(STEPS, { temporalNamespace: 'staging' }).reach(3);

  test('includes the namespace in its view and its message', () => {
    expect(state.view.temporalNamespace).toBe('staging');
    expect(state.view.message).toContain(
      `temporal workflow signal ${COMMAND} resume --input '{"revision":"lobby-new","step":1}'`,
    );
  });

  test('includes the namespace in every command of its details', () => {
    expect(renderRolloutDetails(state)).toContain(`${COMMAND} resume`);
    const failed = new RolloutScenario([{ hook: { templateName: 'check' } }], { temporalNamespace: 'staging' });
    const page = renderRolloutDetails(failed.finishHook('Failed').state);
    for (const command of ['retry', 'skip']) expect(page).toContain(`${COMMAND} ${command}`);
  });
});

test('a rollout in the default Temporal namespace omits the namespace', () => {
  const { state } = new RolloutScenario(STEPS, { temporalNamespace: 'default' }).reach(3);
  expect(state).toEqual(new RolloutScenario(STEPS).reach(3).state);
  expect(Object.keys(state.view)).not.toContain('temporalNamespace');
  expect(state.view.message).toContain('-w gamedeployment/default/lobby/rollout --name resume');
});

test('the summary of a pause suggests no commands', () => {
  const held = new RolloutScenario(STEPS);
  held.send('pause', { by: 'ada' });
  const failed = new RolloutScenario([{ hook: { templateName: 'check' } }]).finishHook('Failed');
  for (const { state } of [held, new RolloutScenario(STEPS).reach(3), failed]) {
    expect(state.view.message).toMatch(/holdfast/);
    expect(state.view.summary).not.toMatch(/holdfast/);
  }
});
