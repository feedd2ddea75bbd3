/** What the loop and the message handlers of one run share. */
import type { RolloutState } from '../../core/rollout/state.ts';

/** `state` is replaced on every change, never mutated. */
export interface RolloutContext {
  state: RolloutState;
  /** An update changed the state after the last allowance was sent. */
  hasUnsentUpdate?: boolean;
}
