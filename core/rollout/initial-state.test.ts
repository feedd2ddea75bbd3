import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { applyTick } from './events.ts';
import { restoreRolloutState } from './initial-state.ts';
import { nextAction } from './next-action.ts';
import type { RolloutState } from './state.ts';

describe('restoreRolloutState', () => {
  const { state, nowMs } = new RolloutScenario([{ partition: 3 }, { pause: {} }]).reach(3);
  const carried = { ...state, view: { ...state.view, message: 'The wording of an earlier release' } };
  const firstAction = (initial: RolloutState) => nextAction(applyTick(initial, nowMs), nowMs).act;

  test('rebuilds the view and keeps everything else', () => {
    expect(restoreRolloutState(carried)).toEqual(state);
  });

  test('sends no allowance if the carried view differs only in wording', () => {
    expect(firstAction(carried), 'without restoreRolloutState').toBe('allow');
    expect(firstAction(restoreRolloutState(carried))).toBe('wait');
  });
});
