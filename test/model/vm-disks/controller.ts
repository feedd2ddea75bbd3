/** The product's activities and leader tasks for one cluster. Only the workflows' loop and the watches are replaced. */

import { setImmediate } from 'node:timers/promises';
import { asyncLocalStorage, type Context } from '@temporalio/activity';
import { vi } from 'vitest';
import { BACKUP_INDEXES } from '../../../activities/backups/indexes.ts';
import type { BackupPorts } from '../../../activities/backups/ports.ts';
import { createRepositoryActivities } from '../../../activities/backups/repository/activities.ts';
import { repositoryNeedsSync } from '../../../activities/backups/repository/sync.ts';
import { createScheduleActivities } from '../../../activities/backups/schedule/activities.ts';
import { createVmActivities } from '../../../activities/compute-node/activities.ts';
import { createVmBackupActivities } from '../../../activities/compute-node/backup/activities.ts';
import { VM_INDEXES } from '../../../activities/compute-node/backup/indexes.ts';
import { ClusterBackups } from '../../../activities/compute-node/backup/objects.ts';
import { toVmSources } from '../../../activities/compute-node/backup/sources.ts';
import { backupNeedsSync } from '../../../activities/compute-node/backup/sync.ts';
import { ClusterCache } from '../../../activities/compute-node/clusters/cache.ts';
import { createErasureActivities } from '../../../activities/compute-node/erasure/activities.ts';
import type { VmPorts } from '../../../activities/compute-node/ports.ts';
import { QemuProvider } from '../../../activities/compute-node/qemu/provider.ts';
import { needsSync } from '../../../activities/compute-node/sync.ts';
import type { VmKey } from '../../../activities/compute-node/types.ts';
import { ResticPods } from '../../../activities/restic/pods.ts';
import type { VmCommand } from '../../../core/compute-node/commands.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { DisruptionBudget } from '../../../crds/gateway.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import type { EventNote } from '../../../kubernetes/event-format.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { syncComputeDisks } from '../../../workers/compute-node/compute-disks.ts';
import type { ErasurePorts } from '../../../workers/compute-node/disk-erasure.ts';
import { createErasureStarter } from '../../../workers/compute-node/erasure-starter.ts';
import { holdNodes } from '../../../workers/compute-node/node-holds.ts';
import type { FakeApiServer } from '../../support/fixtures/fake-api-server.ts';
import { FakeClient, isWrite } from '../../support/fixtures/fake-client.ts';
import { FakeErasures } from '../../support/fixtures/fake-erasures.ts';
import type { Random } from '../random.ts';
import { COPIES } from './copies.ts';

type Activities = Record<string, (key: VmKey) => Promise<{ next?: string }>>;

const CONTEXT = {
  info: { attempt: 1 },
  heartbeat() {},
  cancellationSignal: new AbortController().signal,
} as unknown as Context;
const RESYNC_CHANCE = 0.1;
const CONFIG = {
  policy: { cpuOvercommit: 4, numaThresholdPercent: 100, tieBreak: 'pack' },
  schedulingTimeoutMs: 300_000,
  podAnnotations: [],
};

interface ControllerOptions {
  clusterUid: string;
  namespaces: string[] | undefined;
  route(client: VmPorts['client']): VmPorts['client'];
  /** `isDropped` is true if the process ended between a write and this event. */
  onEvent(event: EventNote, isDropped: boolean): void;
  onVmWritten(before: ComputeNode, after: ComputeNode): void;
  log(line: string): void;
}

export class Controller {
  /** The process ends right after this many more writes, and so before any event that would follow the last. */
  writesLeft = Number.POSITIVE_INFINITY;
  readonly #ports: VmPorts & ErasurePorts;
  readonly erasures = new FakeErasures();
  readonly #activities;
  /** The step that each workflow runs next. Temporal keeps it through a restart. */
  readonly #next = new Map<string, string | undefined>();
  /** The version at which each object was last checked. Checking all of them in every tick would take most of the time. */
  readonly #checked = new Map<string, unknown>();
  readonly #backupPorts: BackupPorts;
  readonly #api: FakeApiServer;
  readonly #log: (line: string) => void;
  #leaderTasks: (() => void)[] = [];

  constructor(api: FakeApiServer, options: ControllerOptions) {
    const isUp = () => this.isUp;
    const client = new FakeClient(api, async (request, handle) => {
      await Promise.resolve();
      if (!isUp()) throw new Error('the process has ended');
      const result = handle();
      if (isWrite(request)) this.writesLeft--;
      return result;
    });
    const ports = createPorts(api, options.route(client), options);
    const erasures = createErasureStarter(() => this.erasures.client);
    const record = (event: EventNote) => options.onEvent(event, !isUp());
    this.#ports = { ...ports, recorder: { record }, erasures } as unknown as VmPorts & ErasurePorts;
    ports.computeNodes.onChange((change) => {
      if (change.kind === 'modified' && change.object.metadata.namespace !== COPIES)
        options.onVmWritten(change.previous, change.object);
    });
    this.#api = api;
    this.#log = options.log;
    this.#backupPorts = {
      ...this.#ports,
      timeoutMs: this.#ports.config.schedulingTimeoutMs,
      local: { uid: this.#ports.clusters.localUid },
      vms: toVmSources(this.#ports),
    } as unknown as BackupPorts;
    this.#activities = {
      ...createVmActivities(this.#ports),
      ...createVmBackupActivities(this.#ports),
      ...createErasureActivities(this.#ports),
      ...createRepositoryActivities(this.#backupPorts),
      ...createScheduleActivities(this.#backupPorts),
    };
    this.restart();
  }

  get isUp() {
    return this.writesLeft > 0;
  }

  restart() {
    for (const stop of this.#leaderTasks) stop();
    this.writesLeft = Number.POSITIVE_INFINITY;
    this.erasures.replay();
    this.#leaderTasks = [syncComputeDisks(this.#ports), holdNodes(this.#ports)];
  }

  /** Lets each workflow that has work run a few activities. */
  async run(random: Random) {
    const ports = this.#ports;
    const advance = async (
      { metadata: { namespace = '', name } }: KubernetesObject,
      sync: string,
      version: unknown,
      isDue: () => boolean,
    ) => {
      if (namespace === COPIES) return;
      const id = `${sync} ${name}`;
      if (!this.#next.get(id) && this.#checked.get(id) === version && !random.chance(RESYNC_CHANCE)) return;
      this.#checked.set(id, version);
      for (let left = 1 + random.below(4); left > 0 && this.isUp && (this.#next.get(id) || isDue()); left--) {
        const step = this.#next.get(id) ?? sync;
        if (step !== sync) this.#log(`${step} ${name}`);
        const progress = await this.#call(() =>
          (this.#activities as unknown as Activities)[step]!({ namespace, name }),
        );
        if (progress !== undefined) this.#next.set(id, progress.next);
        if (progress?.next === step || progress?.next === undefined) break;
      }
    };
    await this.erasures.advance((...args) => this.#call(() => this.#activities.advanceErasure(...args)));
    for (const vm of ports.computeNodes.list())
      await advance(vm, 'syncVm', this.#api.version, () => needsSync(ports, vm));
    for (const each of ports.backups.list()) {
      const version =
        each.status?.transfer || !each.status?.completedAt ? this.#api.version : each.metadata.resourceVersion;
      await advance(each, 'syncBackup', version, () => backupNeedsSync(ports, each));
    }
    for (const each of ports.repositories.list())
      await advance(each, 'syncRepository', this.#api.version, () =>
        repositoryNeedsSync(this.#backupPorts, each.metadata),
      );
  }

  /** One process takes such steps in turns, but each replica has its own. */
  runOnManyReplicas(step: string, keys: VmKey[]) {
    const run = (key: VmKey) => (createVmActivities(this.#ports) as unknown as Activities)[step]!(key);
    return this.#call(() => Promise.all(keys.map(run)));
  }

  /** Resolves to whether the command was accepted. */
  async send({ metadata: { namespace = '', name } }: KubernetesObject, command: object) {
    // A command with the time of the last one counts as its retry, and would get the same refusal.
    vi.advanceTimersByTime(1);
    const stamped = { ...command, atMs: Date.now() } as VmCommand;
    return (await this.#call(() => this.#activities.recordVmCommand({ namespace, name }, stamped)))?.accepted === true;
  }

  runSchedule(key: VmKey) {
    return this.#call(() => this.#activities.createScheduledBackups(key));
  }

  /** Resolves to undefined if Temporal would retry the activity. */
  async #call<T>(activity: () => Promise<T>) {
    const result = asyncLocalStorage.run(CONTEXT, activity).catch((error: unknown) => {
      if (this.isUp && !isApiError(error)) throw error;
      return undefined;
    });
    const waiting = Symbol('waits for a timer');
    while ((await Promise.race([result, setImmediate(waiting)])) === waiting) vi.advanceTimersByTime(100);
    return result;
  }
}

function createPorts(
  api: FakeApiServer,
  client: VmPorts['client'],
  { clusterUid: uid, namespaces }: ControllerOptions,
) {
  const cache = new ClusterCache(namespaces);
  api.fill(types.nodes, cache.nodes);
  api.fill(types.pods, cache.pods);
  api.fill(types.podDisruptionBudgets, cache.budgets);
  api.fill(types.podDisruptionBudgets as types.ResourceType<DisruptionBudget>, cache.userBudgets);
  api.fill(types.persistentVolumeClaims, cache.storage.claims);
  api.fill(types.persistentVolumes, cache.storage.volumes);
  api.fill(types.storageClasses, cache.storage.classes);
  const connection = {
    uid,
    cache,
    client,
    provider: new QemuProvider(client, cache),
    providerWith: (other: VmPorts['client']) => new QemuProvider(other, cache),
    backups: new ClusterBackups(client, cache),
    restic: new ResticPods(client, cache),
    isFresh: () => true,
  };
  const access = { kind: 'connected', connection };
  return {
    client,
    config: CONFIG,
    servedNamespaces: namespaces,
    log: { info() {}, warn() {} },
    nowMs: () => Date.now(),
    onPlacement() {},
    onStatusWritten() {},
    computeNodes: api.fill(types.computeNodes, new ObjectStore({ indexes: VM_INDEXES })),
    backups: api.fill(types.computeNodeBackups, new ObjectStore({ indexes: BACKUP_INDEXES })),
    repositories: api.fill(types.computeBackupRepositories, new ObjectStore()),
    schedules: api.fill(types.computeBackupSchedules, new ObjectStore()),
    computeClusters: api.fill(types.computeClusters, new ObjectStore()),
    computeDisks: api.fill(types.computeDisks, new ObjectStore()),
    namespaces: api.fill(types.namespaces, new ObjectStore()),
    clusters: {
      localUid: uid,
      readLocalUid: () => Promise.resolve(uid),
      list: () => [{ name: 'local', labels: {}, cordoned: false, weight: 0, connection }],
      listAccess: () => [access],
      find: () => access,
    },
  };
}
