/** The ports through which the product's code reaches the world. */
import type { QueryPlayers } from '../../../activities/players/types.ts';
import { isControlledBy } from '../../../core/util/ownership.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import type { EventNote } from '../../../kubernetes/event-format.ts';
import { aStoreStub } from '../../support/fixtures/store-stub.ts';
import type { Acts } from './acts.ts';
import { type Connection, LOST } from './connection.ts';
import type { Surroundings } from './surroundings.ts';
import type { World } from './world.ts';

/** What the parts of Holdfast share. `workload` is replaced with each write. */
export interface Host {
  readonly workload: GameWorkload;
  readonly connection: Connection;
  readonly surroundings: Surroundings;
  readonly acts: Acts;
}

export type ModelPorts = ReturnType<typeof createPorts>;

export function createPorts(world: World, host: Host) {
  const { api, random } = world;
  const { connection, surroundings, acts } = host;
  const workloads = aStoreStub({ get: () => host.workload, getByUid: () => host.workload });
  const byName = { get: ({ name }: { name: string }) => api.objects.get(name) };
  // A cache may still have a pod that is gone.
  const queryPlayers: QueryPlayers = async (query, ...rest) =>
    api.objects.has(query.host) ? world.queryPlayers(query, ...rest) : { problem: 'no reply', isTimeout: true };
  const warn = (fields: { err?: Error; problem?: string }, message: string) => {
    if (fields.err === LOST || (fields.problem && world.faults.has('lostWrites'))) return;
    throw fields.err ?? new Error(`${message}: ${JSON.stringify(fields)}`);
  };
  return {
    client: connection.client,
    stores: {
      ...surroundings.stores,
      hookRuns: { ...byName, in: (namespace: string) => connection.hookRuns.store.in(namespace) },
      nodes: byName,
      gameDeployments: workloads,
      gameStatefulSets: workloads,
    },
    log: { warn },
    recorder: {
      record: ({ action, type, reason, note }: EventNote) =>
        action === 'Stop' && type === 'Warning' && acts.warnings.push(`${reason}: ${note}`),
    },
    nowMs: () => api.nowMs,
    monotonicMs: () => 0,
    newSeed: () => String(random.next()),
    get storeRecord() {
      return world.records?.store;
    },
    queryPlayers,
    players: { query: queryPlayers },
  };
}

/** The pods that the leader's loops would find this workload for. */
export function listCachedPods({ api }: World, { connection, workload }: Host): Pod[] {
  const isOwn = (pod: Pod) => !api.strangers.has(pod.metadata.uid) || isControlledBy(pod, workload.metadata);
  return connection.pods.store.list().filter((pod) => pod.metadata.namespace === 'default' && isOwn(pod));
}

/** The leader's loops try again. A patch for the UID of a replaced pod is invalid. */
export function retryLater(error: unknown): void {
  if (!isApiError(error, 'timeout', 'conflict', 'notFound', 'invalid')) throw error;
}
