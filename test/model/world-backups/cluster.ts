/** Kubernetes around one world: its nodes, its claim, the lock's admission policy, HookRuns and the garbage collector. */
import { writesToClaim } from '../../../core/backups/worlds/servers.ts';
import { isTerminal as hasEnded } from '../../../core/hooks/phases.ts';
import { NODE_NAME_FIELD } from '../../../core/pods/node-pins.ts';
import { isNodeReady, isTerminating, revisionNameOf } from '../../../core/pods/predicates.ts';
import { type LockMode, lockOf, refuses } from '../../../core/restic/claim-lock.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { offsite } from '../../support/fixtures/backup-schedules.ts';
import { apiError, FakeApiServer } from '../../support/fixtures/fake-api-server.ts';
import { aTemplate } from '../../support/fixtures/hooked-pods.ts';
import { Random } from '../random.ts';
import { Controller } from './controller.ts';
import { advancePod, advanceProcess, type Restic } from './kubelet.ts';
import { CLAIM, CREDENTIALS, HOOK_DEADLINE_SECONDS, HOOKS, type Kind, NAMESPACE, REPOSITORY } from './manifests.ts';
import { Owner } from './owner.ts';
import { describeChange } from './trace.ts';
import { type Game, type Process, World } from './world.ts';

export const TICK_MS = 3_000;
const WRITE_MS = 15;

export interface Setup {
  kind: Kind;
  /** Only one node reaches the volume. */
  isLocal: boolean;
}

export class Cluster {
  readonly api = new FakeApiServer();
  readonly world = new World();
  readonly random: Random;
  readonly controller = new Controller(this);
  readonly owner: Owner;
  /** By the UID of their pod. */
  readonly games = new Map<string, Game>();
  readonly restics = new Map<string, Restic>();
  nowMs = Date.UTC(2026, 0, 1);
  localNode: string | undefined;
  isRepositoryBroken = false;
  failsNextRestore = false;
  hooks: 'pass' | 'fail' | 'hang' = 'pass';
  /** Runs after each request of the controller, and after each step of anything else. */
  afterStep = () => {};
  readonly #isLocal: boolean;

  constructor(seed: number, { kind, isLocal }: Setup) {
    const { api } = this;
    this.random = new Random(seed);
    this.owner = new Owner(this, kind);
    this.#isLocal = isLocal;
    api.nowMs = () => this.nowMs;
    api.mutatePod = (pod) => this.#admit(pod);
    api.listeners.push((plural, event, object) => this.#onChange(plural, event, object));
    api.create(types.namespaces, { metadata: { name: NAMESPACE } });
    for (let count = 0; count < 2; count++) this.addNode();
    api.create(types.secrets, { metadata: { namespace: NAMESPACE, name: REPOSITORY }, data: CREDENTIALS });
    api.put(types.computeBackupRepositories, offsite({}, { listedAt: new Date(this.nowMs).toISOString() }));
    for (const { templateName: name } of Object.values(HOOKS))
      api.create(types.hookTemplates, { ...aTemplate(name), metadata: { namespace: NAMESPACE, name } });
    this.#advanceClaim();
  }

  get claim() {
    return this.api.find(types.persistentVolumeClaims, CLAIM);
  }

  listBackups = () => this.api.list(types.computeNodeBackups);
  listLocks = (mode?: LockMode) =>
    this.listBackups().filter((each) => lockOf(each) && (mode ?? lockOf(each)) === lockOf(each));
  listServers = () => this.api.list(types.pods, { labelSelector: `!${REPOSITORY_LABEL}` });
  listReadyNodes = () => this.api.list(types.nodes).flatMap((node) => (isNodeReady(node) ? node.metadata.name : []));
  listProcesses = (): Process[] => [...this.games.values(), ...this.restics.values()];
  refuses = (revision: string | undefined) => this.listBackups().some((each) => refuses(each, revision));
  isLost = (node: string | undefined) => node !== undefined && !this.listReadyNodes().includes(node);

  findPod({ pod: name, podUid }: Process) {
    const pod = this.api.find(types.pods, { namespace: NAMESPACE, name });
    return pod?.metadata.uid === podUid ? pod : undefined;
  }

  addNode() {
    const { metadata } = this.api.create(types.nodes, { metadata: { name: `node-${this.api.version}` } });
    this.setReady(metadata.name, true);
  }

  setReady(name: string, isReady: boolean) {
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'Unknown' }];
    this.api.update(types.nodes, { name }, { status: { conditions } });
  }

  /** The kubelet starts a game again, and fails the pod of restic. */
  kill(process: Process) {
    const pod = this.findPod(process);
    const wasRestic = this.restics.delete(process.podUid);
    this.games.delete(process.podUid);
    this.world.writers.delete(process);
    if (wasRestic && pod?.status?.phase === 'Running' && !this.isLost(process.node))
      this.api.update(types.pods, pod.metadata, { status: { phase: 'Failed' } });
  }

  async tick(ms = TICK_MS) {
    await this.controller.run();
    for (const act of this.#listActors()) if (this.random.chance(0.85)) this.#run(act);
    this.nowMs += ms;
  }

  actOnce() {
    this.#run(this.random.pick(this.#listActors())!);
  }

  #run(act: () => void) {
    act();
    this.afterStep();
  }

  #listActors() {
    const { api } = this;
    const each = <T extends KubernetesObject>(type: types.ResourceType<T>, act: (object: T) => void) =>
      api.list(type).map(({ metadata }) => () => {
        const object = api.find(type, metadata);
        if (object) act(object);
      });
    return [
      () => this.owner.act(),
      () => this.#advanceClaim(),
      ...each(types.pods, (pod) => this.#collect(pod) || advancePod(this, pod)),
      ...each(types.hookRuns, (run) => this.#runHook(run)),
      ...this.listProcesses().map((process) => () => advanceProcess(this, process)),
    ];
  }

  /** The rule of deploy/manifests/backups.ts. */
  #admit(pod: Pod) {
    const isRefused =
      !pod.metadata.labels?.[REPOSITORY_LABEL] && writesToClaim(pod, CLAIM.name) && this.refuses(revisionNameOf(pod));
    if (isRefused) throw apiError('forbidden');
    return pod;
  }

  /** Deletes the pod of a backup that is gone, and ends one of a node that is gone. Returns whether it has. */
  #collect({ metadata, spec }: Pod) {
    const { api } = this;
    if (spec.nodeName && !api.find(types.nodes, { name: spec.nodeName })) {
      api.update(types.pods, metadata, { status: { phase: 'Failed' } });
      return api.delete(types.pods, metadata, { gracePeriodSeconds: 0 });
    }
    const { kind, uid } = metadata.ownerReferences![0]!;
    const isOrphan =
      kind === types.computeNodeBackups.kind && !this.listBackups().some((each) => each.metadata.uid === uid);
    return isOrphan && !metadata.deletionTimestamp && api.delete(types.pods, metadata);
  }

  /** A hook that fails or hangs may still have reached the game. */
  #runHook({ metadata, status }: HookRun) {
    if (hasEnded(status?.phase) || !this.controller.isUp) return;
    const game = this.games.get(metadata.ownerReferences![0]!.uid);
    const isReached = game !== undefined && !this.isLost(game.node);
    const hasPassed = isReached && this.hooks === 'pass';
    if (isReached && (hasPassed || this.random.chance(0.5))) {
      game.isSaving = !metadata.name.includes('before');
      this.world.save(game);
    }
    const isLate = this.nowMs - Date.parse(metadata.creationTimestamp!) > HOOK_DEADLINE_SECONDS * 1000;
    if (hasPassed || isLate || this.hooks !== 'hang')
      this.api.update(types.hookRuns, metadata, { status: { phase: hasPassed ? 'Successful' : 'Failed' } });
  }

  /** A claim that is gone is created again, with an empty volume. */
  #advanceClaim() {
    const { api, claim } = this;
    if (claim === undefined) return this.#createClaim();
    const isMounted = () =>
      api.list(types.pods).some((pod) => pod.spec.nodeName && pod.metadata.deletionGracePeriodSeconds !== 0);
    if (!isTerminating(claim) || isMounted()) return;
    api.update(types.persistentVolumeClaims, CLAIM, { metadata: { finalizers: null } });
    this.world.replaceVolume();
  }

  #createClaim() {
    const { api } = this;
    const name = `volume-${api.version}`;
    this.localNode = this.#isLocal ? this.listReadyNodes()[0] : undefined;
    const matchFields = [{ key: NODE_NAME_FIELD, operator: 'In' as const, values: [this.localNode!] }];
    const nodeAffinity = this.#isLocal ? { required: { nodeSelectorTerms: [{ matchFields }] } } : undefined;
    api.create(types.persistentVolumes, { metadata: { name }, spec: { nodeAffinity } });
    api.create(types.persistentVolumeClaims, {
      metadata: { ...CLAIM, finalizers: ['kubernetes.io/pvc-protection'] },
      spec: { volumeName: name, accessModes: [this.#isLocal ? 'ReadWriteOnce' : 'ReadWriteMany'] },
    });
  }

  readonly #described = new Map<string | undefined, string>();

  #onChange(plural: string, event: string, object: KubernetesObject) {
    const { world } = this;
    const { name, uid } = object.metadata;
    this.nowMs += WRITE_MS;
    const text = event === 'DELETED' ? 'gone' : describeChange(plural, object);
    if (text !== undefined && text !== this.#described.get(uid)) {
      this.#described.set(uid, text);
      world.log(`    ${new Date(this.nowMs).toISOString().slice(11, 21)} ${name}: ${text}`);
    }
    if (plural !== types.computeNodeBackups.plural) return;
    const backup = object as ComputeNodeBackup;
    const { snapshot, reason, restore, restarts } = backup.status ?? {};
    for (const each of [reason, restore?.reason, restarts?.reason, lockOf(backup)]) if (each) world.seen.add(each);
    if (snapshot && !world.bucket.get(snapshot.id)!.isReported) world.checkBackup(backup);
  }
}
