/** The slow-rollout benchmark, and helpers shared by all parts. */
import type { Operator } from '../devstack/operator.ts';
import { memoryMib } from './cpu-time.ts';
import { costBetween, type HistoryCost, historyCost } from './history.ts';
import type { Change } from './timing.ts';
import { applyGame, changeImage, type GameOptions, removeGame, slowDown, untilReady } from './workloads.ts';

export interface SlowRollout {
  pods: number;
  longestSeconds: number;
  tookSeconds: number;
  history: HistoryCost;
}

/** Long enough for any part on a slow machine. */
export const PATIENCE_MS = 1_200_000;

export const changeOf = (operator: Operator, workload: GameOptions, apply: () => Promise<void>): Change => ({
  prefix: workload.name,
  pods: workload.pods,
  make: apply,
  untilSettled: () => untilReady(operator, workload, PATIENCE_MS),
  cost: () => historyCost(operator, workload),
});

/** Measures the history size of a rollout whose pods have varying restart times, with `maxUnavailable: 10%`. */
export async function measureSlowRollout(
  operator: Operator,
  { kind, pods, longestSeconds }: Pick<GameOptions, 'kind' | 'pods'> & { longestSeconds: number },
  log: (line: string) => void,
): Promise<SlowRollout> {
  const workload: GameOptions = { kind, name: 'slow', pods, maxUnavailable: '10%' };
  log(`slow rollout: creating ${pods} pods`);
  await applyGame(operator, workload);
  await untilReady(operator, workload, PATIENCE_MS);
  await slowDown(operator, workload.name, longestSeconds * 1000);
  const before = await historyCost(operator, workload);
  log(`slow rollout: updating ${pods} pods that take up to ${longestSeconds} s each`);
  const started = performance.now();
  await changeImage(operator, workload, 'bench/game:2');
  await untilReady(operator, workload, PATIENCE_MS + (longestSeconds * 1000 * pods) / (pods / 10));
  const tookSeconds = (performance.now() - started) / 1000;
  const history = costBetween(before, await historyCost(operator, workload));
  await removeGame(operator, workload, PATIENCE_MS);
  return { pods, longestSeconds, tookSeconds, history };
}

/** Peak resident memory of the controller. Linux only. */
export const peakMemoryMib = ({ controller }: Operator): Promise<number> => memoryMib(controller.pid, 'VmHWM');
