/** Records every change of the pods, and when each leaves and enters the EndpointSlices. */
import type { EndpointSlice } from '../../../crds/gateway.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { endpointSlices } from '../../../kubernetes/resource-types.ts';
import { type Change, watchChanges } from '../../devstack/watch.ts';
import type { PodWatch } from '../pod-watch.ts';
import { NAMESPACE } from '../workloads.ts';

export interface Moment {
  /** When the watch delivered the change, in epoch milliseconds. */
  atMs: number;
  pod: Pod;
  isGone: boolean;
  /** As a ready endpoint. */
  isInSlice: boolean;
}

export class PodHistory implements Disposable {
  /** By the names of pods. */
  readonly #moments = new Map<string, Moment[]>();
  /** The names of the ready pods, by slice. */
  readonly #slices = new Map<string, (string | undefined)[]>();
  readonly #stopped = new AbortController();
  #failure: Error | undefined;

  /** The namespace must have no pods yet. */
  static async start(cluster: KubernetesClient, podWatch: PodWatch): Promise<PodHistory> {
    const history = new PodHistory();
    podWatch.onChange(({ type, object }) => history.#record(object, type === 'DELETED'));
    const resourceVersion = await cluster.latestVersion(endpointSlices, { namespace: NAMESPACE });
    const options = { namespace: NAMESPACE, resourceVersion, signal: history.#stopped.signal };
    watchChanges(cluster, endpointSlices, options, (change) => history.#applySlice(change)).catch((cause: unknown) => {
      history.#failure = new Error(`the watch of EndpointSlices failed: ${String(cause)}`, { cause });
    });
    return history;
  }

  /** By the names of pods. @throws Error if changes are missing. */
  read(): ReadonlyMap<string, readonly Moment[]> {
    if (this.#failure) throw this.#failure;
    return this.#moments;
  }

  /** Keeps only the existing pods, each with its last moment. */
  forget(): void {
    for (const [name, moments] of this.#moments) {
      if (moments.at(-1)?.isGone) this.#moments.delete(name);
      else this.#moments.set(name, moments.slice(-1));
    }
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }

  #isInSlice({ metadata }: Pod): boolean {
    return this.#slices.values().some((names) => names.includes(metadata.name));
  }

  #record(pod: Pod, isGone: boolean): void {
    const moment = { atMs: Date.now(), pod, isGone, isInSlice: this.#isInSlice(pod) };
    this.#moments.getOrInsert(pod.metadata.name, []).push(moment);
  }

  #applySlice({ type, object: { metadata, endpoints } }: Change<EndpointSlice>): void {
    const ready = (endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready)
      .map(({ targetRef }) => targetRef?.name);
    if (type === 'DELETED') this.#slices.delete(metadata.name);
    else this.#slices.set(metadata.name, ready);
    for (const moments of this.#moments.values()) {
      const { pod, isGone, isInSlice } = moments.at(-1)!;
      if (isInSlice !== this.#isInSlice(pod)) this.#record(pod, isGone);
    }
  }
}
