/**
 * The leader warns about servers that were killed at the end of their grace period. It needs no Temporal, and stores
 * nothing: a kill while there is no leader is missed.
 */
import type { RecorderPorts } from '../../activities/ports.ts';
import { getCachedController } from '../../activities/workload/kinds.ts';
import { describeKill, findKill } from '../../core/pods/killed.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';

/** Servers that stop together are killed in the same way, so one Warning stands for this long. */
const QUIET_MS = 60_000;

/** Returns the function that ends the leader's term. */
export function reportKilledServers({ stores, recorder }: Pick<RecorderPorts, 'stores' | 'recorder'>): () => void {
  const warned = new Set<string | undefined>();
  return stores.pods.onChange((change) => {
    const kill = findKill(change.object);
    if (change.kind !== 'modified' || kill === undefined || kill.atMs === findKill(change.previous)?.atMs) return;
    const workload = getCachedController(stores, change.object);
    if (workload === undefined || warned.has(workload.metadata.uid)) return;
    recordWarning(recorder, workload, 'Stop', describeKill(kill));
    warned.add(workload.metadata.uid);
    setTimeout(() => warned.delete(workload.metadata.uid), QUIET_MS).unref();
  });
}
