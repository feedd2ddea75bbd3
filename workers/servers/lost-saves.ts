/**
 * The leader warns about servers that were killed at the end of their grace period, or have failed to save. It needs no
 * Temporal, and stores nothing: an end while there is no leader is missed.
 */
import type { RecorderPorts } from '../../activities/ports.ts';
import { describeLostSave, findLostSave } from '../../core/pods/game-end.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import { findWorkload, type ServerPorts } from '../players/servers.ts';

/** Servers that stop together end in the same way, so one Warning stands for this long. */
const QUIET_MS = 60_000;

/** Returns the function that ends the leader's term. */
export function reportLostSaves(ports: ServerPorts & Pick<RecorderPorts, 'recorder'>): () => void {
  const warned = new Set<string>();
  const onChange = (change: StoreChange<Pod>): void => {
    const end = findLostSave(change.object);
    if (change.kind !== 'modified' || end === undefined || end.atMs === findLostSave(change.previous)?.atMs) return;
    const workload = findWorkload(ports, change.object);
    const key = `${workload?.metadata.uid} ${end.verdict}`;
    if (workload === undefined || warned.has(key)) return;
    recordWarning(ports.recorder, workload, 'Stop', describeLostSave(end));
    warned.add(key);
    setTimeout(() => warned.delete(key), QUIET_MS).unref();
  };
  const subscriptions = [ports.stores.pods.onChange(onChange), ports.guardStores?.pods.onChange(onChange)];
  return () => {
    for (const unsubscribe of subscriptions) unsubscribe?.();
  };
}
