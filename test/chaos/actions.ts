/** Actions other than a canary, for both workload kinds: scale-in, and abort or rollback during a wave. */
import { expect } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { belongsTo, type ChaosContext } from './fixture.ts';
import type { WorkloadVariant } from './manifests.ts';
import type { ChaosWorkload } from './workload.ts';

const STATEFUL_SET = { kind: 'GameStatefulSet' } as const;
export const ORDERED: WorkloadVariant = {
  ...STATEFUL_SET,
  hasPreDeleteHook: true,
  strategy: { type: 'RollingUpdate' },
};
export const PARALLEL: WorkloadVariant = { ...ORDERED, podManagementPolicy: 'Parallel' };
export const SURGE: WorkloadVariant = { ...PARALLEL, strategy: { type: 'RollingUpdate', maxSurge: 1 } };
export const IN_PLACE: WorkloadVariant = { ...PARALLEL, strategy: { type: 'InplaceUpdate' } };
export const DEPLOYMENT: WorkloadVariant = { hasPreDeleteHook: true, strategy: { type: 'RollingUpdate' } };

const NO_STEPS = { canary: { steps: [] } };
export const withoutSteps = (variant: WorkloadVariant): WorkloadVariant => ({
  ...variant,
  strategy: { ...variant.strategy, ...NO_STEPS },
});

/** Scales in and asserts that no pod was replaced. The audit checker verifies that each deleted pod passed its hook. */
export async function scaleIn(workload: ChaosWorkload): Promise<void> {
  const before = new Set((await workload.pods()).map(({ metadata }) => metadata.uid));
  await workload.scale(2);
  const remaining = await workload.waitUntilSettled(1);
  expect(remaining.filter(({ metadata }) => !before.has(metadata.uid))).toEqual([]);
  const runs = await workload.hookRuns();
  expect(runs.filter(({ status }) => status?.phase !== 'Successful')).toEqual([]);
}

/** A user action that ends a rollout early. */
export interface Interruption {
  trigger: (workload: ChaosWorkload) => Promise<unknown>;
  /** Waits until the interruption has taken effect. */
  waitForEffect: (workload: ChaosWorkload) => Promise<unknown>;
}

/** Returns the abort and rollback interruptions, and a helper that triggers one during a wave. */
export function createInterruptions(chaos: ChaosContext) {
  const signal = (workload: ChaosWorkload) =>
    chaos.fixture.temporal('workflow', 'signal', '-w', workload.rolloutId, '--name', 'abort');
  const abort: Interruption = { trigger: signal, waitForEffect: waitForAbort };
  const rollBack: Interruption = { trigger: (workload) => workload.setImage(1), waitForEffect: waitForRollback };

  /** Triggers the interruption right after the n-th pod write commits. The response to that write is dropped. */
  function interruptAfterWrite({ trigger }: Interruption, workload: ChaosWorkload, n: number): Promise<void> {
    const triggered = Promise.withResolvers<void>();
    let writes = 0;
    const isNth = (write: WriteRecord) =>
      belongsTo(write, workload) && write.resource.startsWith('pods') && ++writes === n;
    chaos.operator.proxy.afterCommit(isNth, () => trigger(workload).then(() => triggered.resolve(), triggered.reject));
    return triggered.promise;
  }

  const inWave =
    (interruption: Interruption, n = 3) =>
    async (workload: ChaosWorkload): Promise<void> => {
      const triggered = interruptAfterWrite(interruption, workload, n);
      await workload.setImage(2);
      await triggered;
      await interruption.waitForEffect(workload);
    };
  return { abort, rollBack, inWave };
}

/** Waits until the status reports the abort and every pod has the old image, including pods hit by a late write. */
async function waitForAbort(workload: ChaosWorkload): Promise<void> {
  await workload.waitFor('is back at the old revision', ({ status }) => {
    const progressing = status?.conditions?.find(({ type }) => type === 'Progressing');
    const isOld = status?.updatedReplicas === 0 && status.availableReplicas === workload.replicas;
    return progressing?.reason === 'RolloutAborted' && status?.moving === false && isOld;
  });
  await workload.waitForPods(1);
}

/** Polls the result, because the superseded rollout is the latest run until the rollback starts. */
async function waitForRollback(workload: ChaosWorkload): Promise<void> {
  await eventually(`${workload.namespace} is rolled back`, async () => (await workload.result()).outcome, {
    until: (outcome) => outcome === 'Completed',
  });
  await workload.waitUntilSettled(1);
}
