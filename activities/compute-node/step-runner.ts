/** Turns the steps of a VM or of a backup into activities, one for each step. */

import type { Cause } from '../../core/cause.ts';
import { MAX_MESSAGE_LENGTH } from '../../core/compute-node/plan.ts';
import { truncateText } from '../../core/util/truncate.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import { currentAttempt, withHeartbeat } from '../attempt.ts';
import type { VmPorts } from './ports.ts';
import { StepError } from './provider.ts';
import type { VmKey } from './types.ts';

interface Steps<Step extends string, Snapshot, Progress> {
  /** Names the object in the log. */
  subject: string;
  /** Stores the status, with the `outcome` of a step that has just run. Returns undefined if the object is gone. */
  sync(
    ports: VmPorts,
    key: VmKey,
    outcome?: { stepError?: Cause & { step: NoInfer<Step> } },
  ): Promise<Snapshot | undefined>;
  handlers: Record<Step, (snapshot: Snapshot, ports: VmPorts) => Promise<unknown>>;
  toProgress(snapshot: Snapshot | undefined): Progress | Promise<Progress>;
}

export const heartbeating = <T>(work: () => Promise<T>): Promise<T> => withHeartbeat(currentAttempt(), work);

export function createStepActivities<Step extends string, Snapshot extends { step?: Step }, Progress>(
  ports: VmPorts,
  { subject, sync, handlers, toProgress }: Steps<Step, Snapshot, Progress>,
): Record<Step, (key: VmKey) => Promise<Progress>> {
  /** Runs the step if it is still the next one. A failure is stored in the status, and the workflow retries the step. */
  async function runStep(key: VmKey, step: Step): Promise<Progress> {
    try {
      await retryOnConflict(async () => {
        const snapshot = await sync(ports, key);
        if (snapshot?.step === step) await handlers[step](snapshot, ports);
      });
    } catch (error) {
      const cause = toCause(error);
      if (cause === undefined)
        ports.log.warn({ ...key, step, problem: String(error) }, `a ${subject} step failed; retrying`);
      return toProgress(await sync(ports, key, cause && { stepError: { step, ...cause } }));
    }
    return toProgress(await sync(ports, key, { stepError: undefined }));
  }

  const steps = Object.keys(handlers) as Step[];
  return Object.fromEntries(
    steps.map((step) => [step, (key: VmKey) => heartbeating(() => runStep(key, step))]),
  ) as Record<Step, (key: VmKey) => Promise<Progress>>;
}

/** Returns undefined for a conflict, a busy server or a missing response, which a user cannot act on. Rethrows unexpected errors. */
function toCause(error: unknown): Cause | undefined {
  if (error instanceof StepError)
    return { reason: error.reason, message: truncateText(error.message, MAX_MESSAGE_LENGTH) };
  if (!isApiError(error)) throw error;
  if (error.status === undefined || !error.sent || error.reason === 'conflict') return undefined;
  return { reason: 'RequestRejected', message: truncateText(error.message, MAX_MESSAGE_LENGTH) };
}
