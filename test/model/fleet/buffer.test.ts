import { expect, test } from 'vitest';
import { seeds } from '../../support/tier.ts';
import { runWithBadNodes, runWithoutGoodNodes } from './buffer-runs.ts';

/** A pod that is refused for its port can wait five minutes. Its successors may then fail on each of three bad nodes. */
const REFILL_LIMIT_S = 8 * 60;

test('whenever a server could start somewhere, the buffer is full again within a bounded time', () => {
  for (const seed of seeds(300)) {
    const { violations, longestS } = runWithBadNodes(seed, REFILL_LIMIT_S);
    expect(violations, `seed ${seed}`).toEqual([]);
    expect(longestS, `seed ${seed}`).toBeLessThanOrEqual(REFILL_LIMIT_S);
  }
});

test.each(['failing', 'exiting', 'crashing'] as const)(
  'pods are not created in a tight loop if all nodes are %s',
  (fault) => {
    for (const seed of seeds(20)) {
      const { violations, replicas, created, refillS } = runWithoutGoodNodes(seed, fault, true);
      expect(violations, `seed ${seed}`).toEqual([]);
      // The first pods and three full rounds, and then five probes in each of twelve more.
      expect(created, `seed ${seed}`).toBeLessThanOrEqual(4 * replicas + 12 * Math.min(5, replicas));
      expect(refillS, `seed ${seed}`).toBeLessThanOrEqual(REFILL_LIMIT_S);
    }
  },
);

test.each(['cordoned', 'tainted'] as const)('no free server is lost if all nodes are %s', (fault) => {
  for (const seed of seeds(20)) {
    const { violations, replicas, fewestFree, refillS } = runWithoutGoodNodes(seed, fault, false);
    expect({ violations, fewestFree }, `seed ${seed}`).toEqual({ violations: [], fewestFree: replicas });
    expect(refillS, `seed ${seed}`).toBeLessThanOrEqual(30);
  }
});
