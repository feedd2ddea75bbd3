/** A namespace on a real API server, synced stores and activity ports. Events are collected in memory. */

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import type { Attempt } from '../../../activities/attempt.ts';
import { WriteLimiter } from '../../../activities/pods/write-limiter.ts';
import type { RecorderPorts } from '../../../activities/ports.ts';
import {
  controllerIndex,
  namespaceIndex,
  podIndexes,
  type Stores,
  workloadIndexes,
} from '../../../activities/ports.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import type { EventNote } from '../../../kubernetes/event-format.ts';
import { type Reflector, startReflector } from '../../../kubernetes/reflector.ts';
import {
  controllerRevisions,
  gameDeployments,
  gameStatefulSets,
  hookRuns,
  hookTemplates,
  nodes,
  persistentVolumeClaims,
  pods,
  type ResourceType,
} from '../../../kubernetes/resource-types.ts';
import { ApiServerProber } from '../../../kubernetes/server-health.ts';
import { ObjectStore, type StoreOptions } from '../../../kubernetes/store.ts';
import { eventually } from '../../support/eventually.ts';
import { startTestCluster } from '../../support/test-cluster.ts';

const execute = promisify(execFile);

export interface ActivityFixture {
  ports: RecorderPorts;
  /** Events recorded so far. Tests may clear the array. */
  events: EventNote[];
  kubectl(...args: string[]): Promise<string>;
  stop(): Promise<void>;
}

export const makeAttempt = (number = 1): Attempt => ({
  number,
  signal: new AbortController().signal,
  heartbeat: () => undefined,
});

/** Wraps `client`, overriding the given methods. */
export const withMethods = (client: KubernetesClient, methods: Partial<KubernetesClient>): KubernetesClient =>
  new Proxy(client, {
    get(target, name) {
      const replaced = methods[name as keyof KubernetesClient];
      if (replaced !== undefined) return replaced;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });

export async function startActivityFixture(): Promise<ActivityFixture> {
  const stack = await startTestCluster();
  const kubectl = async (...args: string[]) =>
    (await execute(stack.binaries.kubectl, ['--kubeconfig', stack.kubeconfig, ...args])).stdout;
  const client = createKubernetesClient({ kubeconfigPath: stack.kubeconfig });
  const { stores, stop } = await startStores(client);
  const notes: EventNote[] = [];
  const ports: RecorderPorts = {
    client,
    stores,
    nowMs: Date.now,
    monotonicMs: () => performance.now(),
    limiter: new WriteLimiter(),
    claimedGates: new Set(),
    newSeed: () => randomBytes(8).toString('hex'),
    log: { info: () => undefined, warn: () => undefined },
    metrics: { moveEnded: () => undefined, planMade: () => undefined },
    recorder: { record: (note) => notes.push(note) },
  };
  return {
    ports,
    events: notes,
    kubectl,
    async stop() {
      await stop();
      await client.close();
      await stack.stop();
    },
  };
}

/** Starts a store and a reflector for each kind, and waits for them to sync. */
async function startStores(client: KubernetesClient): Promise<{ stores: Stores; stop: () => Promise<void> }> {
  const prober = new ApiServerProber(client);
  const reflectors: Reflector[] = [];
  const startStore = <T extends KubernetesObject>(type: ResourceType<T>, indexes: StoreOptions<T>['indexes'] = {}) => {
    const store = new ObjectStore<T>({ indexes });
    reflectors.push(startReflector({ client, type, store, prober }));
    return store;
  };
  const stores = {
    gameDeployments: startStore(gameDeployments, workloadIndexes),
    gameStatefulSets: startStore(gameStatefulSets, workloadIndexes),
    pods: startStore(pods, podIndexes),
    controllerRevisions: startStore(controllerRevisions, controllerIndex),
    hookRuns: startStore(hookRuns, controllerIndex),
    hookTemplates: startStore(hookTemplates, namespaceIndex),
    persistentVolumeClaims: startStore(persistentVolumeClaims, namespaceIndex),
    nodes: startStore(nodes),
  };
  await eventually('the stores are synced', () => Object.values(stores).every((store) => store.isSynced));
  const stop = async () => {
    await Promise.all(reflectors.map((reflector) => reflector.stop()));
  };
  return { stores, stop };
}
