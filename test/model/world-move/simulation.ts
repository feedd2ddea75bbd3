/** Runs the real client of `holdfast move` under faults, and then without any until it ends. */
import { moveWorld } from '../../../apps/client/worlds/move.ts';
import { surveyNode } from '../../../apps/client/worlds/placement.ts';
import { MOVE, planMove } from '../../../core/backups/worlds/move.ts';
import { worldIdOf } from '../../../core/backups/worlds/observation.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { apiError } from '../../support/fixtures/fake-api-server.ts';
import { FakeClient, isWrite } from '../../support/fixtures/fake-client.ts';
import { Random } from '../random.ts';
import { Cluster, nodeOf, OWN_METADATA, WORLD } from './cluster.ts';

const { computeNodeBackups: backups, persistentVolumeClaims: claims, persistentVolumes: volumes } = types;

const MAX_REQUESTS = 2_000;
const FAULTS = ['unlock', 'deleteBackup', 'deleteNode', 'deleteTemporary', 'restore'] as const;
type Fault = (typeof FAULTS)[number];

class Killed extends Error {}

export class Simulation {
  readonly cluster: Cluster;
  /** What each run of the command has ended with. */
  readonly results: string[] = [];
  writes = 0;
  readonly #plan: typeof planMove;
  /** The node has gone before the backup, or the backup's lock is gone too. */
  #isExcused = false;

  constructor(seed: number, plan = planMove) {
    this.cluster = new Cluster(new Random(seed));
    this.#plan = plan;
  }

  /** A few faults at random writes. Some runs have a second command beside them. */
  async runRandomly(): Promise<string[]> {
    const { random } = this.cluster;
    for (let run = 0; run < 3; run++) {
      const command = () =>
        this.#command(() => (random.chance(0.06) ? 'kill' : random.chance(0.06) ? random.pick(FAULTS) : undefined));
      await Promise.all([command(), random.chance(0.2) && command()]);
      for (let ticks = random.below(6); ticks > 0; ticks--) this.cluster.tick();
    }
    return await this.#finish();
  }

  /** Only this fault, at this write. */
  async runWith(fault: Fault | 'kill', write: number): Promise<string[]> {
    this.cluster.hasFaults = false;
    await this.#command(() => (this.writes === write ? fault : undefined));
    return await this.#finish();
  }

  #inject(fault: Fault): void {
    const { cluster } = this;
    const { api, locks } = cluster;
    const done = locks.find(({ status }) => status?.phase === 'Completed');
    const [node, claim] = [api.find(types.nodes, { name: 'old' }), api.find(claims, WORLD)];
    if (fault === 'unlock') for (const lock of locks) cluster.unlock(lock);
    if (fault === 'deleteBackup') for (const lock of locks) api.remove(backups, lock);
    if (fault === 'deleteNode' && node) api.remove(types.nodes, node);
    if (fault === 'deleteTemporary')
      for (const { metadata } of api.list(claims)) if (metadata.name !== WORLD.name) api.delete(claims, metadata);
    // `holdfast restore` replaces the world in spite of the lock.
    if (fault === 'restore' && done && node && claim && !isTerminating(claim) && cluster.worldVolume) {
      const status = {
        phase: 'Skipped',
        restore: { phase: 'Completed', completedAt: new Date(api.nowMs()).toISOString() },
      };
      const [metadata, spec] = [
        { ...WORLD, name: `restore-${api.version}` },
        { claim: WORLD.name, restore: { backup: 'monday' } },
      ];
      if (nodeOf(cluster.worldVolume) !== 'old') return;
      api.put(backups, { metadata, spec, status } as ComputeNodeBackup);
      cluster.saves.set(cluster.oldVolume, ++cluster.latest);
    }
    const isSafe = cluster.locks.some(({ metadata }) => cluster.saves.get(metadata.name) === cluster.latest);
    this.#isExcused ||= !cluster.hasNode('old') && !isSafe;
  }

  /** A fault strikes between the command's observation and its write, and a kill after the write. */
  async #command(chooseFault: () => Fault | 'kill' | undefined): Promise<void> {
    const { cluster } = this;
    const { api, random } = cluster;
    let requests = 0;
    const client = new FakeClient(
      api,
      async <R>(request: Parameters<typeof isWrite>[0], handle: () => R): Promise<R> => {
        if (request.plural === 'selfsubjectreviews') return { metadata: {} } as R;
        if (++requests > MAX_REQUESTS) throw new Error('the command does not end');
        if (isWrite(request)) this.writes += 1;
        const fault = isWrite(request) ? chooseFault() : undefined;
        if (fault !== undefined && fault !== 'kill') this.#inject(fault);
        if (fault !== undefined || random.chance(0.2)) cluster.tick();
        const result = handle();
        if (fault === 'kill') throw new Killed();
        if (isWrite(request) && cluster.hasFaults && random.chance(0.05)) throw apiError('timeout');
        return result;
      },
    );
    try {
      const { moves, refusals } = await surveyNode(client, { node: 'old' });
      this.results.push(...refusals);
      for (const { repository, isBegun: _, ...move } of moves) {
        const options = { repository, timeoutMs: Infinity, onProgress() {}, pause: async () => cluster.tick() };
        this.results.push(await moveWorld(client, move, { ...options, plan: this.#plan }));
        if (nodeOf(cluster.worldVolume) !== 'new')
          cluster.violations.add('the command reports a move that has not happened');
      }
    } catch (error) {
      if (error instanceof UserFacingError) this.results.push(error.message);
      else if (!(error instanceof Killed)) cluster.violations.add(String(error));
    }
  }

  async #finish(): Promise<string[]> {
    const { cluster } = this;
    const { api, violations } = cluster;
    cluster.hasFaults = false;
    // The first may only report a failure that it has found under way.
    for (let run = 0; run < 2; run++) await this.#command(() => undefined);
    for (let ticks = 0; ticks < 30; ticks++) cluster.tick();
    const [claim, volume] = [api.find(claims, WORLD), cluster.worldVolume];
    const { labels, annotations, ownerReferences, finalizers } = claim?.metadata ?? {};
    const isMoved = nodeOf(volume) === 'new';
    const isMarked = ({ metadata }: KubernetesObject): boolean => metadata.labels?.[MOVE] !== undefined;
    const expectations = {
      'the world is not moved': isMoved || this.#isExcused,
      'the world is lost': cluster.saves.get(volume?.metadata.name ?? '') === cluster.latest,
      'the claim has lost its metadata':
        matchesLabelSelector({ matchLabels: OWN_METADATA.labels }, labels) &&
        matchesLabelSelector({ matchLabels: OWN_METADATA.annotations }, annotations) &&
        ownerReferences?.length === 1 &&
        claim !== undefined &&
        worldIdOf(claim) === cluster.oldUid,
      'the new volume has another policy': !isMoved || volume?.spec?.persistentVolumeReclaimPolicy === 'Delete',
      'something is left behind':
        cluster.locks.length === 0 &&
        !finalizers?.includes(MOVE) &&
        api.list(claims).length === 1 &&
        ![...api.list(volumes), ...api.list(backups)].some(isMarked),
    };
    for (const [violation, holds] of Object.entries(expectations)) if (!holds) violations.add(violation);
    return [...violations];
  }
}
