/** Updates the Temporal UI. Current details are free, but an upsert of search attributes adds a history event. */
import { setCurrentDetails, upsertSearchAttributes } from '@temporalio/workflow';
import { renderRolloutDetails } from '../../core/rollout/details.ts';
import type { RolloutState } from '../../core/rollout/state.ts';
import { pausedAttribute, phaseAttribute, stepAttribute, workloadAttribute } from '../search-attributes.ts';

/** The server allows 20,000 bytes. Truncation drops the end of the step log. */
const DETAILS_MAX_CHARS = 6_500;

export class RolloutDisplay {
  #lastAttributes = '';

  show(state: RolloutState): void {
    setCurrentDetails(renderRolloutDetails(state).slice(0, DETAILS_MAX_CHARS));
    const { phase, stepIndex, pause } = state.view;
    const paused = pause !== undefined;
    const attributes = JSON.stringify([phase, stepIndex, paused]);
    if (attributes === this.#lastAttributes) return;
    this.#lastAttributes = attributes;
    upsertSearchAttributes([
      { key: workloadAttribute, value: state.workload },
      { key: phaseAttribute, value: phase },
      { key: stepAttribute, value: stepIndex },
      { key: pausedAttribute, value: paused },
    ]);
  }
}
