/** The leader's real checks, poller, labels and budgets, over a network whose paths close and open. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { PlayerQuery } from '../../activities/players/types.ts';
import { DOCTOR_PROBE, EVICTION_WEBHOOK_TIMEOUT_MS, GAME_PROBE } from '../../core/admission/doctor-probe.ts';
import { ALLOW_REMOVAL_ANNOTATION } from '../../core/pods/stop-commands.ts';
import { PROTECTION_ROLE } from '../../core/protection/budget.ts';
import { matchesLabelSelector } from '../../core/util/label-selector.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { findPathCondition } from '../../core/workload/status/leader-conditions.ts';
import { HELD_LABEL, PROTECTED_LABEL, STATE_LABEL } from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { DisruptionBudget } from '../../crds/gateway.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { errorFromStatus } from '../../kubernetes/error-classification.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { reportPaths } from '../../workers/paths/task.ts';
import { WebhookCheck } from '../../workers/paths/webhook-check.ts';
import { PlayerPoller } from '../../workers/players/poller.ts';
import { keepBudgets } from '../../workers/protection/budgets.ts';
import { keepLabels } from '../../workers/servers/labels.ts';
import { watchServers } from '../../workers/servers/loop.ts';
import { FakeCluster } from '../support/fixtures/fake-cluster.ts';
import { aPod, aWorkload, NOW } from '../support/fixtures/pods.ts';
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
  hasBudget = true;
  readonly #guardStores = { guards: new ObjectStore<PlayerGuard>(), pods: new ObjectStore<Pod>() };
  readonly #budgets = new ObjectStore<DisruptionBudget>();
  #calls = 0;
  #stop = () => {};

  constructor() {
    vi.setSystemTime(NOW);
    const { cluster } = this;
    cluster.put('nodes', { metadata: { name: 'node-1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } });
    cluster.put('clusterroles', { metadata: { name: PROTECTION_ROLE } });
    for (const store of [...Object.values(this.#guardStores), this.#budgets]) store.replace([], '1');
    cluster.server.listeners.push((plural, type, object) => {
      if (plural === 'poddisruptionbudgets') this.#budgets.apply(type, structuredClone(object) as never);
    });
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
    if (webhook === 'dropped') await pause(EVICTION_WEBHOOK_TIMEOUT_MS, undefined);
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
      guardStores: this.#guardStores,
      isStandby: () => false,
    };
    const all = { ...ports, ...options };
    const check = new WebhookCheck(all);
    const hasBudget = (workload: WorkloadOrGuard) => this.hasBudget && check.covers(workload);
    const stops = [
      poller.lead(),
      check.start(),
      reportPaths(all, check),
      watchServers(all, [keepLabels({ ...all, resultValidMs: 60_000, hasBudget })]),
      keepBudgets(all, this.#budgets),
    ];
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
      const isHeld = namespace !== UNCOVERED && mayPlay && annotations![ALLOW_REMOVAL_ANNOTATION] !== 'true';
      return { name, is: selecting.length, should: isHeld ? 1 : 0 };
    });
  }

  /** For each namespace, how many pods its budget demands, and how many it should. */
  listMinimums() {
    return NAMESPACES.map((namespace) => ({
      namespace,
      is: this.#budgets.in(namespace).list()[0]?.spec?.minAvailable,
      should:
        this.countBudgets().filter(({ name, should }) => name.startsWith(namespace) && should).length || undefined,
    }));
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
  'within 90 s, exactly the closed paths show, and exactly the servers that may have players are held (seed %i)',
  async (seed) => {
    const [world, random] = [new World(), new Random(seed)];
    for (let step = 0; step < 6; step++) {
      await vi.advanceTimersByTimeAsync(random.pick([0, 700, 4_300, 9_100])!);
      world.change(random);
      await vi.advanceTimersByTimeAsync(90_000);
      const findings = [...world.countBudgets(), ...world.listMinimums(), ...world.listReasons()];
      expect(findings.filter(isWrong), describeSeed(seed)).toEqual([]);
    }
  },
);

async function withPlayer() {
  const world = new World();
  world.players.set('eu-a', 1);
  await vi.advanceTimersByTimeAsync(30_000);
  const listBudgets = () => structuredClone(world.cluster.all<DisruptionBudget>('poddisruptionbudgets'));
  const isHeld = () => world.cluster.pod('eu-a')!.metadata.labels![HELD_LABEL] === 'true';
  expect([isHeld(), listBudgets().length]).toEqual([true, 1]);
  return { world, listBudgets, isHeld };
}

test('a budget belongs to the role of the protection, and a new leader leaves it as it is', async () => {
  const { world, listBudgets } = await withPlayer();
  const before = listBudgets();
  expect(before[0]?.metadata.ownerReferences).toMatchObject([{ kind: 'ClusterRole', name: PROTECTION_ROLE }]);
  world.lead();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(listBudgets()).toEqual(before);
});

test('the budget holds no pod of a cordoned node, and returns with the uncordon', async () => {
  const { world, listBudgets, isHeld } = await withPlayer();
  for (const unschedulable of [true, false]) {
    world.cluster.put('nodes', { ...world.cluster.stores.nodes.list()[0]!, spec: { unschedulable } });
    await vi.advanceTimersByTimeAsync(8_000);
    expect([isHeld(), listBudgets().length]).toEqual(unschedulable ? [false, 0] : [true, 1]);
  }
});

test('turning the budget off removes it and its label', async () => {
  const { world, listBudgets, isHeld } = await withPlayer();
  world.hasBudget = false;
  world.lead();
  await vi.advanceTimersByTimeAsync(3_000);
  expect([isHeld(), listBudgets()]).toEqual([false, []]);
});

test('a pod that the admission server takes out of the budget stays out for a second, also across a scan', async () => {
  const { world, isHeld } = await withPlayer();
  await vi.advanceTimersByTimeAsync(4_900);
  world.cluster.touch('eu-a', ({ metadata }) => delete metadata.labels![HELD_LABEL]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(isHeld()).toBe(false);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(isHeld()).toBe(true);
});

test('pods from before the label `protected` get it, and lose it with the last reason to wait', async () => {
  const { world } = await withPlayer();
  const readLabel = () => world.cluster.pod('us-a')!.metadata.labels![PROTECTED_LABEL];
  expect(readLabel()).toBe('true');
  const workload = world.cluster.stores.gameDeployments.get({ namespace: 'us', name: 'lobby' })!;
  world.cluster.put('gamedeployments', {
    ...workload,
    spec: { ...workload.spec, players: undefined, fleet: undefined },
  });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(readLabel()).toBeUndefined();
});

test('an orphaned pod loses both labels, but the pod of a deleted workload keeps them', async () => {
  const { world } = await withPlayer();
  const readLabels = () => [PROTECTED_LABEL, HELD_LABEL].map((key) => world.cluster.pod('eu-a')!.metadata.labels![key]);
  world.cluster.server.remove({ plural: 'gamedeployments' }, world.cluster.stores.gameDeployments.in('eu').list()[0]!);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(readLabels()).toEqual(['true', 'true']);
  world.cluster.touch('eu-a', ({ metadata }) => delete metadata.ownerReferences);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(readLabels()).toEqual([undefined, undefined]);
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
