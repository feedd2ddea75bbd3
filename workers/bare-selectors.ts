/** Warns about selectors that have lost a key. The evidence is in the last-applied annotation, which stores do not keep. */
import { findBareSelector } from '../core/util/bare-selectors.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { type EventRecorder, recordWarning } from '../kubernetes/event-recorder.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';
import type { LeaderTask } from './leader/election.ts';
import { warnOnChange } from './warn-on-change.ts';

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
  const warn = (object: T, message: string): void =>
    recordWarning(recorder, object, 'Sync', { reason: 'BareSelector', message });
  return () => warnOnChange(store, (object) => [messages.get(object)], warn);
}
