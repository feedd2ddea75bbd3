/** A fake API server with resourceVersions, compare-and-swap, graceful deletion and a change history for watches. */

import { isScheduled } from '../../core/pods/predicates.ts';
import { READINESS_GATE } from '../../core/well-known-keys.ts';
import type { Condition, Pod } from '../../crds/kubernetes.ts';
import type { Random } from './random.ts';

/** Start time of every simulation. */
export const EPOCH_MS = 1_767_225_600_000;

export type WriteResult = 'ok' | 'conflict' | 'notFound' | 'exists' | 'rejected';

interface Change {
  version: number;
  atMs: number;
  name: string;
  /** Undefined if the pod was removed. */
  pod: Pod | undefined;
}

export interface NodeModel {
  schedule(pod: Pod, random: Random): Pod;
  /** Returns a pod whose containers have just been started as its node leaves it. */
  breakStart(started: Pod): Pod;
  /** Whether the kubelet cannot get the pod any further. */
  isDown(pod: Pod): boolean;
  /** The readiness probe of a native sidecar. */
  passesProbe(pod: Pod): boolean;
}

const toTimestamp = (ms: number): string => new Date(ms).toISOString();

export const withCondition = (pod: Pod, condition: Condition): Pod => ({
  ...pod,
  status: {
    ...pod.status,
    conditions: [...(pod.status?.conditions ?? []).filter(({ type }) => type !== condition.type), condition],
  },
});

export const conditionAt = (
  type: string,
  status: 'True' | 'False',
  ms: number,
  overrides: Partial<Condition> = {},
): Condition => ({
  type,
  status,
  lastTransitionTime: toTimestamp(ms),
  ...overrides,
});

export function getMountedClaims({ spec }: Pod): string[] {
  const volumes = (spec.volumes ?? []) as { persistentVolumeClaim?: { claimName: string } }[];
  return volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
}

export class ModelApi {
  readonly pods = new Map<string, Pod>();
  readonly claims = new Map<string, { isTerminating: boolean }>();
  readonly history: Change[] = [];
  /** Nodes whose kubelets make no progress. */
  readonly unreachableNodes = new Set<string>();
  /** Absent if pods go to any reachable node, and always start. */
  nodeModel?: NodeModel;
  /** When each unreachable node last recovered. */
  readonly #recoveredAtMs = new Map<string, number>();
  hasRefusedPods = false;
  /** The names whose last create was refused. */
  readonly refusedNames = new Set<string>();
  /** False simulates an exhausted quota: every pod create is rejected. */
  admitsPods = true;
  /** `<pod> <image>` of the containers that never become ready, as a version that fails on one zone's data. */
  readonly failing = new Set<string>();
  /** The pod quota. Terminating pods count toward it. */
  maxPods = Number.POSITIVE_INFINITY;
  nowMs = EPOCH_MS;
  #version = 1;

  get version(): number {
    return this.#version;
  }

  /** Stores or removes a pod and records the change. All pod mutations use this method. */
  put(name: string, pod: Pod | undefined): void {
    this.#version += 1;
    const version = String(this.#version);
    const stored = pod && { ...pod, metadata: { ...pod.metadata, resourceVersion: version } };
    if (stored === undefined) this.pods.delete(name);
    else this.pods.set(name, stored);
    this.history.push({ version: this.#version, atMs: this.nowMs, name, pod: stored });
  }

  /** Plays a mutating webhook for new pods. */
  mutatePod = (pod: Pod): Pod => pod;

  create(sent: Pod): WriteResult {
    const pod = this.mutatePod(sent);
    if (this.pods.has(pod.metadata.name)) return 'exists';
    const isRefused = !this.admitsPods || this.pods.size >= this.maxPods;
    this.hasRefusedPods ||= isRefused;
    if (isRefused) {
      this.refusedNames.add(pod.metadata.name);
      return 'rejected';
    }
    this.refusedNames.delete(pod.metadata.name);
    const uid = `${pod.metadata.name}/${this.#version}`;
    const creationTimestamp = toTimestamp(this.nowMs);
    this.put(pod.metadata.name, { ...pod, metadata: { ...pod.metadata, uid, creationTimestamp, generation: 1 } });
    return 'ok';
  }

  /** Applies `change` only if the uid and resourceVersion preconditions match. */
  patch(name: string, expected: { uid: string; resourceVersion: string }, change: (pod: Pod) => Pod): WriteResult {
    const pod = this.pods.get(name);
    if (pod === undefined) return 'notFound';
    if (pod.metadata.uid !== expected.uid || pod.metadata.resourceVersion !== expected.resourceVersion)
      return 'conflict';
    this.put(name, change(pod));
    return 'ok';
  }

  ensureClaims(names: readonly string[]): void {
    for (const name of names) if (!this.claims.has(name)) this.claims.set(name, { isTerminating: false });
  }

  /** Simulates PVC protection: removes terminating claims that no scheduled pod mounts. */
  finalizeClaims(): void {
    if (this.claims.size === 0) return;
    const used = new Set([...this.pods.values()].filter(isScheduled).flatMap(getMountedClaims));
    for (const [name, { isTerminating }] of this.claims) if (isTerminating && !used.has(name)) this.claims.delete(name);
  }

  /** Returns false if the node was already reachable. */
  recoverNode(name: string): boolean {
    const wasUnreachable = this.unreachableNodes.delete(name);
    if (wasUnreachable) this.#recoveredAtMs.set(name, this.nowMs);
    return wasUnreachable;
  }

  /** Whether the node was unreachable at any time after `sinceMs`. */
  wasUnreachableSince(name: string, sinceMs: number): boolean {
    return this.unreachableNodes.has(name) || (this.#recoveredAtMs.get(name) ?? 0) > sinceMs;
  }

  hasClaims = (pod: Pod): boolean =>
    getMountedClaims(pod).every((name) => this.claims.get(name)?.isTerminating === false);

  /**
   * Marks a Running pod as terminating, for the kubelet to remove. Other pods and force deletes are removed
   * immediately.
   */
  delete(name: string, expected: { uid: string; resourceVersion: string }, force = false): WriteResult {
    const pod = this.pods.get(name);
    if (pod === undefined) return 'notFound';
    if (pod.metadata.uid !== expected.uid || pod.metadata.resourceVersion !== expected.resourceVersion)
      return 'conflict';
    if (pod.metadata.deletionTimestamp !== undefined && !force) return 'ok';
    if (pod.status?.phase === 'Running' && !force) {
      this.put(name, { ...pod, metadata: { ...pod.metadata, deletionTimestamp: toTimestamp(this.nowMs) } });
    } else {
      this.put(name, undefined);
    }
    return 'ok';
  }

  openReadinessGate(pod: Pod): Pod {
    return withCondition(pod, conditionAt(READINESS_GATE, 'True', this.nowMs));
  }
}
