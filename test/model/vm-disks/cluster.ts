/** Kubernetes around one controller: nodes, the scheduler, kubelets, claims, evictions and the namespace's deletion. */

import { randomUUID } from 'node:crypto';
import { diskName, listMountedDisks, rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import * as names from '../../../core/compute-node/names.ts';
import { isGated } from '../../../core/compute-node/pod/cleanup-pod.ts';
import { targetNodeOf } from '../../../core/compute-node/pod/node-affinity.ts';
import { isTerminal, isTerminating } from '../../../core/pods/predicates.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import { CORDON_TAINT } from '../../../core/well-known-keys.ts';
import { type ComputeNode, computeNodeSpecSchema } from '../../../crds/compute/compute-node.ts';
import type {
  ConditionStatus,
  KubernetesObject,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
} from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { nightly, offsite } from '../../support/fixtures/backup-schedules.ts';
import { FakeApiServer } from '../../support/fixtures/fake-api-server.ts';
import { mount, reportNode, runBackupAgent, runCleanup, runVmAgent } from './agents.ts';
import { Controller } from './controller.ts';
import { Copies } from './copies.ts';
import { isCarryPod, runCarryPod } from './data-files.ts';
import { checkReboot, evict } from './drains.ts';
import { checkDeparture, checkProgress } from './fences.ts';
import { checkFirstDisk, destroy, type Loss } from './invariants.ts';
import { checkReplacement } from './rebuilds.ts';
import { runResticPod } from './restic.ts';
import type { Guest, Volume, World } from './world.ts';

export const NAMESPACE = 'default';
const CREDENTIALS = { RESTIC_PASSWORD: 'eA==', AWS_ACCESS_KEY_ID: 'eA==', AWS_SECRET_ACCESS_KEY: 'eA==' };
const ALLOCATABLE = { cpu: '16', memory: '32Gi', pods: '100', [names.DEVICES_RESOURCE]: '100' };
/** How long Kubernetes keeps the pods of a deleted node. */
export const POD_GC_MS = 40_000;
const readiness = (status: ConditionStatus) => ({ conditions: [{ type: 'Ready', status }] });

export interface Machine {
  name: string;
  /** It does not answer, and its node-local disks are gone. Its guests run on until it is fenced. */
  isDead?: boolean;
  /** The effect of its out-of-service taint. */
  isFenced?: 'NoExecute' | 'NoSchedule';
  /** It died without a node-local disk. */
  mayReturn?: boolean;
  /** Those that run, by the UID of their pod. */
  guests: Map<string, Guest>;
  deletedAtMs?: number;
  isShortOfSpace?: boolean;
  /** Like `kubectl drain`, it waits only for the pods that the node had at the cordon. A mere cordon has no `pods`. */
  drain?: { pods?: Pod[]; eventCount: number; staying: Set<Volume> };
  wasDrained?: boolean;
  /** For how long the controller has been up since the drain finished, and since a disk was last taken back. */
  quietTicks: number;
}

class DefaultingApiServer extends FakeApiServer {
  override create<T extends KubernetesObject>(type: types.ResourceType<T>, object: T, options?: object): T {
    const spec = type.kind === 'ComputeNode' && { spec: computeNodeSpecSchema.parse((object as T & ComputeNode).spec) };
    return super.create(type, { ...object, ...spec }, options);
  }
}

export class Cluster {
  readonly world: World;
  readonly name: string;
  readonly api = Object.assign(new DefaultingApiServer(), { newUid: () => randomUUID() });
  readonly controller: Controller;
  readonly machines = new Map<string, Machine>();
  /** The node of each claim whose volume no other node reaches. */
  readonly localClaims = new Map<string, string>();
  hasTakenOver = false;
  /** The namespace stays terminating. */
  keepsNamespaceAway = false;
  /** No node has room for another VM. */
  isFull = false;

  constructor(world: World, name: string) {
    this.world = world;
    this.name = name;
    const copies = world.copies && new Copies(world, this.api);
    this.controller = new Controller(this.api, {
      clusterUid: name,
      namespaces: world.copies === 'unlisted' ? [NAMESPACE] : undefined,
      route: (client) => copies?.route(client) ?? client,
      log: (line) => world.log(`    ${name}: ${line}`),
      onVmWritten: (before, after) => {
        const { placement } = after.status ?? {};
        if (placement) world.guestOf(after).root = diskName(rootDiskOf(after, placement));
        if (placement && !before.status?.placement) checkFirstDisk(this, after);
        const taken =
          placement?.state === 'Bound' && after.spec.image && after.status?.diskOrigin && this.volumeOf(after);
        if (taken && before.status?.placement?.state === 'Reserved') taken.guest = world.guestOf(after);
        checkDeparture(this, before, after);
        checkReboot(this, before, after);
        checkReplacement(this, before, after);
      },
      onEvent(event, isDropped) {
        world.events.push({ ...event, cluster: name, isDropped });
        world.log(
          `    ${name}: ${isDropped ? 'dropped ' : ''}${event.type} ${event.reason} ${event.regarding.name}: ${event.note}`,
        );
      },
    });
    copies?.start();
    this.api.create(types.namespaces, { metadata: { name: names.SYSTEM_NAMESPACE } });
    this.#applyManifests();
    for (let count = 0; count < 3; count++) this.addNode();
  }

  get isNamespaceTerminating() {
    return isTerminating(this.api.get(types.namespaces, { name: NAMESPACE }));
  }

  #applyManifests() {
    const { api } = this;
    api.create(types.namespaces, { metadata: { name: NAMESPACE, finalizers: ['kubernetes'] } });
    api.create(types.secrets, { metadata: { namespace: NAMESPACE, name: 'offsite' }, data: CREDENTIALS });
    api.create(types.computeBackupRepositories, offsite());
    api.create(types.computeBackupSchedules, nightly({ cron: '* * * * *', keep: { last: 1 } }));
  }

  addNode() {
    const name = `${this.name}-${String(this.machines.size + 1).padStart(2, '0')}`;
    this.machines.set(name, { name, quietTicks: 0, guests: new Map() });
    const status = { ...readiness('True'), allocatable: this.#allocatable };
    this.api.create(types.nodes, { metadata: { name }, spec: {}, status });
    const containerOf = (container: string) => [{ name: container, image: container }];
    const { metadata } = this.api.create(types.pods, {
      metadata: { namespace: names.SYSTEM_NAMESPACE, name, labels: { [names.NODE_AGENT_LABEL]: 'true' } },
      spec: { nodeName: name, initContainers: containerOf('vm'), containers: containerOf('agent') },
    } as Pod);
    this.api.update(types.pods, metadata, { status: { phase: 'Running', ...readiness('True') } });
  }

  get #allocatable() {
    return { ...ALLOCATABLE, memory: this.isFull ? '1Mi' : ALLOCATABLE.memory };
  }

  setFull(isFull: boolean) {
    this.isFull = isFull;
    for (const { metadata } of this.api.list(types.nodes))
      this.api.update(types.nodes, metadata, { status: { allocatable: this.#allocatable } });
  }

  /** A claim of the user. With `node`, its volume is local. */
  createClaim(node?: string) {
    const metadata = { namespace: NAMESPACE, name: `claim-${this.api.version}` };
    if (node !== undefined) this.localClaims.set(metadata.name, node);
    const accessModes = [node === undefined ? 'ReadWriteMany' : 'ReadWriteOnce'];
    const spec = { accessModes, resources: { requests: { storage: '2Gi' } } };
    this.#advanceClaim(this.api.create(types.persistentVolumeClaims, { metadata, spec }));
    return metadata.name;
  }

  volumeOf(vm: ComputeNode) {
    const name = vm.status?.placement && diskName(rootDiskOf(vm, vm.status.placement));
    return this.world.listVolumes(this.name).find((each) => each.name === name);
  }

  listPodsOn(node: string) {
    return this.api.list(types.pods).filter(({ spec }) => spec.nodeName === node);
  }

  /** Another machine takes its place. */
  powerOff(machine: Machine, loss: Loss) {
    const { name } = machine;
    // An erasure that was ordered while this node had a copy counts as done.
    for (const pod of this.api.list(types.pods))
      if (pod.metadata.name.startsWith('disk-cleanup-')) void this.#advancePod(pod);
    Object.assign(machine, {
      isDead: true,
      drain: undefined,
      mayReturn: !this.world.listVolumes(this.name, name).length,
    });
    // The taint says that the machine is being switched off.
    if (machine.isFenced) machine.guests.clear();
    for (const volume of this.world.listVolumes(this.name, name)) destroy(this, volume, loss);
    this.api.update(types.nodes, { name }, { status: readiness('Unknown') });
    for (const pod of this.listPodsOn(name)) this.api.update(types.pods, pod.metadata, { status: readiness('False') });
    this.addNode();
  }

  /** The guests whose pods are still there boot again. */
  powerOn(machine: Machine) {
    const { api } = this;
    machine.isDead = false;
    machine.guests.clear();
    api.update(types.nodes, machine, { spec: { unschedulable: null }, status: readiness('True') });
    const metadata = { annotations: { [names.POWER_STATUS_ANNOTATION]: null } };
    for (const pod of this.listPodsOn(machine.name)) api.update(types.pods, pod.metadata, { metadata });
    // A VM's pod is ready only once its guest runs.
    api.update(types.pods, { namespace: names.SYSTEM_NAMESPACE, name: machine.name }, { status: readiness('True') });
  }

  /** Without an effect, this removes the taint. Whoever taints a dead machine has switched it off. */
  setFence(machine: Machine, effect: Machine['isFenced']) {
    machine.isFenced = effect;
    if (effect && machine.isDead) machine.guests.clear();
    const taints = effect ? [{ key: names.OUT_OF_SERVICE_TAINT, effect }] : null;
    this.api.update(types.nodes, machine, { spec: { taints } });
  }

  deleteNode(machine: Machine) {
    this.api.delete(types.nodes, machine);
    machine.deletedAtMs = Date.now();
    this.world.nodeDeletedAtMs = Date.now();
  }

  async tick() {
    for (const pod of this.api.list(types.pods)) if (this.world.random.chance(0.8)) await this.#advancePod(pod);
    for (const claim of this.api.list(types.persistentVolumeClaims)) this.#advanceClaim(claim);
    for (const volume of this.api.list(types.persistentVolumes)) this.#reclaim(volume);
    for (const machine of this.machines.values()) {
      if (!machine.isDead) reportNode(this, machine);
      evict(this, machine);
      const isQuiet = machine.drain?.pods?.length === 0 && this.controller.isUp;
      machine.quietTicks = isQuiet ? machine.quietTicks + 1 : 0;
    }
    if (this.isNamespaceTerminating) this.#emptyNamespace();
    checkProgress(this);
  }

  async #advancePod(pod: Pod) {
    const { nodeName } = pod.spec;
    if (nodeName === undefined) return this.#schedule(pod);
    const { isDead, isFenced, guests, deletedAtMs = Date.now() } = this.machines.get(nodeName)!;
    if (isTerminating(pod) && !isDead) guests.delete(pod.metadata.uid!);
    if (Date.now() - deletedAtMs >= POD_GC_MS || (isTerminating(pod) && (!isDead || isFenced)))
      this.api.delete(types.pods, pod.metadata, { gracePeriodSeconds: 0 });
    else if (isFenced === 'NoExecute' && pod.metadata.namespace === NAMESPACE)
      this.api.delete(types.pods, pod.metadata);
    else if (!isDead && !isTerminal(pod) && !pod.metadata.labels?.[names.NODE_AGENT_LABEL]) await this.#run(pod);
  }

  #run(pod: Pod) {
    const { namespace, labels } = pod.metadata;
    if (labels?.[names.HOLD_LABEL] !== undefined) return;
    if (namespace === names.SYSTEM_NAMESPACE && labels?.[names.NAME_LABEL] === undefined) return runCleanup(this, pod);
    if (isCarryPod(pod)) return runCarryPod(this, pod);
    const isRestic = labels?.[REPOSITORY_LABEL] !== undefined;
    const isVm = !isRestic && labels?.[BACKUP_LABEL] === undefined;
    if (pod.status?.phase === 'Running')
      return (isVm ? runVmAgent : isRestic ? runResticPod : runBackupAgent)(this, pod);
    if (isVm) mount(this, pod);
    this.api.update(types.pods, pod.metadata, { status: { phase: 'Running', podIP: '192.0.2.1' } });
  }

  #schedule(pod: Pod) {
    if (isGated(pod)) return;
    const tolerations = (pod.spec.tolerations ?? []) as { key?: string }[];
    const toleratesCordon = tolerations.some(({ key = CORDON_TAINT }) => key === CORDON_TAINT);
    const fitting = [...this.machines.values()].filter(
      ({ name, isDead, isFenced, drain }) =>
        !isDead && !isFenced && (!drain || toleratesCordon) && (targetNodeOf(pod) ?? name) === name,
    );
    const nodeName = this.world.random.pick(fitting)?.name;
    // The scheduler binds a pod's claims first.
    if (nodeName) for (const claim of this.api.list(types.persistentVolumeClaims)) this.#advanceClaim(claim);
    const conditions = [{ type: 'PodScheduled', status: nodeName ? 'True' : 'False', message: 'No node fits' }];
    this.api.update(types.pods, pod.metadata, { spec: { nodeName }, status: { phase: 'Pending', conditions } });
  }

  #advanceClaim({ metadata, spec, status: before }: PersistentVolumeClaim) {
    const { api } = this;
    const { namespace, name, uid = '', deletionTimestamp } = metadata;
    const { volumeName = uid } = spec ?? {};
    if (spec?.volumeName === undefined) {
      const node = this.localClaims.get(name);
      const matchFields = [{ key: 'metadata.name', operator: 'In' as const, values: [node!] }];
      const nodeAffinity = node === undefined ? undefined : { required: { nodeSelectorTerms: [{ matchFields }] } };
      const capacity = spec?.resources?.requests;
      api.create(types.persistentVolumes, {
        metadata: { name: volumeName },
        spec: { nodeAffinity, capacity, claimRef: { namespace, name }, persistentVolumeReclaimPolicy: 'Delete' },
      });
    }
    const volume = api.find(types.persistentVolumes, { name: volumeName });
    const { claimRef } = volume?.spec ?? {};
    if (volume && before?.phase !== 'Bound' && claimRef?.namespace === namespace && claimRef?.uid === undefined) {
      api.update(types.persistentVolumes, volume.metadata, { spec: { claimRef: { uid } }, status: { phase: 'Bound' } });
      const status = { phase: 'Bound', capacity: spec?.resources?.requests };
      const finalizers = ['kubernetes.io/pvc-protection'];
      api.update(types.persistentVolumeClaims, metadata, { metadata: { finalizers }, spec: { volumeName }, status });
      if (spec?.volumeName !== undefined) this.world.seen.push('a volume got a new claim');
    }
    const isMounted = () => api.list(types.pods).some((pod) => listMountedDisks(pod).includes(`${namespace}/${name}`));
    if (deletionTimestamp === undefined || isMounted()) return;
    api.update(types.persistentVolumeClaims, metadata, { metadata: { finalizers: null } });
  }

  #reclaim({ metadata, spec, status }: PersistentVolume) {
    const { api, world } = this;
    const { namespace, name = '', uid } = spec?.claimRef ?? {};
    if (uid === undefined || api.find(types.persistentVolumeClaims, { namespace, name })?.metadata.uid === uid) return;
    if (status?.phase !== 'Released') api.update(types.persistentVolumes, metadata, { status: { phase: 'Released' } });
    if (spec?.persistentVolumeReclaimPolicy === 'Retain') return;
    api.delete(types.persistentVolumes, metadata);
    const volume = world.listVolumes(this.name).find((each) => each.name === name);
    const isUsers = !name.startsWith('vm-');
    if (volume)
      destroy(this, volume, this.isNamespaceTerminating && isUsers ? 'deleted with its namespace' : undefined);
  }

  /** Once the namespace is gone, GitOps creates it again, without the VMs. */
  #emptyNamespace() {
    const contents = Object.values(types)
      .filter((type): type is types.ResourceType => typeof type === 'object' && 'plural' in type)
      .flatMap((type) =>
        this.api.list(type, { namespace: NAMESPACE }).map((each: KubernetesObject) => ({ type, each })),
      );
    for (const { type, each } of contents) this.api.delete(type, each.metadata);
    if (contents.length > 0 || this.keepsNamespaceAway) return;
    this.api.update(types.namespaces, { name: NAMESPACE }, { metadata: { finalizers: null } });
    this.hasTakenOver = false;
    this.#applyManifests();
  }
}
