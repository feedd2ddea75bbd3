/** The leader reconciles the PlayerGuards, each when something that it selects changes. It needs no Temporal. */

import { type EndedPods, rememberEndedPods } from '../../activities/pods/ended-pods.ts';
import type { Logger } from '../../activities/ports.ts';
import { isDraining } from '../../core/admission/drains.ts';
import { isRestartRequested } from '../../core/admission/requests.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { holdsUpdates } from '../../core/guards/saves.ts';
import { DEPENDENCY, dependsOn, guardNameOf, listGuards, nativeOwnerOf, selects } from '../../core/guards/select.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { hasWorldLock } from '../../core/pods/world-lock.ts';
import { hasWorld } from '../../core/pods/worlds.ts';
import { lockOf } from '../../core/restic/claim-lock.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { ServerRecords } from '../players/server-records.ts';
import { type Key, type Queue, startLoop } from '../reconcile-loop.ts';
import type { GuardPorts } from './ports.ts';
import { findTemplate, listSelected } from './read.ts';
import { syncGuard } from './sync.ts';
import { NamespaceWatches } from './watches.ts';
import { UNLOCKED, wakeRefused, wakeSuccessor } from './worlds.ts';

/** Several changes of a guard's pods cause one reconcile. */
const POD_DELAY_MS = 500;
const FIRST_LIST_MS = 200;
const CONCURRENT_GUARDS = 8;
/** Starts the reconciles once the guards have been listed, and after a standby has become active. */
const RESYNC_MS = 1_000;

type TaskPorts = Omit<GuardPorts, 'watched' | 'selectsSinceMs' | 'endedPods'> & {
  players: Pick<ServerRecords, 'onCount'>;
  log: Pick<Logger, 'warn'>;
  isStandby(): boolean;
};

const keyOf = ({ metadata: { namespace, name } }: KubernetesObject): Key => ({ namespace, name });

const keysOf = (guard: PlayerGuard): Key[] =>
  guard.spec.dependencies ? [keyOf(guard), { ...keyOf(guard), name: DEPENDENCY }] : [keyOf(guard)];

function namedBy(object: KubernetesObject): Key[] {
  const name = guardNameOf(object);
  return name === undefined ? [] : [{ namespace: object.metadata.namespace, name }];
}

const describeHolds = (guard: PlayerGuard): string => JSON.stringify([holdsUpdates(guard), guard.status?.pulls]);

const versionsOf = <T>(change: StoreChange<T>): T[] =>
  change.kind === 'modified' ? [change.object, change.previous] : [change.object];

/** Returns the function that ends the leader's term. */
export function runGuards(ports: TaskPorts): () => void {
  const { guardStores, log } = ports;
  const selectors = new Map<string | undefined, { text: string; sinceMs: number }>();
  let watches: NamespaceWatches;
  let endedPods: EndedPods;
  return startLoop({
    log,
    failureMessage: 'failed to reconcile a PlayerGuard; retrying',
    concurrency: CONCURRENT_GUARDS,
    resyncMs: RESYNC_MS,
    // A pod must not lose its guard because that has yet to be listed.
    isEnabled: () => guardStores.guards.isSynced && !ports.isStandby(),
    list: () => [...guardStores.guards.list().flatMap(keysOf), ...guardStores.pods.list().flatMap(namedBy)],
    watch(queue) {
      watches = watchNamespaces(ports, queue);
      endedPods = rememberEndedPods(guardStores.pods, ports.nowMs(), (pod) => {
        const watched = watches.find(pod.metadata.namespace);
        return watched && findTemplate(watched, pod);
      });
      return [
        endedPods.stop,
        () => watches.stopAll(),
        guardStores.guards.onChange(({ kind, object }) => kind === 'deleted' && selectors.delete(object.metadata.uid)),
        ...watchStores(ports, watches, queue),
      ];
    },
    async reconcile(key, signal) {
      if (key.name === UNLOCKED) return void (await wakeRefused(ports, key.namespace, signal));
      const guards = guardStores.guards.in(key.namespace);
      if (!guards.isSynced) return { afterMs: RESYNC_MS };
      const hasGuards = guards.list().length > 0;
      if (hasGuards) watches.start(key.namespace);
      else watches.stop(key.namespace);
      const watched = watches.find(key.namespace);
      const guard = guardStores.guards.get(key);
      const text = guard && formatLabelSelector(guard.spec.selector);
      if (text !== undefined && selectors.get(guard?.metadata.uid)?.text !== text)
        selectors.set(guard?.metadata.uid, { text, sinceMs: ports.nowMs() });
      const selectsSinceMs = ({ metadata }: PlayerGuard): number => selectors.get(metadata.uid)?.sinceMs ?? 0;
      const requeue = await syncGuard({ ...ports, watched, selectsSinceMs, endedPods }, key, signal);
      return hasGuards && watched === undefined ? { afterMs: FIRST_LIST_MS } : requeue;
    },
  });
}

function watchNamespaces(ports: TaskPorts, queue: Queue): NamespaceWatches {
  const addSelecting = ({ metadata }: KubernetesObject, labels?: Record<string, string>): void => {
    for (const guard of ports.guardStores.guards.in(metadata.namespace).list())
      if (selects(guard, labels) || dependsOn(guard, labels))
        for (const key of keysOf(guard)) queue.addAfter(key, POD_DELAY_MS);
  };
  const describe = (pod: Pod): string => JSON.stringify([pod.metadata.labels, controllerOf(pod)?.uid, isActive(pod)]);
  return new NamespaceWatches(ports, {
    // Every other change of a guarded pod comes from the store that has it whole.
    onPod(change) {
      if (hasChanged(change, describe))
        for (const pod of versionsOf(change).filter(nativeOwnerOf)) addSelecting(pod, pod.metadata.labels);
    },
    onWorkload: ({ object }) => addSelecting(object, object.spec.template.metadata?.labels),
  });
}

function watchStores(ports: TaskPorts, watches: NamespaceWatches, queue: Queue): Unsubscribe[] {
  const { stores, guardStores, log } = ports;
  return [
    guardStores.guards.onChange((change) => {
      // The owners must try their deletions again.
      if (change.kind === 'modified' && hasChanged(change, describeHolds)) queue.add(keyOf(change.object));
      if (!hasChanged(change, ({ metadata }) => `${metadata.generation} ${metadata.deletionTimestamp}`)) return;
      const { namespace } = change.object.metadata;
      const guards = guardStores.guards.in(namespace).list();
      const watched = watches.find(namespace);
      const pods = versionsOf(change).flatMap(({ spec }) => (watched ? listSelected(watched, spec.selector) : []));
      const sharing = pods.flatMap((pod) => [...listGuards(guards, pod).map(keyOf), ...namedBy(pod)]);
      [...versionsOf(change).flatMap(keysOf), ...sharing].forEach(queue.add);
    }),
    stores.hookRuns.onChange((change) => {
      if (!hasChanged(change, ({ status }) => status?.phase)) return;
      for (const key of namedBy(change.object)) {
        const guard = guardStores.guards.get(key);
        for (const each of guard ? keysOf(guard) : [key]) {
          // A review deletes a run just before it creates the next, and the status must not show that gap.
          if (change.kind === 'deleted') queue.addAfter(each, POD_DELAY_MS);
          else queue.add(each);
        }
      }
    }),
    stores.hookTemplates.onChange(({ kind, object: { metadata } }) => {
      if (kind === 'modified') return;
      for (const guard of guardStores.guards.in(metadata.namespace).list())
        if (guard.spec.preDeleteHook?.templateName === metadata.name) queue.add(keyOf(guard));
    }),
    guardStores.pods.onChange(({ kind, object }) => {
      // The status must hold the next update before this world's replacement is ready.
      if (!isActive(object) && hasWorld(object)) namedBy(object).forEach(queue.add);
      else for (const key of namedBy(object)) queue.addAfter(key, POD_DELAY_MS);
      if (kind === 'deleted' && isRestartRequested(object))
        wakeSuccessor(ports.client, object).catch((error: unknown) =>
          log.warn({ problem: formatErrorLine(error) }, 'failed to wake a StatefulSet'),
        );
    }),
    ...[stores.pods, guardStores.pods].map((store) =>
      store.onChange((change) => {
        const hasEnded = change.kind === 'deleted' || !hasWorldLock(change.object);
        if (hasEnded && versionsOf(change).some(hasWorldLock))
          queue.addAfter({ ...keyOf(change.object), name: UNLOCKED }, POD_DELAY_MS);
      }),
    ),
    ...[ports.backups ?? []].flat().map((backups) =>
      backups.onChange((change) => {
        if (change.object.spec.claim && hasChanged(change, (backup) => `${backup.status?.reason} ${lockOf(backup)}`))
          for (const guard of guardStores.guards.in(change.object.metadata.namespace).list())
            queue.addAfter(keyOf(guard), POD_DELAY_MS);
      }),
    ),
    stores.nodes.onChange((change) => {
      if (hasChanged(change, isDraining)) guardStores.guards.list().map(keyOf).forEach(queue.add);
    }),
    ports.players.onCount((pod) => namedBy(pod).forEach(queue.add)),
  ];
}
