/** Checks the promises of docs/reference/rollouts.md#sigkill-after-the-grace-period for updates that recreate pods. */
import { expect, test } from 'vitest';
import { workloadTypeOf } from '../../../activities/workload/kinds.ts';
import { isActive, revisionOf } from '../../../core/pods/predicates.ts';
import { parseTimestampMs } from '../../../core/util/timestamps.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { iso } from '../../support/fixtures/pods.ts';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS } from '../../support/tier.ts';
import { Random } from '../random.ts';
import { Controller } from './controller.ts';
import { buildRevisions, buildWorkload, type Draw } from './draw.ts';

const REPLICAS = 4;
const TICK_MS = 50_000;
const [FAST_SAVE_MS, SLOW_SAVE_MS] = [100_000, 900_000];
/** Each stops one server at a time. */
const STRATEGIES = [
  ['shards', {}],
  ['shards', { podManagementPolicy: 'Parallel' }],
  ['replicas', {}],
  ['replicas', { updateStrategy: { maxUnavailable: 0, maxSurge: 1 } }],
] as const;

class Run {
  readonly violations: string[] = [];
  readonly seen = new Set<string>();
  readonly #controller = new Controller();
  readonly #cluster = this.#controller.cluster;
  readonly #random: Random;
  readonly #draw: Draw;
  /** When each server that has had its SIGTERM would finish its save, by the UID of its pod. */
  readonly #saving = new Map<string | undefined, number>();
  #workload: GameWorkload;
  #target = 'r1';
  #killed?: string;
  #isSkipped = false;
  #wasDown = false;

  constructor(seed: number) {
    this.#random = new Random(seed);
    const [shape, spec] = this.#random.pick([...STRATEGIES])!;
    this.#draw = { shape, isParallel: false, predecessor: 'none', changesClaim: false };
    const manifest = buildWorkload(this.#draw, 'r1');
    Object.assign(manifest.spec, spec, { replicas: REPLICAS });
    this.#workload = this.#cluster.put(workloadTypeOf(manifest.kind).plural, manifest);
    for (const each of buildRevisions(this.#draw, this.#workload)) this.#cluster.put('controllerrevisions', each);
    const conditions = [{ type: 'Ready', status: 'True' }];
    this.#cluster.put('nodes', { metadata: { name: 'node', uid: 'node' }, status: { conditions } });
  }

  async play(): Promise<this> {
    for (let tick = 0; tick < 400; tick += 1) {
      const isDown = this.#target !== 'r1' && this.#random.chance(0.03);
      this.#wasDown ||= isDown;
      for (let left = isDown ? this.#random.below(20) : 0; left >= 0; left -= 1) this.#runKubelet();
      const allowance = { revision: this.#target, partition: 0, paused: false };
      const plan = await this.#controller.reconcile(this.#workload, { allowance, stableRevision: 'r1' });
      this.#checkSignals();
      if (plan?.reached && this.seen.has('update')) return this;
      if (plan?.reached) this.#rollOut('update', 'r2');
      const [blocker] = plan?.blockers ?? [];
      if (blocker?.reason === 'KilledAfterGracePeriod') this.#answerHalt(blocker.pod);
    }
    this.violations.push('the rollout never ends');
    return this;
  }

  get #pods(): Pod[] {
    return this.#cluster.all<Pod>('pods');
  }

  #answerHalt(pod: string | undefined): void {
    if (!this.#wasDown && pod !== this.#killed) this.violations.push(`a halt for ${pod}, which was not killed`);
    if (this.#random.chance(0.8)) return;
    const answer = this.#random.pick(['skip', 'abort', 'template'])!;
    if (answer === 'abort') this.#target = 'r1';
    else if (answer === 'template') this.#rollOut(answer, this.#target === 'r2' ? 'r3' : 'r2');
    else {
      this.#controller.state.hookCommands = { skippedAtMs: this.#controller.nowMs };
      this.#isSkipped = true;
    }
    this.seen.add(answer);
  }

  #rollOut(cause: string, revision: string): void {
    this.seen.add(cause);
    [this.#target, this.#killed, this.#isSkipped] = [revision, undefined, false];
    const spec = { ...this.#workload.spec, template: buildWorkload(this.#draw, revision).spec.template };
    const edited = { ...this.#workload, spec } as GameWorkload;
    this.#workload = this.#cluster.put(workloadTypeOf(edited.kind).plural, edited);
  }

  #checkSignals(): void {
    for (const pod of this.#pods.filter((each) => !isActive(each) && !this.#saving.has(each.metadata.uid))) {
      const { name, uid } = pod.metadata;
      const isChosen = this.#isSkipped || this.#target === 'r1' || revisionOf(pod) === this.#target;
      const other = this.#killed ?? this.#pods.find((each) => this.#isSaving(each))?.metadata.name;
      if (other && !isChosen) this.violations.push(`${name} gets its SIGTERM, although ${other} has not saved`);
      this.#saving.set(uid, this.#controller.nowMs + (this.#random.chance(0.3) ? SLOW_SAVE_MS : FAST_SAVE_MS));
    }
  }

  #isSaving = (pod: Pod): boolean =>
    this.#saving.has(pod.metadata.uid) && pod.status?.phase === 'Running' && revisionOf(pod) !== this.#target;

  #runKubelet(): void {
    this.#controller.nowMs += TICK_MS;
    const { nowMs } = this.#controller;
    for (const pod of this.#pods) {
      const { name, uid, deletionTimestamp } = pod.metadata;
      const [savedAtMs = Number.NaN, killedAtMs] = [this.#saving.get(uid), parseTimestampMs(deletionTimestamp)];
      if (deletionTimestamp === undefined) this.#start(pod);
      else if (pod.status?.phase !== 'Running') this.#cluster.remove('pods', name);
      else if (Math.min(savedAtMs, killedAtMs) <= nowMs) this.#end(pod, savedAtMs <= killedAtMs);
    }
  }

  #start({ metadata, status }: Pod): void {
    if (status?.phase === 'Running') return;
    this.#cluster.touch(metadata.name, (pod) => {
      pod.spec.nodeName = 'node';
      const ready = { type: 'Ready', status: 'True', lastTransitionTime: iso(this.#controller.nowMs) } as const;
      const containerStatuses = [{ name: 'game', ready: true, state: { running: {} } }];
      const conditions = [...(pod.status?.conditions ?? []), ready];
      Object.assign(pod, { status: { phase: 'Running', conditions, containerStatuses } });
    });
  }

  /** The kubelet removes a pod right after its last status, which a plan may therefore miss. */
  #end(pod: Pod, hasSaved: boolean): void {
    const { name } = pod.metadata;
    if (!hasSaved && this.#isSaving(pod)) this.#killed ??= name;
    const terminated = { exitCode: hasSaved ? 0 : 137, finishedAt: iso(this.#controller.nowMs) };
    const containerStatuses = [{ name: 'game', state: { terminated } }];
    this.#cluster.touch(name, (each) => Object.assign(each, { status: { phase: 'Failed', containerStatuses } }));
    if (this.#random.chance(0.5)) this.#cluster.remove('pods', name);
  }
}

test('no server gets its SIGTERM while another may be killed or has been, until a person decides', async () => {
  const failures: string[] = [];
  const seen = new Set<string>();
  for (const seed of freshSeeds(1_000, { atLeast: 80 })) {
    const run = await new Run(seed).play();
    if (run.violations.length > 0) failures.push(`${describeSeed(seed)}: ${run.violations[0]}`);
    for (const each of run.seen) seen.add(each);
  }
  expect(failures.slice(0, 8), `${failures.length} seeds fail`).toEqual([]);
  if (!HAS_CHOSEN_SEEDS) expect([...seen].sort()).toEqual(['abort', 'skip', 'template', 'update']);
});
