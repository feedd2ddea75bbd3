/** The `slow` part: the history size of a rollout whose pods restart slowly. */
import type { Operator } from '../devstack/operator.ts';
import { SETTLE_TIMEOUT_MS } from './cluster.ts';
import { costBetween, type HistoryCost, readHistoryCost } from './history.ts';
import {
  applyWorkload,
  type BenchWorkloadOptions,
  benchImage,
  changeImage,
  removeWorkload,
  setRestartDelays,
  waitForReady,
} from './workloads.ts';

export interface SlowRollout {
  pods: number;
  longestSeconds: number;
  tookSeconds: number;
  history: HistoryCost;
}

/** Measures the history size of a rollout whose pods have varying restart times, with `maxUnavailable: 10%`. */
export async function measureSlowRollout(
  operator: Operator,
  { kind, pods, longestSeconds }: Pick<BenchWorkloadOptions, 'kind' | 'pods'> & { longestSeconds: number },
  log: (line: string) => void,
): Promise<SlowRollout> {
  const workload: BenchWorkloadOptions = { kind, name: 'slow', pods, maxUnavailable: '10%', type: 'InplaceUpdate' };
  log(`slow rollout: creating ${pods} pods`);
  await applyWorkload(operator, workload);
  await waitForReady(operator, workload, SETTLE_TIMEOUT_MS);
  await setRestartDelays(operator, workload.name, longestSeconds * 1000);
  const before = await readHistoryCost(operator, workload);
  log(`slow rollout: updating ${pods} pods that take up to ${longestSeconds} s each`);
  const started = performance.now();
  await changeImage(operator, workload, benchImage(2));
  await waitForReady(operator, workload, SETTLE_TIMEOUT_MS + (longestSeconds * 1000 * pods) / (pods / 10));
  const tookSeconds = (performance.now() - started) / 1000;
  const history = costBetween(before, await readHistoryCost(operator, workload));
  await removeWorkload(operator, workload, SETTLE_TIMEOUT_MS);
  return { pods, longestSeconds, tookSeconds, history };
}
