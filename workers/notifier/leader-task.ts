/**
 * Runs a status loop for each Notifier, and an event watch for each namespace that has one. Other namespaces cost
 * nothing, and an event cannot reach a Notifier outside its own.
 */
import { NAMESPACE_INDEX } from '../../activities/ports.ts';
import type { Notifier } from '../../crds/notifier.ts';
import { ApiServerProber } from '../../kubernetes/server-health.ts';
import { type EventWatch, type EventWatchPorts, watchEvents } from './event-watch.ts';
import { runStatusLoop, type StatusPorts } from './status-loop.ts';

/** Returns the function that stops it. */
export function startNotifying(ports: StatusPorts & EventWatchPorts): () => void {
  const prober = new ApiServerProber(ports.client);
  const watches = new Map<string, EventWatch>();
  const loops = new Map<string, AbortController>();
  const start = ({ metadata: { namespace = '', uid = '' } }: Notifier): void => {
    const watch = watches.get(namespace) ?? watchEvents(ports, namespace, prober);
    const loop = new AbortController();
    watches.set(namespace, watch);
    loops.get(uid)?.abort();
    loops.set(uid, loop);
    void runStatusLoop(ports, uid, watch, loop.signal);
  };
  const stop = ({ metadata: { namespace = '', uid = '' } }: Notifier): void => {
    loops.get(uid)?.abort();
    loops.delete(uid);
    if (ports.notifiers.byIndex(NAMESPACE_INDEX, namespace).length > 0) return;
    watches.get(namespace)?.stop();
    watches.delete(namespace);
  };
  const unsubscribe = ports.notifiers.onChange((change) => {
    const { kind, object } = change;
    if (kind === 'deleted') stop(object);
    else if (kind === 'added' || change.previous.metadata.generation !== object.metadata.generation) start(object);
  });
  for (const notifier of ports.notifiers.list()) start(notifier);
  return () => {
    unsubscribe();
    for (const loop of loops.values()) loop.abort();
    for (const watch of watches.values()) watch.stop();
  };
}
