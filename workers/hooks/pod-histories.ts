/** Feeds the histories from which a canary's hook learns of the pods that have ended. */
import { once } from 'node:events';
import type { PodHistories } from '../../activities/hooks/pod-histories.ts';
import type { Stores } from '../../activities/ports.ts';

const SWEEP_INTERVAL_MS = 2_000;

export async function recordPodHistories(stores: Stores, histories: PodHistories, signal: AbortSignal): Promise<void> {
  histories.sweep();
  const unsubscribe = stores.pods.onChange(({ object }) => histories.record(object));
  const timer = setInterval(() => histories.sweep(), SWEEP_INTERVAL_MS);
  if (!signal.aborted) await once(signal, 'abort');
  clearInterval(timer);
  unsubscribe();
}
