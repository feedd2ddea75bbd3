/** Watches Holdfast's events in one namespace. */
import { formatErrorLine } from '../../core/errors.ts';
import { classify } from '../../core/notifier/classify.ts';
import type { RecordedEvent } from '../../core/notifier/types.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { EVENT_SOURCE } from '../../kubernetes/event-format.ts';
import { startReflector } from '../../kubernetes/reflector.ts';
import { events, type ResourceType } from '../../kubernetes/resource-types.ts';
import type { ApiServerProber } from '../../kubernetes/server-health.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import type { FeaturePorts } from '../feature.ts';
import { type DispatchPorts, NotificationDispatcher } from './dispatch.ts';

export type EventWatchPorts = Omit<DispatchPorts, 'client'> & Pick<FeaturePorts, 'client' | 'metrics'>;

export interface EventWatch {
  /** The time of the newest occurrence, or undefined while some may be unseen or have no workflow yet. */
  newestHandledAtMs(): number | undefined;
  stop(): void;
}

/** Most events are about pods and hooks. The store needs only their identity. */
function trimEvent(event: RecordedEvent): RecordedEvent {
  const { namespace, name, uid, resourceVersion } = event.metadata;
  return classify(event) ? event : { metadata: { namespace, name, uid, resourceVersion }, involvedObject: {} };
}

export function watchEvents(ports: EventWatchPorts, namespace: string, prober: ApiServerProber): EventWatch {
  const { client, log, metrics } = ports;
  const stopped = new AbortController();
  const dispatcher = new NotificationDispatcher(ports, namespace, stopped.signal);
  const warn = (error: unknown): void =>
    log.warn({ resource: events.plural, namespace, problem: formatErrorLine(error) }, 'watch failed; retrying');
  const store = new ObjectStore<RecordedEvent>({ trim: trimEvent, onError: warn });
  store.onChange(({ kind, object }) => {
    if (kind !== 'deleted') dispatcher.add(object, !store.isSynced);
  });
  const reflector = startReflector({
    client,
    type: events as ResourceType<RecordedEvent>,
    namespace,
    fieldSelector: `reportingComponent=${EVENT_SOURCE}`,
    store,
    prober,
    // The API server has no watch cache for events. So there is no watch-list, and an idle watch gets no bookmarks,
    // which makes it expire routinely.
    start: 'list',
    onWatchError(error) {
      if (isApiError(error, 'gone', 'expired')) return;
      metrics.watchFailed(events.plural);
      warn(error);
    },
  });
  return {
    newestHandledAtMs: () => (store.isFresh() ? dispatcher.newestHandledAtMs : undefined),
    stop() {
      stopped.abort();
      void reflector.stop();
    },
  };
}
