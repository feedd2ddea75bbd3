/** Polls a workload until its rollout has an outcome, or the time is up. */

import { setTimeout as delay } from 'node:timers/promises';
import { formatErrorLine } from '../../core/errors.ts';
import { NOT_OBSERVED, type RolloutOutcome } from '../../core/outcome/outcome.ts';
import { HALTED_ROLLOUT_REASONS } from '../../core/outcome/status-messages.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiServerOutage } from '../../kubernetes/errors.ts';
import type { WithTemporal } from '../connections.ts';
import { readWorkload } from '../workload/adapters.ts';
import type { WorkloadKey, WorkloadView } from '../workload/view.ts';
import { type RolloutLookup, readRollout } from './overview.ts';

export interface Observation {
  workload: WorkloadView;
  outcome: RolloutOutcome;
}

export interface FollowPorts {
  observe(): Promise<Observation>;
  readRollout(workload: WorkloadView): Promise<RolloutLookup>;
  onProgress(outcome: RolloutOutcome): void;
  sleep(ms: number): Promise<void>;
  monotonicMs(): number;
}

/** An outcome that is still `progressing` means that the time is up. */
export interface FollowResult extends Observation {
  /** Present if the rollout workflow was asked about the outcome. */
  rollout?: RolloutLookup;
}

const POLL_INTERVAL_MS = 500;
/** Longer than the 5 s that the controller may leave between two status writes after a command. */
const SETTLE_MS = 6_000;

/** Runs `followRollout` on a cluster. Temporal is needed only to confirm a pause or a failure. */
export function waitForRollout(
  client: KubernetesClient,
  withTemporal: WithTemporal,
  key: WorkloadKey,
  { timeoutMs, onProgress }: { timeoutMs: number; onProgress: FollowPorts['onProgress'] },
): Promise<FollowResult> {
  const ports: FollowPorts = {
    async observe() {
      const { workload, judgeRollout } = await readWorkload(client, key);
      return { workload, outcome: judgeRollout() };
    },
    readRollout: (workload) =>
      withTemporal(async (temporal) =>
        typeof temporal === 'string'
          ? { from: 'status', why: temporal }
          : await readRollout(temporal, client, workload),
      ),
    onProgress,
    sleep: (ms) => delay(ms),
    monotonicMs: () => performance.now(),
  };
  return followRollout(ports, timeoutMs);
}

/**
 * A command such as `resume` or `retry` does not change the generation, so the status may still show the pause or
 * failure that it has ended. Such an outcome counts once the rollout workflow confirms it, or else once it has lasted.
 * @throws if the first read fails, or a later one fails for another reason than an outage.
 */
export async function followRollout(ports: FollowPorts, timeoutMs: number): Promise<FollowResult> {
  const deadlineMs = ports.monotonicMs() + timeoutMs;
  let last = await ports.observe();
  const template = canonicalJson(last.workload.spec.template);
  let suspect: { reason: string; sinceMs: number; rollout?: RolloutLookup } | undefined;
  for (; ; last = await observeAgain(ports, last)) {
    const { workload, outcome } = last;
    if (canonicalJson(workload.spec.template) !== template) return { workload, outcome: SUPERSEDED };
    if (outcome.state === 'completed' || (outcome.state !== 'progressing' && outcome.isFromSpec)) return last;
    if (outcome.state === 'progressing') {
      suspect = undefined;
      ports.onProgress(outcome);
    } else {
      if (suspect?.reason !== outcome.reason) suspect = { reason: outcome.reason, sinceMs: ports.monotonicMs() };
      // Without Temporal, every attempt would wait for its timeout.
      if (HALTED_ROLLOUT_REASONS.has(outcome.reason) && suspect.rollout?.from !== 'status')
        suspect.rollout = await ports.readRollout(workload);
      const isConfirmed = confirms(suspect.rollout, last);
      const hasLasted = ports.monotonicMs() >= Math.min(suspect.sinceMs + SETTLE_MS, deadlineMs);
      if (isConfirmed ?? hasLasted) return { ...last, rollout: suspect.rollout };
      if (isConfirmed === false) last = { workload, outcome: OUTDATED };
    }
    const leftMs = deadlineMs - ports.monotonicMs();
    if (leftMs <= 0) return last;
    await ports.sleep(Math.min(POLL_INTERVAL_MS, leftMs));
  }
}

const SUPERSEDED: RolloutOutcome = {
  state: 'failed',
  reason: 'Superseded',
  message: 'spec.template was changed again before the rollout completed',
};
const OUTDATED: RolloutOutcome = { ...NOT_OBSERVED, message: 'Waiting for the status to catch up with the rollout' };

async function observeAgain(ports: FollowPorts, { workload }: Observation): Promise<Observation> {
  try {
    return await ports.observe();
  } catch (error) {
    if (!isApiServerOutage(error)) throw error;
    return { workload, outcome: { ...NOT_OBSERVED, message: `The status cannot be read: ${formatErrorLine(error)}` } };
  }
}

/** Undefined if the workflow's state is unknown. */
function confirms(rollout: RolloutLookup | undefined, { workload, outcome }: Observation): boolean | undefined {
  const { updateRevision, currentStepIndex } = workload.status ?? {};
  if (rollout?.from === 'result')
    return rollout.result.outcome === 'Completed' && rollout.result.toRevision === updateRevision ? false : undefined;
  if (rollout?.from !== 'run') return undefined;
  const { view, toRevision } = rollout.report;
  if (toRevision !== updateRevision) return false;
  if (outcome.reason === 'RolloutAborted') return view.phase === 'Aborted';
  const reason = outcome.reason === 'HookFailed' ? 'PausedByStepBasedHook' : outcome.reason;
  return view.pause?.reason === reason && view.stepIndex === (currentStepIndex ?? view.stepIndex);
}
