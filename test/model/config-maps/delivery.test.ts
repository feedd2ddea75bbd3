/** Runs the planner and the real writes of in-place configuration updates, with workers that die or freeze at any request. */

import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { trackSyncTimes } from '../../../activities/config-maps/sync-times.ts';
import { type MoveContext, tryPerform } from '../../../activities/pods/perform-move.ts';
import { buildCopy, snapshotName } from '../../../core/config-maps/copies.ts';
import { withContents } from '../../../core/config-maps/template.ts';
import { COPIES_CONDITION } from '../../../core/pods/in-place/delivery.ts';
import { isPatchPending, patchStageOf } from '../../../core/pods/in-place/state.ts';
import { conditionOf, isReady, revisionOf } from '../../../core/pods/predicates.ts';
import { planGameDeployment } from '../../../core/workload/plan/game-deployment/planner.ts';
import type { Move, Plan } from '../../../core/workload/plan/types.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { measureContent } from '../../../kubernetes/config-maps.ts';
import { configMaps } from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { aWorkload, planInput } from '../../support/fixtures/pods.ts';
import { aStoreStub } from '../../support/fixtures/store-stub.ts';
import { HAS_CHOSEN_SEEDS, seeds } from '../../support/tier.ts';
import { Random } from '../random.ts';
import { ConfigCluster } from './cluster.ts';

/** The game's tag, the settings that both containers read at their start, and the rules that the game reloads. */
const VERSIONS: Record<string, [string, string, string]> = {
  r1: ['1', 'easy', 'duel'],
  r2: ['1', 'hard', 'duel'],
  r3: ['1', 'bad', 'duel'],
  r4: ['1', 'easy', 'teams'],
  r5: ['1', 'hard', 'teams'],
  r6: ['2', 'hard', 'duel'],
  r7: ['2', 'easy', 'duel'],
};

const holding = (value: string) => ({ metadata: { name: value }, data: { value } });

const REVISIONS = Object.entries(VERSIONS).map(([name, [tag, settings, rules]], number) => {
  const spec = {
    terminationGracePeriodSeconds: 1,
    volumes: ['settings', 'rules'].map((each) => ({ name: each, configMap: { name: each } })),
    containers: [
      { name: 'proxy', image: 'proxy:1', volumeMounts: [{ name: 'settings' }] },
      { name: 'game', image: `game:${tag}`, volumeMounts: [{ name: 'settings' }, { name: 'rules' }] },
    ],
  };
  const contents = [
    { configMap: 'settings', ...measureContent(holding(settings)) },
    { configMap: 'rules', reload: true, ...measureContent(holding(rules)) },
  ];
  return { name, number, template: withContents({ metadata: { labels: { app: 'lobby' } }, spec }, contents) };
});

class Rollouts {
  readonly cluster: ConfigCluster;
  readonly #random: Random;
  readonly #workload;
  /** The steps after which a worker has died, and whether an abort has followed. */
  readonly cuts = new Set<string>();
  readonly #findUnreadySinceMs: (pod: Pod) => number;
  readonly #firstDigests = new Map<string, string>();
  #target = 'r1';

  constructor(seed: number) {
    const random = new Random(seed);
    this.#random = random;
    this.cluster = new ConfigCluster(random);
    this.#findUnreadySinceMs = trackSyncTimes(new ObjectStore<Pod>(), () => this.cluster.nowMs);
    const policy = random.pick(['DisOrdered', 'OrderedReady', 'OrderedUpdated'] as const);
    const inPlaceUpdateStrategy = { policy, gracePeriodSeconds: random.below(2) };
    const updateStrategy = { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 0, inPlaceUpdateStrategy } as const;
    this.#workload = aWorkload({ replicas: 2, updateStrategy, disableReadinessGate: random.chance(0.3) });
    for (const source of Object.values(VERSIONS).flat().map(holding))
      this.cluster.server.put(
        configMaps,
        buildCopy('snapshot', snapshotName(measureContent(source).hash), source, this.#workload),
      );
  }

  async run(): Promise<void> {
    await this.#converge();
    const uids = this.cluster.pods.map(({ metadata }) => metadata.uid);
    this.cluster.hasFaults = true;
    for (let step = 0; step < 160; step += 1) {
      if (this.#random.chance(0.06)) this.#target = this.#random.pick(['r1', ...Object.keys(VERSIONS)])!;
      await this.#step();
    }
    this.cluster.hasFaults = false;
    this.#target = this.#random.pick(['r1', 'r5'])!;
    await this.#converge();
    expect(this.cluster.pods.map(({ metadata }) => metadata.uid)).toEqual(uids);
  }

  async #converge(): Promise<void> {
    for (let step = 0; step < 1_200; step += 1) if ((await this.#step()).reached) return;
    throw new Error(`not converged to ${this.#target}: ${JSON.stringify(this.cluster.pods)}`);
  }

  async #step(): Promise<Plan> {
    const { cluster } = this;
    cluster.tick();
    // Lets a frozen worker that has woken up finish.
    await setImmediate();
    for (const pod of cluster.pods) this.#check(pod);
    const { pods, nowMs } = cluster;
    const allowance = { revision: this.#target, partition: 0, paused: false };
    const input = planInput({
      workload: this.#workload,
      revisions: REVISIONS,
      updateRevision: this.#target,
      allowance,
      pods,
      nowMs,
      listReadyReaders: () => [],
      findUnreadySinceMs: this.#findUnreadySinceMs,
    });
    const plan = planGameDeployment(input);
    const context = this.#buildContext(input);
    for (const move of plan.moves)
      await new Promise<unknown>((next) => {
        cluster.onHang = (lastWritten) => next(this.#noteCrash(move, lastWritten));
        void tryPerform(move, context).then(next);
      });
    for (const pod of cluster.pods) this.#check(pod);
    return plan;
  }

  #noteCrash({ pod: name }: Move, lastWritten?: string): void {
    const pod = this.cluster.pods.find(({ metadata }) => metadata.name === name);
    if (pod === undefined || conditionOf(pod, COPIES_CONDITION) === undefined) return;
    const isAborted = this.#random.chance(0.5);
    if (isAborted) this.#target = revisionOf(pod);
    this.cuts.add(
      `${isAborted ? 'abort' : 'crash'} after ${lastWritten === configMaps.plural ? 'a copy' : 'the record'}`,
    );
  }

  /** The write fence stays open, so that only the preconditions stop a late write. */
  #buildContext(input: ReturnType<typeof planInput>): MoveContext {
    const { client } = this.cluster;
    const pods = {
      getByUid: (uid: string) => input.pods.find(({ metadata }) => metadata.uid === uid),
      whenReached() {},
    };
    const log = { warn: ({ err }: { err: Error }) => expect.soft(err).toBeUndefined() };
    return {
      ports: {
        client,
        stores: { pods: aStoreStub(pods), hookRuns: aStoreStub({ byIndex: () => [] }) },
        log,
        newSeed: () => String(this.#random.next()),
        monotonicMs: () => 0,
      },
      tools: { client, fence: { isOpen: () => true }, nowMs: () => this.cluster.nowMs },
      namespace: 'default',
      observed: { workload: input.workload, input },
      results: { recordVersion() {} },
      copyIds: new Map(),
    } as unknown as MoveContext;
  }

  #check(pod: Pod): void {
    const { name } = pod.metadata;
    const ensure = (holds: boolean, rule: string): void => {
      if (!holds) throw new Error(`${rule}: ${JSON.stringify(pod)}`);
    };
    const [tag, ...content] = VERSIONS[revisionOf(pod)]!;
    const copies = this.cluster.readCopies(pod);
    const isRecorded = conditionOf(pod, COPIES_CONDITION) !== undefined && isPatchPending(pod, this.cluster.nowMs);
    ensure(
      isRecorded || String(copies) === String(content),
      'a copy differs from the revision of a pod without a record',
    );
    const { files, processes } = this.cluster.sandboxes.get(name) ?? {};
    const [proxy, game] = [processes?.get('proxy'), processes?.get('game')];
    if (proxy === undefined || game === undefined) return;
    this.#firstDigests.set(name, this.#firstDigests.get(name) ?? proxy.digest);
    ensure(this.#firstDigests.get(name) === proxy.digest, 'a restart has changed the image');
    if (!isReady(pod) || patchStageOf(pod, this.cluster.nowMs).stage !== 'none') return;
    ensure(String(files) === String(content), 'an updated pod has other files');
    ensure(game.read[0] === content[0] && proxy.read[0] === content[0], 'a process has read other settings');
    ensure(game.digest.startsWith(`sha256:${tag}-`), 'the game has another image');
  }
}

it("gives each pod its revision's content in place, whichever write is the last of its worker", async () => {
  const cuts = new Set<string>();
  for (const seed of seeds(500, { atLeast: 10 })) {
    const rollouts = new Rollouts(seed);
    await rollouts.run().catch((error: Error) => expect.fail(`seed ${seed}: ${error.message}`));
    for (const cut of rollouts.cuts) cuts.add(cut);
  }
  if (HAS_CHOSEN_SEEDS) return;
  const steps = ['the record', 'a copy'];
  expect(cuts).toEqual(new Set(steps.flatMap((step) => [`crash after ${step}`, `abort after ${step}`])));
});
