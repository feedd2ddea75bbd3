/** The product's own reads for a workload with worlds. Only such runs have orphans, claims and the pods of other owners. */
import { ownerIndexes, type Ports } from '../../../activities/ports.ts';
import { planByKind } from '../../../activities/workload/kinds.ts';
import { readOtherPods } from '../../../activities/workload/other-pods.ts';
import {
  createVolumeClaimFinder,
  findTakenNames,
  getCachedRelatedObjects,
  listRelatedObjects,
} from '../../../activities/workload/sources.ts';
import { toRevisions } from '../../../core/revisions/revisions.ts';
import type { PlanInput } from '../../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { controllerRevisions, persistentVolumeClaims } from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { FakeClient } from '../../support/fixtures/fake-client.ts';
import { copyInto } from '../../support/fixtures/other-team.ts';
import type { MemoryApi } from './api.ts';
import type { Connection } from './connection.ts';

const { signal } = new AbortController();

export class Surroundings {
  readonly stores;
  readonly #api: MemoryApi;
  readonly #ports: Ports;

  constructor(api: MemoryApi, connection: Connection) {
    this.#api = api;
    this.stores = {
      pods: connection.pods.store,
      hookRuns: connection.hookRuns.store,
      controllerRevisions: api.server.fill(controllerRevisions, new ObjectStore({ indexes: ownerIndexes })),
      persistentVolumeClaims: api.server.fill(persistentVolumeClaims, new ObjectStore()),
    };
    // A read that fails makes no plan, so these never do.
    const client = new FakeClient(api.server, async (request, handle) => {
      connection.requests.push(request);
      return handle();
    });
    this.#ports = { client, stores: this.stores } as unknown as Ports;
  }

  /** From now on, a second team copies each object, and deletes none. Its old versions leave the fences as they are. */
  addOtherTeam(): void {
    const stores = new Map(Object.entries(this.stores).map(([name, store]) => [name.toLowerCase(), store]));
    this.#api.server.listeners.push((plural, _, object) => {
      if (object.metadata.namespace === undefined) return;
      const copy = copyInto('other-team', object);
      Object.assign(copy.metadata, { uid: `copy-of-${object.metadata.uid}`, resourceVersion: '1' });
      stores.get(plural)?.apply('MODIFIED', copy as never);
    });
  }

  async read(workload: GameWorkload, isCached: boolean) {
    const { stores } = this.#ports;
    const related = isCached
      ? getCachedRelatedObjects(stores, workload)
      : await listRelatedObjects(this.#ports, workload, signal);
    return {
      ...related,
      revisions: toRevisions(related.controllerRevisions),
      takenNames: findTakenNames(stores, workload, related),
      findVolumeClaim: createVolumeClaimFinder(stores, 'default', related),
    };
  }

  async withOtherPods(input: PlanInput): Promise<PlanInput> {
    const otherPods = await readOtherPods(this.#ports, input, signal, () => planByKind(input));
    return otherPods.length === 0 ? input : { ...input, otherPods };
  }
}
