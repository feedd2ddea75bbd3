/** Waits, and crashes of the controller. */
import { vi } from 'vitest';
import { type Cluster, POD_GC_MS } from '../cluster.ts';
import type { Actions } from './targets.ts';

/** No controller runs in the time that is skipped, so they first get the moment that they need to see a node go. */
export function passTime({ world }: Cluster, minutes: number) {
  if (Date.now() - world.nodeDeletedAtMs < POD_GC_MS) return undefined;
  vi.setSystemTime(Date.now() + minutes * 60_000);
  return `${minutes} min`;
}

export const TIME_ACTIONS: Actions = {
  // While the controller is down and no VM has booted, no other action of a run may apply.
  wait: [0, () => 'a moment'],
  'wait for the next listing': [1.5, (cluster) => passTime(cluster, 60)],
  'wait for long': [1, (cluster) => passTime(cluster, 60 * (22 + cluster.world.random.below(8)))],
  'crash the controller': [
    2.5,
    ({ controller, world }) => {
      if (!controller.isUp) return undefined;
      controller.writesLeft = 1 + world.random.below(12);
      return `after ${controller.writesLeft} writes`;
    },
  ],
};
