/** The world's access to the fake API server. Names are unique across kinds, and a deleted pod goes at once unless it has a save to make. */
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { FakeApiServer, keyOf } from '../../support/fixtures/fake-api-server.ts';
import { NOW } from '../../support/fixtures/pods.ts';
import { merge } from '../../support/strategic-merge.ts';
import type { PodHistory } from '../fleet/budget.ts';

const TYPES = new Map(Object.values(types).flatMap((each) => ('kind' in each ? [[each.kind, each] as const] : [])));
const typeOf = (kind?: string) => TYPES.get(kind as string) as types.ResourceType;

export class MemoryApi implements PodHistory {
  nowMs = NOW;
  /** Reports each write of Holdfast before it is stored. `after` is undefined for a deletion. */
  onPodWrite = (_before: Pod, _after?: Pod): void => {};
  lingers = (_pod: Pod): boolean => false;
  /** The UIDs of the pods that are no servers of the workload, or no longer. */
  readonly strangers = new Set<string | undefined>();
  readonly server = new FakeApiServer();
  readonly history: PodHistory['history'][number][] = [];
  readonly #byName = new Map<string, KubernetesObject>();

  readonly objects = {
    get: (name: string) => this.#byName.get(name),
    has: (name: string) => this.#byName.has(name),
    delete: (name: string): void => {
      const object = this.#byName.get(name);
      if (object !== undefined) this.server.remove(typeOf(object.kind), object);
    },
    /** For what only a kubelet knows: there is no new resourceVersion, and no watch event. */
    set: (name: string, pod: Pod): void => {
      this.server.objectsOf(types.pods).set(keyOf(pod.metadata), pod);
      this.#byName.set(name, pod);
    },
  };

  constructor() {
    this.server.nowMs = () => this.nowMs;
    this.server.admitPod = (before, after, { dryRun }) => dryRun || this.onPodWrite(before, after);
    this.server.listeners.push((_, event, object) => {
      const { name, deletionTimestamp } = object.metadata;
      if (event === 'DELETED') this.#byName.delete(name);
      else this.#byName.set(name, object);
      const pod = event === 'DELETED' || !this.isServer(object as Pod) ? undefined : (object as Pod);
      if (object.kind === 'Pod') this.history.push({ version: this.version, name, pod });
      const isDue = event !== 'DELETED' && deletionTimestamp !== undefined && !object.metadata.finalizers?.length;
      if (isDue && !(object.kind === 'Pod' && this.lingers(object as Pod))) this.objects.delete(name);
    });
  }

  get version(): number {
    return this.server.version;
  }

  list<T extends KubernetesObject>(kind: string): T[] {
    return [...this.server.objectsOf(typeOf(kind)).values()] as T[];
  }

  /** The workload's game servers that have not been deleted. */
  get pods(): Pod[] {
    return this.allPods.filter((pod) => this.isServer(pod));
  }

  /** Also those that are terminating, the orphans, and the strangers of the namespace. */
  get allPods(): Pod[] {
    return this.list<Pod>('Pod').filter(
      ({ metadata }) => metadata.labels?.app !== 'router' && metadata.namespace !== 'other-team',
    );
  }

  isServer({ metadata }: Pod): boolean {
    return !metadata.deletionTimestamp && metadata.ownerReferences !== undefined && !this.strangers.has(metadata.uid);
  }

  /** Stores the object, with no precondition and no report. */
  update<T extends KubernetesObject>(object: T, patch: object = {}): T {
    return this.server.put(typeOf(object.kind), merge(object, patch) as T) as T;
  }
}
