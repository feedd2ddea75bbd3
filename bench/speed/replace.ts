/** The `replace` row: pods of a healthy workload are deleted one at a time, as by a slow drain. */
import { setTimeout as delay } from 'node:timers/promises';
import { isTerminating } from '../../core/pods/predicates.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { Testbed } from '../contenders.ts';
import { NAMESPACE } from '../workloads.ts';

const DELETIONS = 12;
/** From one replacement's readiness to the next deletion. They vary, so that no timer of a controller stays in step. */
const PAUSES_MS = [2_000, 500, 3_000];

/** Returns the time from each deletion to the creation of its replacement, both as the watch delivers them. */
export async function timeReplacements(testbed: Testbed, replicas: number, image: string): Promise<number[]> {
  const { operator, podWatch } = testbed;
  let seen: { deletedAt?: number; createdAt?: number } = {};
  podWatch.onChange(({ type, object }) => {
    if (type === 'ADDED') seen.createdAt ??= performance.now();
    else if (type === 'DELETED' || isTerminating(object)) seen.deletedAt ??= performance.now();
  });
  const waitsMs: number[] = [];
  for (let count = 0; count < DELETIONS; count++) {
    await delay(PAUSES_MS[count % PAUSES_MS.length]);
    const { items } = await operator.cluster.list(pods, { namespace: NAMESPACE });
    seen = {};
    await operator.cluster.delete(pods, items[count % items.length]?.metadata ?? { name: '' });
    const isReplaced = (): boolean => seen.createdAt !== undefined && podWatch.counts.isRolledOut(replicas, image);
    await podWatch.until('a ready replacement', isReplaced);
    waitsMs.push((seen.createdAt ?? Number.NaN) - (seen.deletedAt ?? Number.NaN));
  }
  testbed.log(`deletion to replacement, ms: ${waitsMs.map((ms) => ms.toFixed(0)).join(', ')}`);
  return waitsMs;
}
