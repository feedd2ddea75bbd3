/** A reflector that runs until the test ends, and a record of what it has seen. */
import { onTestFinished } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { type ReflectorOptions, startReflector } from '../../../kubernetes/reflector.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { ApiServerProber } from '../../../kubernetes/server-health.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { eventually } from '../../support/eventually.ts';

/** Returns once the store is fresh. */
export async function reflectPods(client: KubernetesClient, options: Partial<ReflectorOptions<Pod>>) {
  const store = new ObjectStore<Pod>({ indexes: { app: (pod) => [pod.metadata.labels?.app ?? ''] } });
  const changes: string[] = [];
  /** The reasons of the server's error responses. A slow machine can cause other errors at any time. */
  const rejections: string[] = [];
  store.onChange(({ kind, object }) => changes.push(`${kind} ${object.metadata.name}`));
  const reflector = startReflector({
    client,
    type: pods,
    store,
    prober: new ApiServerProber(client),
    onWatchError({ status, reason }) {
      if (status !== undefined && reason !== 'timeout') rejections.push(reason);
    },
    ...options,
  });
  onTestFinished(() => reflector.stop());
  await untilFresh(store);
  return { store, changes, rejections, reflector };
}

export const untilFresh = (store: ObjectStore<Pod>) => eventually('the store is fresh', () => store.isFresh());

/** Unlike `whenReached`, this does not make the reflector relist if the change is slow to arrive. */
export const untilSeen = (store: ObjectStore<Pod>, pod: Pod | undefined) =>
  eventually('the store has the change', () => store.hasReached(pod!.metadata.resourceVersion!));
