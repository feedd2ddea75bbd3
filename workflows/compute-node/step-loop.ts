/** What the workflows of a VM and of a backup share. Each runs one short activity for each step. */
import { type ActivityOptions, setCurrentDetails, upsertSearchAttributes, workflowInfo } from '@temporalio/workflow';
import { VM_QUEUE } from '../queues.ts';
import { phaseAttribute } from '../search-attributes.ts';

export const STEP_OPTIONS: ActivityOptions = {
  taskQueue: VM_QUEUE,
  startToCloseTimeout: '5m',
  heartbeatTimeout: '10s',
  retry: { initialInterval: '1s', maximumInterval: '15s' },
};

export const MAX_HISTORY_EVENTS = 2_000;
export const FIRST_RETRY_MS = 1_000;

/** Shows the state in the Temporal UI. */
export function displayPhase(
  { phase, reason }: { phase: string; reason?: string },
  ...details: (string | undefined)[]
): void {
  setCurrentDetails([`**${phase}**`, reason && `(${reason})`, ...details].filter(Boolean).join(' '));
  if (workflowInfo().typedSearchAttributes.get(phaseAttribute) !== phase)
    upsertSearchAttributes([{ key: phaseAttribute, value: phase }]);
}
