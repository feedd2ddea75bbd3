/** The leader's real checks and poller, over a network whose paths close and open. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { PlayerQuery } from '../../activities/players/types.ts';
import { DOCTOR_PROBE, GAME_PROBE, PROBE_WEBHOOK } from '../../core/admission/doctor-probe.ts';
import { ALLOW_REMOVAL_ANNOTATION } from '../../core/admission/protection.ts';
import { GUARD_BUDGET, PATH_CHECK_ROLE } from '../../core/paths/fallback-budgets.ts';
import { matchesLabelSelector } from '../../core/util/label-selector.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { findPathCondition } from '../../core/workload/status/leader-conditions.ts';
import { STATE_LABEL } from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { DisruptionBudget } from '../../crds/gateway.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { errorFromStatus } from '../../kubernetes/error-classification.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { checkPaths } from '../../workers/paths/task.ts';
import { WebhookCheck } from '../../workers/paths/webhook-check.ts';
import { PlayerPoller } from '../../workers/players/poller.ts';
import type { GuardStores } from '../../workers/players/servers.ts';
import { FakeCluster } from '../support/fixtures/fake-cluster.ts';
import { aPod, aWorkload, iso, NOW } from '../support/fixtures/pods.ts';
import { useTestClock } from '../support/test-clock.ts';
import { describeSeed, freshSeeds } from '../support/tier.ts';
import { Random } from './random.ts';

useTestClock('manual');

const UNCOVERED = 'left-out';
const NAMESPACES = ['eu', 'us', UNCOVERED];
const WEBHOOKS = ['open', 'open', 'dropped', 'refused', 'oneOfTwoRefused'] as const;

class World {
  readonly cluster = new FakeCluster();
  webhook: (typeof WEBHOOKS)[number] = 'open';
  /** By namespace: whom a NetworkPolicy keeps out. */
  readonly keptOut = new Map<string, 'nobody' | 'admission' | 'all'>();
  readonly players = new Map<string, number>();
  maxDrainMs?: number;
  failurePolicy = 'Ignore';
  guardStores?: GuardStores;
  #calls = 0;
  #stop = () => {};

  constructor() {
    vi.setSystemTime(NOW);
    const { cluster } = this;
    cluster.put('nodes', { metadata: { name: 'node-1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } });
    cluster.put('clusterroles', { metadata: { name: PATH_CHECK_ROLE } });
    for (const namespace of NAMESPACES) this.#addFleet(namespace);
    const create = cluster.create.bind(cluster);
    cluster.create = (type, object, options) =>
      type.kind === 'Eviction' ? this.#probe(object.metadata) : create(type, object, options);
    this.lead();
    onTestFinished(() => this.#stop());
  }

  #addFleet(namespace: string): void {
    const fleet = aWorkload({ players: { protocol: 'A2S', port: 'game' }, fleet: { maxPods: 9 } });
    const workload = this.cluster.put('gamedeployments', {
      ...fleet,
      metadata: { name: 'lobby', namespace, uid: namespace },
    });
    for (const id of ['a', 'b', 'c']) {
      const pod = aPod('r1').build();
      const name = `${namespace}-${id}`;
      Object.assign(pod.metadata, { name, namespace, uid: name, ownerReferences: [controllerReferenceTo(workload)] });
      pod.metadata.labels!['tkex.bkbcs.tencent.com/gamedeployment-instance-id'] = id;
      pod.spec.containers[0]!.ports = [{ name: 'game', containerPort: 8303 }];
      pod.status!.podIP = '127.0.0.1';
      this.cluster.put('pods', pod);
    }
  }

  async #probe({ namespace = '', annotations }: { namespace?: string; annotations?: object }): Promise<never> {
    if (namespace === UNCOVERED) throw errorFromStatus(undefined, 404);
    const { webhook } = this;
    if (webhook === 'dropped') await pause(PROBE_WEBHOOK.timeoutMs, undefined);
    if (webhook === 'oneOfTwoRefused' ? this.#calls++ % 3 === 0 : webhook !== 'open')
      throw errorFromStatus(undefined, 500);
    const isSilent = annotations !== undefined && (this.keptOut.get(namespace) ?? 'nobody') !== 'nobody';
    throw errorFromStatus(undefined, (isSilent ? GAME_PROBE : DOCTOR_PROBE).code);
  }

  lead(): void {
    this.#stop();
    const { cluster } = this;
    const queryPlayers = async ({ pod }: PlayerQuery) =>
      this.keptOut.get(pod?.namespace ?? '') === 'all'
        ? { problem: 'no reply', isTimeout: true as const }
        : { players: this.players.get(pod?.name ?? '') ?? 0 };
    const log = { info() {}, warn() {} };
    const ports = { client: cluster, stores: cluster.stores, recorder: { record() {} }, log, nowMs: Date.now };
    const poller = new PlayerPoller({ ...ports, queryPlayers });
    const options = {
      players: poller.records,
      ownNamespace: 'holdfast-system',
      webhookFailurePolicy: this.failurePolicy,
      guardStores: this.guardStores,
      maxDrainMs: this.maxDrainMs,
      isStandby: () => false,
    };
    const all = { ...ports, ...options };
    const stops = [poller.lead(), checkPaths(all, new WebhookCheck(all))];
    this.#stop = () => {
      for (const stop of stops) stop();
    };
  }

  change(random: Random): void {
    this.webhook = random.pick(WEBHOOKS)!;
    this.keptOut.set(random.pick(NAMESPACES)!, random.pick(['nobody', 'nobody', 'admission', 'all'] as const)!);
    for (const { metadata } of this.cluster.stores.pods.list()) {
      if (random.chance(0.5)) this.players.set(metadata.name, random.pick([0, 2])!);
      const [state, override] = [random.pick(['free', 'claimed'])!, String(random.chance(0.2))];
      if (random.chance(0.5))
        this.cluster.touch(metadata.name, (pod) => {
          pod.metadata.labels![STATE_LABEL] = state;
          pod.metadata.annotations![ALLOW_REMOVAL_ANNOTATION] = override;
        });
    }
    if (random.chance(0.3)) this.lead();
  }

  /** For each pod, how many budgets select it, and how many should. */
  countBudgets() {
    const budgets = this.cluster.all<DisruptionBudget>('poddisruptionbudgets');
    return this.cluster.stores.pods.list().map(({ metadata: { name, namespace = '', labels, annotations } }) => {
      const selecting = budgets.filter(
        ({ metadata, spec }) => metadata.namespace === namespace && matchesLabelSelector(spec!.selector!, labels),
      );
      const mayPlay =
        labels![STATE_LABEL] === 'claimed' || this.players.get(name) || this.keptOut.get(namespace) === 'all';
      const blocksEviction = this.webhook !== 'open' && namespace !== UNCOVERED && mayPlay;
      return {
        name,
        is: selecting.length,
        should: blocksEviction && annotations![ALLOW_REMOVAL_ANNOTATION] !== 'true' ? 1 : 0,
      };
    });
  }

  /** For each workload, the reason that it shows, and the one that it should. */
  listReasons() {
    return this.cluster.all<GameDeployment>('gamedeployments').map((workload) => {
      const { namespace = '' } = workload.metadata;
      const [keptOut, isCovered] = [this.keptOut.get(namespace), namespace !== UNCOVERED];
      const should = [
        isCovered && this.webhook !== 'open' && 'WebhookUnreachable',
        keptOut === 'all' && 'GameUnreachable',
        isCovered && keptOut === 'admission' && 'AdmissionCannotReachGame',
      ].find(Boolean);
      return { namespace, is: findPathCondition(workload)?.reason, should };
    });
  }
}

const isWrong = ({ is, should }: { is: unknown; should: unknown }) => is !== should;

test.each(freshSeeds(400, { atLeast: 4 }))(
  'within a minute, exactly the closed paths show, and exactly the servers that may have players are held (seed %i)',
  async (seed) => {
    const [world, random] = [new World(), new Random(seed)];
    for (let step = 0; step < 6; step++) {
      await vi.advanceTimersByTimeAsync(random.pick([0, 700, 4_300, 9_100])!);
      world.change(random);
      await vi.advanceTimersByTimeAsync(60_000);
      expect([...world.countBudgets(), ...world.listReasons()].filter(isWrong), describeSeed(seed)).toEqual([]);
    }
  },
);

test('a drain behind a new firewall finds the budgets before its own call to the webhook has timed out', async () => {
  const world = new World();
  world.players.set('eu-a', 1);
  await vi.advanceTimersByTimeAsync(10_001);
  world.webhook = 'dropped';
  world.cluster.put('nodes', { ...world.cluster.stores.nodes.list()[0]!, spec: { unschedulable: true } });
  await vi.advanceTimersByTimeAsync(PROBE_WEBHOOK.timeoutMs + 100);
  expect(world.countBudgets().filter(({ is }) => is > 0)).toMatchObject([{ name: 'eu-a' }]);
});

test('a new leader keeps the budgets until it has a result, and they belong to the role of the check', async () => {
  const world = new World();
  world.webhook = 'dropped';
  await vi.advanceTimersByTimeAsync(30_000);
  const before = structuredClone(world.cluster.all('poddisruptionbudgets'));
  expect(before[0]?.metadata.ownerReferences).toMatchObject([{ kind: 'ClusterRole', name: PATH_CHECK_ROLE }]);
  world.lead();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(world.cluster.all('poddisruptionbudgets')).toEqual(before);
});

test('the budgets hold no pod of a node whose cap on drains has passed, until it is uncordoned', async () => {
  const world = Object.assign(new World(), { maxDrainMs: 60_000, webhook: 'dropped' });
  world.lead();
  world.players.set('eu-a', 1);
  const heldAfter = async (ms: number, unschedulable: boolean) => {
    const taints = [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule', timeAdded: iso(NOW) }];
    world.cluster.put('nodes', { ...world.cluster.stores.nodes.list()[0]!, spec: { unschedulable, taints } });
    await vi.advanceTimersByTimeAsync(ms);
    return world.countBudgets().filter(({ is }) => is > 0).length;
  };
  expect([await heldAfter(59_000, true), await heldAfter(4_000, true), await heldAfter(4_000, false)]).toEqual([
    1, 0, 1,
  ]);
});

test('with the failure policy Fail, only guards get a budget, which holds the evictions that are no drain', async () => {
  const guardStores = { guards: new ObjectStore<PlayerGuard>(), pods: new ObjectStore<Pod>() };
  const spec = { selector: {}, players: { protocol: 'A2S', port: 27015 } };
  const guard = { kind: 'PlayerGuard', metadata: { namespace: 'eu', name: 'world', uid: 'world' }, spec };
  guardStores.guards.replace([guard as PlayerGuard], '1');
  guardStores.pods.replace([], '1');
  const world = Object.assign(new World(), { failurePolicy: 'Fail', webhook: 'refused', guardStores });
  world.lead();
  await vi.advanceTimersByTimeAsync(30_000);
  expect(world.cluster.all('poddisruptionbudgets')).toMatchObject([{ metadata: { name: GUARD_BUDGET } }]);
});

test('one failed call changes no status', async () => {
  const world = new World();
  world.webhook = 'refused';
  await vi.advanceTimersByTimeAsync(1);
  world.webhook = 'open';
  await vi.advanceTimersByTimeAsync(60_000);
  expect(world.cluster.requests.filter((request) => request.startsWith('replaceStatus'))).toEqual([]);
  expect(world.cluster.all('poddisruptionbudgets')).toEqual([]);
});

test('a game that stops answering during a drain is not blamed on the path from the admission server', async () => {
  const world = new World();
  world.cluster.put('nodes', { ...world.cluster.stores.nodes.list()[0]!, spec: { unschedulable: true } });
  await vi.advanceTimersByTimeAsync(100);
  world.keptOut.set('eu', 'all');
  await vi.advanceTimersByTimeAsync(29_000);
  expect(world.cluster.requests.filter((request) => request.startsWith('replaceStatus'))).toEqual([]);
});
