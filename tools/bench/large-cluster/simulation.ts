/** The nodes, pods, ReplicaSets and EndpointSlices of the large cluster, and their changes. */
import { newPod } from '../../../core/pods/new-pod.ts';
import { controllerOf } from '../../../core/util/ownership.ts';
import { REVISION_LABEL } from '../../../core/well-known-keys.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { ObjectMeta, OwnerReference, Pod } from '../../../crds/kubernetes.ts';
import type { Simulation } from './api-server.ts';
import { Collection, type SimulatedObject } from './collection.ts';
import { buildNode } from './nodes.ts';
import { createPodFactory, type PodFactory, uidOf } from './pods.ts';
import { buildSlice } from './slices.ts';
import { PODS_PER_WORKLOAD } from './workloads.ts';

/** Their pods have the revision label, so the controller receives them. */
const DAEMON_SETS = 4;
/** The current one, and the default `revisionHistoryLimit`. */
const REPLICA_SETS_PER_DEPLOYMENT = 11;
const OTHER_NAMESPACE = 'other';
/** Of all pods: a churn of 20 pods a second, with five changes in the life of each. */
export const POD_CHANGES_PER_SECOND = 100;
/** The kubelet's default `nodeStatusReportFrequency`. */
const NODE_REPORT_SECONDS = 300;
/** Each pod of that churn becomes ready, and later stops being so. */
const SLICE_CHANGES_PER_SECOND = 40;
const TICK_MS = 100;

const ownedBy = (kind: string, name: string): OwnerReference[] => [
  { apiVersion: 'apps/v1', kind, name, uid: uidOf(name), controller: true, blockOwnerDeletion: true },
];

export class SimulatedCluster implements Simulation {
  readonly collections = {
    pods: new Collection(),
    nodes: new Collection(),
    replicasets: new Collection(),
    endpointslices: new Collection(),
  };
  readonly hasWatchList: boolean;
  readonly #buildPod: PodFactory;
  readonly #nodes: SimulatedObject[];
  readonly #pods: SimulatedObject[] = [];
  readonly #slices: SimulatedObject[] = [];
  /** By the name of the workload. */
  readonly #workloadPods = new Map<string, SimulatedObject[]>();
  readonly #awaitedCreates = new Map<string, () => void>();

  constructor(sample: Pod, size: { nodes: number; pods: number }, workloads: GameDeployment[], hasWatchList: boolean) {
    this.hasWatchList = hasWatchList;
    this.#buildPod = createPodFactory(sample, size.nodes);
    this.#nodes = Array.from({ length: size.nodes }, (_, index) => buildNode(index));
    for (const node of this.#nodes) this.collections.nodes.put(node);
    for (const workload of workloads) this.#addWorkloadPods(workload);
    for (let index = 0; index < DAEMON_SETS * size.nodes && this.#pods.length < size.pods; index += 1) {
      const owner = `daemon-${Math.floor(index / size.nodes)}`;
      const labels = { app: owner, [REVISION_LABEL]: '5d8f7c9b64' };
      const ownerReferences = ownedBy('DaemonSet', owner);
      this.#addPod({ name: `${owner}-${index}`, namespace: OTHER_NAMESPACE, labels, ownerReferences });
    }
    for (let index = 0; this.#pods.length < size.pods; index += 1)
      this.#addDeployment(`web-${index}`, sample, Math.min(PODS_PER_WORKLOAD, size.pods - this.#pods.length));
    for (let index = 0; index < this.#pods.length; index += PODS_PER_WORKLOAD)
      this.#slices.push(buildSlice(this.#pods.slice(index, index + PODS_PER_WORKLOAD)));
    for (const slice of this.#slices) this.collections.endpointslices.put(slice);
  }

  /** The pod runs at once. */
  createPod(pod: Pod): string {
    const created = this.#buildPod(pod.metadata);
    const owner = controllerOf(pod)?.name ?? '';
    this.#workloadPods.get(owner)?.push(created);
    this.#awaitedCreates.get(owner)?.();
    return created.toJson(this.collections.pods.put(created));
  }

  /** Deletes a pod of the workload, and resolves when the controller creates another. */
  losePod(workload: string): Promise<void> {
    this.collections.pods.delete(this.#workloadPods.get(workload)!.shift()!);
    return new Promise((resolve) => this.#awaitedCreates.set(workload, resolve));
  }

  /** Changes an annotation of pods all over the cluster, and lets the nodes report. Returns the function that stops it. */
  startChanges(): () => void {
    const { pods, nodes, endpointslices } = this.collections;
    const startedAt = performance.now();
    let [podChanges, nodeChanges, sliceChanges] = [0, 0, 0];
    const timer = setInterval(() => {
      const seconds = (performance.now() - startedAt) / 1000;
      for (; podChanges < seconds * POD_CHANGES_PER_SECOND; podChanges += 1) {
        // A large prime, which scatters the changes.
        const pod = this.#pods[(podChanges * 104_729) % this.#pods.length]!;
        if (pods.has(pod)) pods.put(pod);
      }
      for (; nodeChanges < (seconds * this.#nodes.length) / NODE_REPORT_SECONDS; nodeChanges += 1)
        nodes.put(this.#nodes[nodeChanges % this.#nodes.length]!);
      for (; sliceChanges < seconds * SLICE_CHANGES_PER_SECOND; sliceChanges += 1)
        endpointslices.put(this.#slices[sliceChanges % this.#slices.length]!);
    }, TICK_MS);
    return () => clearInterval(timer);
  }

  #addPod(metadata: ObjectMeta): SimulatedObject {
    const pod = this.#buildPod(metadata);
    this.#pods.push(pod);
    this.collections.pods.put(pod);
    return pod;
  }

  #addWorkloadPods(workload: GameDeployment): void {
    const { metadata, spec, status } = workload;
    // Only the metadata of the new pod is used.
    const template = { metadata: spec.template.metadata, spec: { containers: [] } };
    const revision = { name: status?.updateRevision ?? '', number: 1, template };
    const add = (_: unknown, index: number) =>
      this.#addPod(newPod(workload, revision, `${metadata.name}-p${String(index).padStart(4, '0')}`).metadata);
    this.#workloadPods.set(metadata.name, Array.from({ length: PODS_PER_WORKLOAD }, add));
  }

  /** Adds its ReplicaSets and pods. The Deployment itself is left out, so that the controller has nothing to sync. */
  #addDeployment(name: string, sample: Pod, pods: number): void {
    const labels = { app: name };
    const common = { namespace: OTHER_NAMESPACE, labels };
    for (let revision = 0; revision < REPLICA_SETS_PER_DEPLOYMENT; revision += 1) {
      const own = { ...common, name: `${name}-${revision}`, ownerReferences: ownedBy('Deployment', name) };
      const toJson = (version: number): string => {
        const metadata = { ...own, uid: uidOf(own.name), resourceVersion: String(version) };
        const [first, ...others] = sample.spec.containers;
        const containers = [{ ...first, image: `bench/${name}:${revision}` }, ...others];
        const template = { metadata: { labels }, spec: { ...sample.spec, containers } };
        const spec = { replicas: revision === 0 ? pods : 0, selector: { matchLabels: labels }, template };
        return JSON.stringify({ kind: 'ReplicaSet', apiVersion: 'apps/v1', metadata, spec, status: {} });
      };
      this.collections.replicasets.put({ ...own, toJson });
    }
    for (let index = 0; index < pods; index += 1)
      this.#addPod({ ...common, name: `${name}-0-${index}`, ownerReferences: ownedBy('ReplicaSet', `${name}-0`) });
  }
}
