/** Temporal entry points of the rollout activities. */

import { currentAttempt, withHeartbeat } from '../attempt.ts';
import { storeAllowance } from '../deployment/status.ts';
import type { NewPodsActivities } from '../deployment/types.ts';
import { closeRollout } from './close.ts';
import type { StepHookPorts } from './create-hook-run.ts';
import { listNewPods } from './list-pods.ts';
import { readEvidence } from './read-evidence.ts';
import { type RolloutRuns, startRollout } from './start.ts';
import { cancelStepHookRun, createBackgroundHookRun, createStepHookRun, readHookResult } from './step-hooks.ts';
import type { RolloutActivities, RolloutKey } from './types.ts';

export interface RolloutPorts extends StepHookPorts {
  runs: RolloutRuns;
  /** Terminates the running rollout, unless it proves not to be behind its object. */
  endUnlessCurrent?(key: RolloutKey, attempt: number): Promise<void>;
}

/** `startRollout` runs on the workflow task queue. The others run on the move task queue. */
export function createRolloutActivities(ports: RolloutPorts): RolloutActivities & NewPodsActivities {
  return {
    async startRollout(request) {
      const attempt = currentAttempt();
      return await withHeartbeat(attempt, async () => {
        if (request.isRecovery) await ports.endUnlessCurrent?.(request.key, attempt.number);
        return await startRollout(ports.runs, request, attempt);
      });
    },
    async createStepHookRun(request) {
      const attempt = currentAttempt();
      return await withHeartbeat(attempt, () => createStepHookRun(ports, request, attempt));
    },
    async createBackgroundHookRun(request) {
      const attempt = currentAttempt();
      return await withHeartbeat(attempt, () => createBackgroundHookRun(ports, request, attempt));
    },
    readHookResult: (request) => readHookResult(ports, request, currentAttempt().signal),
    readEvidence: (request) => readEvidence(ports, request, currentAttempt().signal),
    async cancelStepHookRun(request) {
      const attempt = currentAttempt();
      await withHeartbeat(attempt, () => cancelStepHookRun(ports, request, attempt));
    },
    storeAllowance: (request) => storeAllowance(ports, request, currentAttempt().signal),
    listNewPods: (request) => listNewPods(ports, request, currentAttempt().signal),
    async closeRollout(request) {
      const attempt = currentAttempt();
      await withHeartbeat(attempt, () => closeRollout(ports, request, attempt));
    },
  };
}
