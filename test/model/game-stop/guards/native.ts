/** Kubernetes' controllers of Deployments, ReplicaSets and StatefulSets, as far as they create and delete pods. */

import { isDeepStrictEqual } from 'node:util';
import { isReady } from '../../../../core/pods/predicates.ts';
import { controllerOf, controllerReferenceTo } from '../../../../core/util/ownership.ts';
import type { ReplicaSet, StatefulSet } from '../../../../crds/deployment.ts';
import type { KubernetesObject, Pod, PodTemplateSpec } from '../../../../crds/kubernetes.ts';
import { pods as podType } from '../../../../kubernetes/resource-types.ts';
import { iso } from '../../../support/fixtures/pods.ts';
import { merge } from '../../../support/strategic-merge.ts';
import { hasEnded } from '../containers.ts';
import { buildRevisions } from '../manifests.ts';
import type { World } from '../world.ts';
import { isRefusedByWorldPolicy } from './api-server.ts';
import type { GuardDraw } from './draw.ts';
import { ROUTER } from './router.ts';

type Owner = ReplicaSet | StatefulSet;

const REVISION = 'deployment.kubernetes.io/revision';
const DESIRED = 'deployment.kubernetes.io/desired-replicas';
const PACES = {
  surge: { maxSurge: 1, maxUnavailable: 0 },
  unavailable: { maxSurge: 0, maxUnavailable: 1 },
  both: { maxSurge: 1, maxUnavailable: 1 },
};
/** The backoff begins at 5 ms, so its first retries are over within one step. */
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 1_000_000;

export const versionOf = ({ metadata: { labels = {} } }: Pod): number =>
  Number(labels['pod-template-hash'] ?? labels['controller-revision-hash']);
/** With as many characters as Kubernetes gives a hash and a random suffix. */
const generateName = (replicaSet: string, count: number): string =>
  `world-${replicaSet.slice('world-'.length).padEnd(5, 'x')}-${String(count).padStart(5, '0')}`;
const ordinalOf = ({ metadata }: Pod): number => Number(metadata.name.split('-').at(-1));
const sum = (numbers: number[]): number => numbers.reduce((total, each) => total + each, 0);

export class NativeControllers {
  /** Of the template. A restart is a version like any other. */
  version = 0;
  replicas: number;
  /** The workload and its ReplicaSets are deleted. */
  isPruned = false;
  /** Is called before each pod is stored. */
  onCreate = (_name: string): void => {};
  readonly #world: World;
  readonly #draw: GuardDraw;
  /** When each owner is synced next, by its name. */
  readonly #queue = new Map<string, { changed?: boolean; retryAtMs?: number; failures: number }>();
  readonly #revisions;
  #revision = 0;
  #created = 0;
  #events = 0;
  /** What the workload's last sync has seen. */
  #seen = '';

  constructor(world: World, draw: GuardDraw) {
    this.#world = world;
    this.#draw = draw;
    this.#revisions = buildRevisions(world.draw);
    this.replicas = draw.replicas;
    world.api.server.listeners.push((plural, _, object) => {
      const name = plural === 'pods' ? controllerOf(object)?.name : object.metadata.name;
      if (!name || !['pods', 'replicasets', 'statefulsets'].includes(plural)) return;
      this.#queue.set(name, { failures: 0, ...this.#queue.get(name), changed: true });
      this.#events += 1;
    });
  }

  get isStatefulSet(): boolean {
    return this.#draw.owner === 'OrderedReady' || this.#draw.owner === 'Parallel';
  }

  get isDone(): boolean {
    const { pods } = this.#world.api;
    return pods.length === (this.isPruned ? 0 : this.replicas) && pods.every((pod) => versionOf(pod) === this.version);
  }

  get user(): string {
    return `system:serviceaccount:kube-system:${this.isStatefulSet ? 'statefulset' : 'replicaset'}-controller`;
  }

  prune(): void {
    this.isPruned = true;
    for (const name of ['world', ...this.#owners.map(({ metadata }) => metadata.name)])
      this.#world.api.objects.delete(name);
  }

  /** `remove` sends a DELETE, and tells whether it has succeeded. */
  async step(remove: (pod: Pod) => Promise<boolean>): Promise<void> {
    const { nowMs } = this.#world.api;
    if (this.isPruned) return;
    const seen = `${this.version} ${this.replicas} ${this.#events}`;
    if (seen !== this.#seen && this.isStatefulSet) this.#write('StatefulSet', 'world', { spec: this.#buildSpec() });
    else if (seen !== this.#seen) this.#syncDeployment();
    this.#seen = seen;
    for (const owner of this.#owners) {
      const entry = this.#queue.get(owner.metadata.name)!;
      const isDue = (entry.retryAtMs ?? Number.POSITIVE_INFINITY) <= nowMs;
      if (!entry.changed && !isDue) continue;
      Object.assign(entry, { changed: false }, isDue && { retryAtMs: undefined });
      const hasFailed = await this.#sync(owner, remove);
      const latest = this.#queue.get(owner.metadata.name)!;
      if (hasFailed) latest.retryAtMs ??= nowMs + Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** latest.failures);
      latest.failures = hasFailed ? latest.failures + 1 : 0;
    }
  }

  /** Every owner that wants a pod waits for its next retry. */
  get isBackingOff(): boolean {
    const wanting = this.#owners.filter(({ spec }) => spec.replicas > 0);
    return (
      wanting.length > 0 && wanting.every(({ metadata }) => this.#queue.get(metadata.name)?.retryAtMs !== undefined)
    );
  }

  /** Whether its owner would delete the pod for its version, and not for the number of replicas. */
  isUpdate(pod: Pod): boolean {
    const isKept = this.isStatefulSet ? ordinalOf(pod) < this.replicas : this.replicas > 0;
    return isKept && !this.isPruned && versionOf(pod) !== this.version;
  }

  /** The pods that a sync would delete now. */
  listDoomed(): Pod[] {
    return this.#owners.flatMap((owner) => this.#chooseDoomed(owner));
  }

  /** Whether its owner has too many pods, or must replace it sooner or later. That lasts until the owner's next sync. */
  isAtRisk(pod: Pod): boolean {
    if (this.isPruned) return true;
    const owner = this.#world.api.objects.get(controllerOf(pod)!.name) as Owner;
    const { replicas } = owner.spec;
    if (!this.isStatefulSet) return Math.max(this.#podsOf(owner).length, owner.status?.replicas ?? 0) > replicas;
    const versions = [this.version, Number((owner as StatefulSet).status?.updateRevision)];
    return ordinalOf(pod) >= replicas || versions.some((version) => version !== versionOf(pod));
  }

  get #owners(): Owner[] {
    const all = this.#world.api.list<Owner>(this.isStatefulSet ? 'StatefulSet' : 'ReplicaSet');
    return all.filter(({ metadata }) => metadata.name !== ROUTER);
  }

  #podsOf({ metadata }: KubernetesObject): Pod[] {
    return this.#world.api.pods.filter((pod) => controllerOf(pod)?.name === metadata.name);
  }

  /** Returns whether a request was refused. The status comes last, as in Kubernetes. */
  async #sync(owner: Owner, remove: (pod: Pod) => Promise<boolean>): Promise<boolean> {
    const { name } = owner.metadata;
    const pods = this.#podsOf(owner);
    let hasFailed = false;
    for (const pod of this.#chooseDoomed(owner)) if (!(await remove(pod))) hasFailed = true;
    for (let index = 0; index < owner.spec.replicas; index += 1) {
      const pod = this.isStatefulSet ? pods.find((each) => ordinalOf(each) === index) : pods[index];
      const isMissing = pod === undefined && !(this.isStatefulSet && this.#world.api.objects.has(`${name}-${index}`));
      if (isMissing && !this.isStatefulSet && isRefusedByWorldPolicy(this.#world.api.allPods)) hasFailed = true;
      else if (isMissing)
        this.#create(owner, this.isStatefulSet ? `${name}-${index}` : generateName(name, this.#created++));
      if (this.#draw.owner === 'OrderedReady' && !(pod && isReady(pod))) break;
    }
    const failure = { type: 'ReplicaFailure', status: 'True', lastTransitionTime: iso(this.#world.api.nowMs) };
    const status = this.isStatefulSet
      ? { updateRevision: String(this.version) }
      : { conditions: hasFailed ? [owner.status?.conditions?.[0] ?? failure] : [] };
    this.#write(owner.kind!, name, { status: { ...status, replicas: pods.length } });
    return hasFailed;
  }

  #chooseDoomed(owner: Owner): Pod[] {
    const { replicas } = owner.spec;
    const pods = this.#podsOf(owner);
    if (!this.isStatefulSet) {
      const ranked = pods.toReversed().sort((a, b) => Number(isReady(a)) - Number(isReady(b)));
      return ranked.slice(0, Math.max(0, pods.length - replicas));
    }
    const highestFirst = pods.toSorted((a, b) => ordinalOf(b) - ordinalOf(a));
    const condemned = highestFirst.filter((pod) => ordinalOf(pod) >= replicas);
    const kept = highestFirst.slice(condemned.length);
    const isOrdered = this.#draw.owner === 'OrderedReady';
    if (isOrdered && kept.filter(isReady).length < replicas) return [];
    if (condemned.length > 0) return isOrdered ? condemned.slice(0, 1) : condemned;
    const next = kept.find((pod) => versionOf(pod) !== this.version || !isReady(pod));
    return kept.length === replicas && next && versionOf(next) !== this.version ? [next] : [];
  }

  #create(owner: Owner, name: string): void {
    const { metadata, spec } = owner.spec.template;
    const ownerReferences = [controllerReferenceTo(owner)];
    const claim = { name: 'data', persistentVolumeClaim: { claimName: `data-${name}` } };
    this.onCreate(name);
    this.#world.api.server.create(podType, {
      metadata: { ...metadata, name, namespace: 'default', ownerReferences },
      spec: this.#draw.volume === 'templates' ? { ...spec, volumes: [claim] } : spec,
    } as Pod);
    this.#world.log(`${name} is created with version ${metadata?.labels?.['pod-template-hash'] ?? this.version}`);
  }

  #syncDeployment(): void {
    const { api } = this.#world;
    const isRecreate = this.#draw.owner === 'Recreate';
    const name = `world-v${this.version}`;
    const old = (this.#owners as ReplicaSet[]).filter(({ metadata }) => metadata.name !== name);
    const strategy = isRecreate ? { type: 'Recreate' } : { type: 'RollingUpdate', rollingUpdate: this.#pace };
    const spec = { ...this.#buildSpec(), strategy };
    const deployment = this.#write('Deployment', 'world', { spec });
    if (isRecreate || this.replicas === 0) for (const each of old) this.#scale(each, 0);
    const isWaiting = isRecreate && api.allPods.some((pod) => controllerOf(pod)?.name !== name && !hasEnded(pod));
    if (isWaiting && !api.objects.has(name)) return;
    if (api.objects.get(name)?.metadata.annotations?.[REVISION] !== String(this.#revision)) {
      const annotations = { [REVISION]: String(++this.#revision) };
      const replicas = (api.objects.get(name) as ReplicaSet | undefined)?.spec.replicas ?? 0;
      const metadata = { annotations, labels: { app: 'lobby' }, ownerReferences: [controllerReferenceTo(deployment)] };
      this.#write('ReplicaSet', name, { metadata, spec: { ...this.#buildSpec(), replicas } });
      this.#write('Deployment', 'world', { metadata: { annotations } });
    }
    const latest = api.objects.get(name) as ReplicaSet;
    if (!isRecreate) this.#roll(latest, old);
    else if (!isWaiting) this.#scale(latest, this.replicas);
  }

  get #pace() {
    return PACES[this.#draw.pace];
  }

  /** Like Kubernetes, it counts the surge by `spec.replicas`. So a pod whose deletion is refused does not hold its replacement back. */
  #roll(latest: ReplicaSet, old: ReplicaSet[]): void {
    const countReady = (set: ReplicaSet): number => this.#podsOf(set).filter(isReady).length;
    const total = sum([latest, ...old].map(({ spec }) => spec.replicas));
    const room = Math.max(0, this.replicas + this.#pace.maxSurge - total);
    const size = Math.min(this.replicas, latest.spec.replicas + room);
    this.#scale(latest, size);
    if (size !== latest.spec.replicas) return;
    const minAvailable = Math.max(0, this.replicas - this.#pace.maxUnavailable);
    let allowed = total - minAvailable - Math.max(0, size - countReady(latest));
    let spare = Math.max(0, sum([latest, ...old].map(countReady)) - minAvailable);
    for (const set of old) {
      const unhealthy = Math.max(0, set.spec.replicas - countReady(set));
      const count = Math.max(0, Math.min(allowed, set.spec.replicas, unhealthy + spare));
      [allowed, spare] = [allowed - count, spare - Math.max(0, count - unhealthy)];
      if (count > 0) this.#scale(set, set.spec.replicas - count);
    }
  }

  #scale({ metadata, spec }: ReplicaSet, replicas: number): void {
    if (replicas === 0 && spec.replicas === 0) return;
    const annotations = { [DESIRED]: String(this.replicas) };
    this.#write('ReplicaSet', metadata.name, { metadata: { annotations }, spec: { replicas } });
  }

  #buildSpec(): object {
    const key = this.isStatefulSet ? 'controller-revision-hash' : 'pod-template-hash';
    const labels = { app: 'lobby', [key]: String(this.version) };
    const template = { metadata: { labels }, spec: this.#buildPodSpec() };
    return {
      replicas: this.replicas,
      selector: { matchLabels: this.isStatefulSet ? { app: 'lobby' } : labels },
      template,
    };
  }

  #buildPodSpec(): PodTemplateSpec['spec'] {
    const { spec } = this.#revisions[this.version % this.#revisions.length]!.template;
    if (this.#draw.volume || !hasOneWorld(this.#draw)) return spec;
    return { ...spec, volumes: [{ name: 'settings', persistentVolumeClaim: { claimName: 'world' } }] };
  }

  /** A write that changes nothing causes no event. */
  #write(kind: string, name: string, patch: object): KubernetesObject {
    const { api } = this.#world;
    const stored = api.objects.get(name) ?? { apiVersion: 'apps/v1', kind, metadata: { name, namespace: 'default' } };
    const next = merge(stored, patch, {}) as KubernetesObject;
    return isDeepStrictEqual(next, stored) ? stored : api.update(next);
  }
}

/** The pods of all versions mount the same claim, and so people never ask for a second replica. */
export const hasOneWorld = ({ owner, replicas }: GuardDraw): boolean =>
  owner === 'SharedVolume' || (owner === 'Recreate' && replicas === 1);
