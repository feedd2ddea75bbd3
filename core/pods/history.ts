/** Remembers which revision each pod of a workload has run, and when, because Kubernetes keeps no history of pods. */
import type { Pod } from '../../crds/kubernetes.ts';
import type { CanaryPod } from '../hooks/live-arguments.ts';
import { toCanaryPod } from './in-place/running-since.ts';
import { revisionOf } from './predicates.ts';

type Entry = CanaryPod & { revision: string };

export class PodHistory {
  /** Metrics know only the name, so a name that has passed to another revision no longer counts for the earlier one. */
  readonly #byName = new Map<string, Entry>();

  /** Call at each change of the pod, and at its deletion. */
  record(pod: Pod, nowMs: number): void {
    const entry = this.#merge(pod, nowMs);
    this.#byName.set(entry.name, { ...entry, untilMs: Math.min(entry.untilMs, nowMs) });
  }

  /** Adds the pods that are gone to `present`, which has the revision's pods. */
  list(revision: string, present: readonly Pod[], nowMs: number): CanaryPod[] {
    const names = new Set(present.map(({ metadata }) => metadata.name));
    const gone = this.#byName.values().filter((entry) => entry.revision === revision && !names.has(entry.name));
    return [...present.map((pod) => this.#merge(pod, nowMs)), ...gone];
  }

  forgetBefore(atMs: number): void {
    for (const [name, { untilMs }] of this.#byName) if (untilMs < atMs) this.#byName.delete(name);
  }

  #merge(pod: Pod, nowMs: number): Entry {
    const [revision, earlier] = [revisionOf(pod), this.#byName.get(pod.metadata.name)];
    if (earlier === undefined || earlier.revision === revision)
      return { ...toCanaryPod(pod, nowMs, earlier), revision };
    return { ...toCanaryPod(pod, nowMs), isNameReused: true, revision };
  }
}
