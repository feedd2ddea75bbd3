/** What the workflows of a VM, a backup and an erasure share. Each runs one short activity for each step. */
import {
  type ActivityOptions,
  condition,
  continueAsNew,
  setCurrentDetails,
  setHandler,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import type { VmKey } from '../activities/compute-node/types.ts';
import { quote } from '../core/audit/text.ts';
import { backoffMs } from '../core/util/backoff.ts';
import { wake } from './messages.ts';
import { VM_QUEUE } from './queues.ts';
import { phaseAttribute } from './search-attributes.ts';

export const STEP_OPTIONS: ActivityOptions = {
  taskQueue: VM_QUEUE,
  startToCloseTimeout: '5m',
  heartbeatTimeout: '10s',
  retry: { initialInterval: '1s', maximumInterval: '15s' },
};

const MAX_HISTORY_EVENTS = 2_000;
const FIRST_RETRY_MS = 1_000;
const RETRY_TIMER = { summary: 'Wait to repeat the step' };

interface CommandQueue {
  hasPending(): boolean;
  /** Returns once the queue is empty and every update has its result. */
  drain(): Promise<void>;
}

interface StepLoop<Step, Progress> {
  /** Runs the activity of the step, or only a sync if there is none. */
  run(step: Step | undefined): Promise<Progress>;
  display(progress: Progress): void;
  isDone(progress: Progress): boolean;
  maxRetryMs: number;
  /** The second argument of the next run. */
  carry?(): unknown;
  /** Called once `wake` has its handler, so that a default signal handler does not take that signal. */
  openCommandQueue?(): CommandQueue;
}

/** Runs the step that the last activity named. A step that names itself again is retried with backoff. */
export async function runSteps<Progress extends { next?: string }>(
  key: VmKey,
  loop: StepLoop<Progress['next'], Progress>,
): Promise<Progress> {
  let needsReconcile = false;
  setHandler(wake, () => {
    needsReconcile = true;
  });
  const commands = loop.openCommandQueue?.();
  const hasWork = (): boolean => needsReconcile || commands?.hasPending() === true;
  let step: Progress['next'] | undefined;
  let retries = 0;
  for (;;) {
    if (commands !== undefined) await commands.drain();
    // No command is pending here, and the next run starts with a sync, so no work needs to be carried over.
    if (workflowInfo().historyLength > MAX_HISTORY_EVENTS)
      await continueAsNew(key, ...(loop.carry ? [loop.carry()] : []));
    needsReconcile = false;
    const progress = await loop.run(step);
    loop.display(progress);
    // A pending reconcile request can be for a new object with the same name.
    if (loop.isDone(progress) && !hasWork()) return progress;
    if (step === undefined || progress.next !== step) retries = 0;
    else if (!(await condition(hasWork, backoffMs(retries, FIRST_RETRY_MS, loop.maxRetryMs), RETRY_TIMER)))
      retries += 1;
    step = progress.next;
    if (step === undefined) await condition(hasWork);
  }
}

/** Shows the state in the Temporal UI. */
export function displayPhase(
  { phase, reason }: { phase: string; reason?: string },
  ...details: (string | undefined)[]
): void {
  setCurrentDetails([`**${phase}**`, reason && `(${quote(reason)})`, ...details].filter(Boolean).join(' '));
  if (workflowInfo().typedSearchAttributes.get(phaseAttribute) !== phase)
    upsertSearchAttributes([{ key: phaseAttribute, value: phase }]);
}
