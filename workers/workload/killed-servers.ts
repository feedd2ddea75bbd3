/**
 * The leader warns about servers that were killed at the end of their grace period. It needs no Temporal, and stores
 * nothing: a kill while there is no leader is missed.
 */
import type { RecorderPorts } from '../../activities/ports.ts';
import { getCachedController } from '../../activities/workload/kinds.ts';
import { describeKill, findKill, type Kill } from '../../core/pods/killed.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';

/** A rollout kills every pod in the same way. After a Warning, a workload's kills are collected for this long. */
const QUIET_MS = 60_000;

/** Returns the function that ends the leader's term. */
export function reportKilledServers({ stores, recorder }: Pick<RecorderPorts, 'stores' | 'recorder'>): () => void {
  const collected = new Map<string | undefined, Kill[]>();
  const warn = (workload: GameWorkload, [first, ...others]: Kill[]): void => {
    const { uid } = workload.metadata;
    collected.delete(uid);
    if (first === undefined) return;
    recordWarning(recorder, workload, 'Stop', describeKill(first, others.length));
    const next: Kill[] = [];
    collected.set(uid, next);
    // The timer outlasts the term, because the next leader does not know these kills.
    setTimeout(() => warn(workload, next), QUIET_MS).unref();
  };
  return stores.pods.onChange((change) => {
    if (change.kind !== 'modified') return;
    const kill = findKill(change.object);
    if (kill === undefined || kill.atMs === findKill(change.previous)?.atMs) return;
    const workload = getCachedController(stores, change.object);
    if (workload === undefined) return;
    const waiting = collected.get(workload.metadata.uid);
    if (waiting === undefined) warn(workload, [kill]);
    else if (!waiting.some(({ pod }) => pod === kill.pod)) waiting.push(kill);
  });
}
