/** Turns the steps of a VM or of a backup into activities, one for each step. */

import type { Cause } from '../core/cause.ts';
import { MAX_MESSAGE_LENGTH } from '../core/cause.ts';
import { truncateText } from '../core/util/truncate.ts';
import type { ComputeNodeStatus } from '../crds/compute/compute-node-status.ts';
import { isApiError } from '../kubernetes/errors.ts';
import { retryOnConflict } from '../kubernetes/retry-on-conflict.ts';
import { currentAttempt, withHeartbeat } from './attempt.ts';
import type { Ports } from './ports.ts';

export interface StepKey {
  namespace: string;
  name: string;
}

/** A step cannot complete yet. The cause is written to the status, and the step is retried. */
export class StepError extends Error implements Cause {
  readonly reason: string;

  constructor({ reason, message }: Cause) {
    super(message);
    this.reason = reason;
  }
}

type StepFailure = ComputeNodeStatus['stepError'];

export function stampStepError(
  { nowMs }: Pick<Ports, 'nowMs'>,
  failure: StepFailure,
  { status }: { status?: { stepError?: StepFailure } },
): StepFailure {
  const earlier = status?.stepError?.step === failure?.step ? status?.stepError?.since : undefined;
  return failure && { ...failure, since: earlier ?? new Date(nowMs()).toISOString() };
}

export interface Steps<P, Step extends string, Snapshot, Progress> {
  /** Names the object in the log. */
  subject: string;
  /** Stores the status, with the `outcome` of a step that has just run. Returns undefined if the object is gone. */
  sync(
    ports: P,
    key: StepKey,
    outcome?: { stepError?: Cause & { step: NoInfer<Step> } },
  ): Promise<Snapshot | undefined>;
  handlers: Record<Step, (snapshot: Snapshot, ports: P) => Promise<unknown>>;
  toProgress(snapshot: Snapshot | undefined): Progress | Promise<Progress>;
}

export const heartbeating = <T>(work: () => Promise<T>): Promise<T> => withHeartbeat(currentAttempt(), work);

/** Runs the step if it is still the next one. A failure is stored in the status, and the caller retries the step. */
export async function runStep<P extends Pick<Ports, 'log'>, Step extends string, Snapshot extends { step?: Step }>(
  ports: P,
  { subject, sync, handlers }: Steps<P, Step, Snapshot, unknown>,
  key: StepKey,
  step: Step,
): Promise<Snapshot | undefined> {
  try {
    await retryOnConflict(async () => {
      const snapshot = await sync(ports, key);
      if (snapshot?.step === step) await handlers[step](snapshot, ports);
    });
  } catch (error) {
    const cause = toCause(error);
    if (cause === undefined)
      ports.log.warn({ ...key, step, problem: String(error) }, `a ${subject} step failed; retrying`);
    return await sync(ports, key, cause && { stepError: { step, ...cause } });
  }
  return await sync(ports, key, { stepError: undefined });
}

export function createStepActivities<
  P extends Pick<Ports, 'log'>,
  Step extends string,
  Snapshot extends { step?: Step },
  Progress,
>(ports: P, steps: Steps<P, Step, Snapshot, Progress>): Record<Step, (key: StepKey) => Promise<Progress>> {
  const run = async (key: StepKey, step: Step) => steps.toProgress(await runStep(ports, steps, key, step));
  return Object.fromEntries(
    (Object.keys(steps.handlers) as Step[]).map((step) => [step, (key: StepKey) => heartbeating(() => run(key, step))]),
  ) as Record<Step, (key: StepKey) => Promise<Progress>>;
}

/** Returns undefined for a conflict, a busy server or a missing response, which a user cannot act on. Rethrows unexpected errors. */
function toCause(error: unknown): Cause | undefined {
  if (error instanceof StepError)
    return { reason: error.reason, message: truncateText(error.message, MAX_MESSAGE_LENGTH) };
  if (!isApiError(error)) throw error;
  if (error.status === undefined || !error.sent || error.reason === 'conflict') return undefined;
  return { reason: 'RequestRejected', message: truncateText(error.message, MAX_MESSAGE_LENGTH) };
}
