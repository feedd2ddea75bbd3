/** Actions other than a canary, for both workload kinds: scale-in, and abort or rollback during a wave. */
import { expect } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { isOf, type StaffedScene } from './fixture.ts';
import type { GameVariant } from './manifests.ts';
import type { Game } from './workload.ts';

const STATEFUL_SET = { kind: 'GameStatefulSet' } as const;
export const ORDERED: GameVariant = { ...STATEFUL_SET, gated: true, strategy: { type: 'RollingUpdate' } };
export const PARALLEL: GameVariant = { ...ORDERED, podManagementPolicy: 'Parallel' };
export const SURGE: GameVariant = { ...PARALLEL, strategy: { type: 'RollingUpdate', maxSurge: 1 } };
export const IN_PLACE: GameVariant = { ...PARALLEL, strategy: { type: 'InplaceUpdate' } };
export const DEPLOYMENT: GameVariant = { gated: true, strategy: { type: 'RollingUpdate' } };

const NO_STEPS = { canary: { steps: [] } };
export const inOneGo = (variant: GameVariant): GameVariant => ({
  ...variant,
  strategy: { ...variant.strategy, ...NO_STEPS },
});

/** Scales in and asserts that no pod was replaced. The audit checker verifies that each deleted pod passed its hook. */
export async function scaleIn(workload: Game): Promise<void> {
  const before = new Set((await workload.pods()).map(({ metadata }) => metadata.uid));
  await workload.scale(2);
  const remaining = await workload.isUp(1);
  expect(remaining.filter(({ metadata }) => !before.has(metadata.uid))).toEqual([]);
  const runs = await workload.hookRuns();
  expect(runs.filter(({ status }) => status?.phase !== 'Successful')).toEqual([]);
}

/** A user action that ends a rollout early. */
export interface Word {
  say: (workload: Game) => Promise<unknown>;
  /** Waits until the interruption has taken effect. */
  end: (workload: Game) => Promise<unknown>;
}

/** Returns the abort and rollback interruptions, and a helper that triggers one during a wave. */
export function wordsOf(chaos: StaffedScene) {
  const signal = (workload: Game) =>
    chaos.scene.temporal('workflow', 'signal', '-w', workload.rolloutId, '--name', 'abort');
  const abort: Word = { say: signal, end: waitForAbort };
  const rollBack: Word = { say: (workload) => workload.setImage(1), end: waitForRollback };

  /** Triggers the interruption right after the n-th pod write commits. The response to that write is dropped. */
  function interruptAfterWrite({ say }: Word, workload: Game, n: number): Promise<void> {
    const triggered = Promise.withResolvers<void>();
    let writes = 0;
    const isNth = (write: WriteRecord) => isOf(write, workload) && write.resource.startsWith('pods') && ++writes === n;
    chaos.operator.proxy.afterCommit(isNth, () => say(workload).then(() => triggered.resolve(), triggered.reject));
    return triggered.promise;
  }

  const inWave =
    (interruption: Word, n = 3) =>
    async (workload: Game): Promise<void> => {
      const triggered = interruptAfterWrite(interruption, workload, n);
      await workload.setImage(2);
      await triggered;
      await interruption.end(workload);
    };
  return { abort, rollBack, inWave };
}

/** Waits until the status reports the abort and every pod has the old image, including pods hit by a late write. */
async function waitForAbort(workload: Game): Promise<void> {
  await workload.isSeen('is back at the old revision', ({ status }) => {
    const progressing = status?.conditions?.find(({ type }) => type === 'Progressing');
    const isOld = status?.updatedReplicas === 0 && status.availableReplicas === workload.replicas;
    return progressing?.reason === 'RolloutAborted' && status?.moving === false && isOld;
  });
  await workload.hasPods(1);
}

/** Polls the result, because the superseded rollout is the latest run until the rollback starts. */
async function waitForRollback(workload: Game): Promise<void> {
  await eventually(`${workload.namespace} is rolled back`, async () => (await workload.result()).outcome, {
    ...{ timeoutMs: 480_000, intervalMs: 500 },
    until: (outcome) => outcome === 'Completed',
  });
  await workload.isUp(1);
}
