/** Moves an open run to the current version, because a rollout can stay paused for months. */
import { patched } from '@temporalio/workflow';
import { ROLLOUT_VERSION } from '../../core/rollout/state.ts';
import type { RolloutContext } from './context.ts';

/** Call before each decision, except in an update validator, which may not write the patch's marker. */
export function upgradeVersion(context: RolloutContext): void {
  if (context.state.rulesVersion < ROLLOUT_VERSION && patched('0.9.0'))
    context.state = { ...context.state, rulesVersion: ROLLOUT_VERSION };
}
