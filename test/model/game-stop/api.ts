/** An API server in memory, which reports each write to a pod before it stores it. */
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import { iso, NOW } from '../../support/fixtures/pods.ts';
import { merge } from '../../support/strategic-merge.ts';

type Ref = { name: string };

const ERRORS = {
  notFound: new ApiError('notFound', { reason: 'notFound', status: 404, sent: true }),
  conflict: new ApiError('conflict', { reason: 'conflict', status: 409, sent: true }),
  alreadyExists: new ApiError('alreadyExists', { reason: 'alreadyExists', status: 409, sent: true }),
};

/** Names are unique across kinds. */
export class MemoryApi {
  nowMs = NOW;
  /** `after` is undefined for a deletion. */
  onPodWrite = (_before: Pod, _after?: Pod): void => {};
  readonly objects = new Map<string, KubernetesObject>();
  #version = 0;

  readonly client = {
    get: async (_: unknown, { name }: Ref) => this.#expect(name),
    create: async (_: unknown, object: KubernetesObject) => {
      if (this.objects.has(object.metadata.name)) throw ERRORS.alreadyExists;
      const metadata = { uid: `uid-${this.#version}`, generation: 1, creationTimestamp: iso(this.nowMs) };
      return this.update(object, { metadata });
    },
    patch: async (_: unknown, { name }: Ref, { body }: { body: KubernetesObject }, options?: { dryRun?: boolean }) => {
      const before = this.#expect(name, body.metadata.resourceVersion);
      const after = merge(before, body) as Pod;
      if (options?.dryRun) return after;
      if (before.kind === 'Pod') this.onPodWrite(before as Pod, after);
      return this.update(after, { metadata: { generation: before.metadata.generation! + Number('spec' in body) } });
    },
    delete: async (_: unknown, { name }: Ref, options?: { resourceVersion?: string }) => {
      const before = this.#expect(name, options?.resourceVersion);
      if (before.kind === 'Pod') this.onPodWrite(before as Pod);
      this.objects.delete(name);
    },
  };

  list<T extends KubernetesObject>(kind: string): T[] {
    return [...this.objects.values()].filter((object): object is T => object.kind === kind);
  }

  get pods(): Pod[] {
    return this.list('Pod');
  }

  /** Stores the object, with no precondition and no report. */
  update<T extends KubernetesObject>(object: T, patch: object = {}): T {
    const stored = merge(object, patch) as T;
    stored.metadata = { ...stored.metadata, resourceVersion: String(++this.#version) };
    this.objects.set(stored.metadata.name, stored);
    return stored;
  }

  #expect(name: string, version?: string): KubernetesObject {
    const found = this.objects.get(name);
    if (found === undefined) throw ERRORS.notFound;
    if (version !== undefined && version !== found.metadata.resourceVersion) throw ERRORS.conflict;
    return found;
  }
}
