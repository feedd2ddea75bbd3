/** Warns about selectors that have lost a key. The evidence is in the last-applied annotation, which stores do not keep. */
import { findBareSelector } from '../core/util/bare-selectors.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { type EventRecorder, recordWarning } from '../kubernetes/event-recorder.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';
import type { LeaderTask } from './leader/election.ts';

const messages = new WeakMap<KubernetesObject, string>();

/** The last step of a store's `trim`. */
export function noteBareSelector<T extends KubernetesObject>(object: T): T {
  const message = messages.get(object) ?? findBareSelector(object);
  if (message !== undefined) messages.set(object, message);
  return object;
}

export function warnAboutBareSelectors<T extends Required<KubernetesObject>>(
  recorder: Pick<EventRecorder, 'record'>,
  store: StoreReader<T>,
): LeaderTask {
  const warn = (object: T, known?: string): void => {
    const message = messages.get(object);
    if (message !== undefined && message !== known)
      recordWarning(recorder, object, 'Sync', { reason: 'BareSelector', message });
  };
  return () => {
    for (const object of store.list()) warn(object);
    return store.onChange((change) => {
      if (change.kind !== 'deleted')
        warn(change.object, change.kind === 'modified' ? messages.get(change.previous) : undefined);
    });
  };
}
