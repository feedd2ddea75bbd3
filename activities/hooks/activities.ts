/** Temporal bindings for the hook activities: heartbeats, cancellation and delayed retries. */
import { Context } from '@temporalio/activity';
import { ApplicationFailure, ApplicationFailureCategory } from '@temporalio/common';
import type { HookRunStatus } from '../../crds/hook-run.ts';
import { type ExpiryPorts, expireRun } from './expiry.ts';
import { type HookAttempt, type HookPorts, measureRun } from './measure-run.ts';
import { NamespaceSlots } from './namespace-slots.ts';
import type { HookActivities } from './types.ts';

/** Failure type that an attempt throws to be retried later. Retries add no events to the workflow history. */
const WAITING_FAILURE = 'HookRunWaiting';

/** Creates the activities of the hooks task queue, for a worker with `slotCount` activity slots. */
export function createHookActivities(ports: HookPorts & ExpiryPorts, slotCount: number): HookActivities {
  const slots = new NamespaceSlots(slotCount, ports.nowMs);
  return {
    async measureHookRun(request) {
      const attempt = currentAttempt();
      return unwrapResult(await slots.run(request.namespace, () => measureRun(ports, request, attempt)));
    },
    async expireHookRun(request) {
      return unwrapResult(await expireRun(ports, request, Context.current().cancellationSignal));
    },
  };
}

type ActivityResult<Outcome> =
  { state: 'ended'; outcome: Outcome } | { state: 'waiting'; againInMs: number; message: string };

/** @throws a benign ApplicationFailure if the activity should be retried later. */
function unwrapResult<Outcome>(result: ActivityResult<Outcome>): Outcome {
  if (result.state === 'ended') return result.outcome;
  throw ApplicationFailure.create({
    message: result.message,
    type: WAITING_FAILURE,
    category: ApplicationFailureCategory.BENIGN,
    nextRetryDelay: result.againInMs,
  });
}

function currentAttempt(): HookAttempt {
  const context = Context.current();
  const startMs = performance.now();
  return {
    signal: context.cancellationSignal,
    lastHeartbeat: context.info.heartbeatDetails as HookRunStatus | undefined,
    heartbeatTimeoutMs: context.info.heartbeatTimeoutMs,
    temporalMs: () => context.info.currentAttemptScheduledTimestampMs + Math.floor(performance.now() - startMs),
    heartbeat: (status) => context.heartbeat(status),
  };
}
