/** What people and the cluster do to a workload with worlds, besides the events of every run. */
import { isControlledBy } from '../../../core/util/ownership.ts';
import { REVISION_LABEL } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pods as podType } from '../../../kubernetes/resource-types.ts';
import { aPod, iso } from '../../support/fixtures/pods.ts';
import type { Random } from '../random.ts';
import { isUp } from './containers.ts';
import type { Holdfast } from './holdfast.ts';
import { buildWorkload, GRACE_SECONDS } from './manifests.ts';
import { isHalt } from './volume-judge.ts';
import { BACKUP } from './volume-promises.ts';
import { LOST_NODE } from './volumes.ts';
import type { World } from './world.ts';

const ROLLOUT_EVENTS = ['pause', 'resume', 'failHook', 'deletePod'] as const;
/** With `takeovers`. */
const TAKEOVERS = [
  'failPod',
  'relabelPod',
  'loseNode',
  'scaleToZero',
  'shiftOrdinal',
  'recreateWorkload',
  'orphanWorkload',
  'renameWorkload',
] as const;
export const VOLUME_EVENTS = [...ROLLOUT_EVENTS, ...TAKEOVERS];
type Event = (typeof VOLUME_EVENTS)[number];

export class VolumeEvents {
  readonly #world: World;
  readonly #holdfast: Holdfast;
  readonly #random: Random;
  /** The UIDs of the pods whose workload was renamed. Each stays until its players have left. */
  readonly #leaving = new Set<string | undefined>();
  #wanted = 'r1';

  constructor(world: World, holdfast: Holdfast) {
    this.#world = world;
    this.#holdfast = holdfast;
    this.#random = world.volumes.random;
    this.#addNamesake();
    this.#addPredecessor();
  }

  /** Call on each busy step, after the template may have changed. */
  disturb(): void {
    const [holdfast, random] = [this.#holdfast, this.#random];
    const { wanted, workload } = holdfast;
    if (wanted !== this.#wanted) {
      const isCanary = wanted !== this.#world.stable && random.chance(0.5);
      Object.assign(holdfast, { partition: isCanary ? 1 + random.below(2) : 0, isPaused: false });
      this.#wanted = wanted;
    }
    this.#letPlayersLeave();
    if (workload.metadata.deletionTimestamp) return;
    this.#answerHalt(0.05);
    this.#answerPause(0.03);
    if (random.chance(0.15)) this.strike(random.pick(ROLLOUT_EVENTS)!);
    if (this.#world.draw.takeovers && random.chance(0.08)) this.strike(random.pick(TAKEOVERS)!);
  }

  /** Call on each quiet step. A person acts only after a verdict, and only on the pods that it and the condition Ready name. */
  help(): void {
    const { api } = this.#world;
    const { plan, workload } = Object.assign(this.#holdfast, { partition: 0, isPaused: false });
    if (workload.spec.replicas === 0) this.strike('scaleToZero');
    this.#letPlayersLeave();
    this.#answerHalt(0.5);
    this.#answerPause(0.3);
    if (plan?.trouble === undefined) return;
    const words = `${plan.trouble.message} ${plan.blockers[0]?.message}`.split(/[\s`:,;]+/);
    for (const pod of api.allPods.filter(({ metadata }) => words.includes(metadata.name))) {
      if (pod.spec.nodeName === LOST_NODE && (plan.trouble.reason !== 'WaitsForVolume' || words.includes('--force')))
        api.objects.delete(pod.metadata.name);
      else if (!api.isServer(pod)) this.#delete(pod);
    }
  }

  strike(event: Event): void {
    const { api, draw, seen, stable } = this.#world;
    const holdfast = this.#holdfast;
    const { workload } = holdfast;
    const pod = this.#random.pick(api.pods.filter((each) => isUp(each, 'game')));
    const isRolling = holdfast.wanted !== stable;
    const edit = (spec: object) => Object.assign(holdfast, { workload: api.update(workload, { spec }) });
    const actions: Record<Event, () => unknown> = {
      pause: () => Object.assign(holdfast, { isPaused: isRolling }),
      resume: () => Object.assign(holdfast, { isPaused: false, partition: 0 }),
      failHook: () => holdfast.abortAutomatically(),
      deletePod: () => pod && this.#delete(pod),
      failPod: () => pod && this.#fail(pod),
      relabelPod: () => pod && this.#estrange(pod, { metadata: { labels: { app: null } } }),
      loseNode: () => draw.volume !== 'hostPath' && this.#loseNode(),
      scaleToZero: () => edit({ replicas: workload.spec.replicas === 0 ? buildWorkload(draw).spec.replicas : 0 }),
      shiftOrdinal: () => draw.kind === 'GameStatefulSet' && edit({ reserveOrders: [this.#random.below(2)] }),
      recreateWorkload: () => this.#replaceWorkload((each) => this.#delete(each)),
      orphanWorkload: () =>
        this.#replaceWorkload((each) => api.update(each, { metadata: { ownerReferences: null } }), { orphans: true }),
      renameWorkload: () =>
        this.#replaceWorkload((each) => this.#leaving.add(this.#estrange(each).metadata.uid), { renames: true }),
    };
    if (pod) seen.add(`${draw.volume} ${event}`);
    this.#world.log(`${event}, with ${pod?.metadata.name}`);
    actions[event]();
  }

  #answerHalt(chance: number): void {
    const { pod } = this.#holdfast.plan?.blockers.find(isHalt) ?? {};
    if (pod === undefined) return;
    this.#world.seen.add('a halt');
    if (!this.#random.chance(chance)) return;
    this.#world.log(`a person skips the save of ${pod}`);
    this.#holdfast.commands.pods[pod] = { skippedAtMs: this.#world.api.nowMs };
  }

  /** A person aborts or retries. */
  #answerPause(chance: number): void {
    const holdfast = this.#holdfast;
    if (!holdfast.isAbortAutomatic) return;
    this.#world.seen.add(holdfast.isAborted ? 'an automatic abort' : 'a pause for an abort');
    if (!holdfast.isAborted && this.#random.chance(chance)) holdfast.isAborted = this.#random.chance(0.5);
  }

  #letPlayersLeave(): void {
    for (const pod of this.#world.api.allPods)
      if (this.#leaving.has(pod.metadata.uid) && this.#random.chance(0.1)) this.#delete(pod);
  }

  #replaceWorkload(collect: (pod: Pod) => unknown, how?: Parameters<Holdfast['recreate']>[0]): void {
    const { metadata } = this.#holdfast.workload;
    for (const pod of this.#world.api.allPods) if (isControlledBy(pod, metadata)) collect(pod);
    this.#holdfast.recreate(how);
  }

  /** From now on, the promises about players and hooks do not apply to this pod. */
  #estrange(pod: Pod, patch?: object): Pod {
    this.#world.api.strangers.add(pod.metadata.uid);
    return this.#world.api.update(pod, patch);
  }

  /** No webhook is asked, as in a preemption. */
  #delete(pod: Pod): void {
    if (!pod.metadata.deletionTimestamp) this.#world.api.server.delete(podType, this.#estrange(pod).metadata);
  }

  #fail(pod: Pod): void {
    const state = { terminated: { exitCode: 137, reason: 'OOMKilled', finishedAt: iso(this.#world.api.nowMs) } };
    const containerStatuses = pod.status?.containerStatuses?.map((each) => ({ ...each, ready: false, state }));
    const status = { phase: 'Failed', containerStatuses, conditions: [] };
    this.#estrange({ ...pod, unreported: undefined, status: { ...pod.status, ...status } } as Pod);
  }

  /** The node's name goes with its pods, so that new pods start on another one. */
  #loseNode(): void {
    const { api } = this.#world;
    const status = { conditions: [{ type: 'Ready', status: 'Unknown' }] };
    api.update({ kind: 'Node', metadata: { name: LOST_NODE, uid: LOST_NODE } }, { status });
    // Their grace periods have passed, or a run would spend ten minutes on them.
    const metadata = { deletionTimestamp: iso(api.nowMs), deletionGracePeriodSeconds: GRACE_SECONDS };
    for (const pod of api.allPods.filter(({ spec }) => spec.nodeName === 'node-1'))
      this.#estrange(pod, { metadata, spec: { nodeName: LOST_NODE } });
  }

  /** Another team has the same names in its own namespace. */
  #addNamesake(): void {
    const pod = this.#buildServer('lobby-theirs', 'lobby-0');
    this.#estrange(pod, { metadata: { namespace: 'other-team' } });
  }

  #addPredecessor(): void {
    const { draw, volumes } = this.#world;
    const random = this.#random;
    if ((draw.predecessor ?? 'none') === 'none') return;
    const ordinal = `lobby-${random.below(this.#holdfast.workload.spec.replicas!)}`;
    const isOfSet = random.chance(0.5);
    const name = draw.predecessor === 'backup' ? BACKUP : isOfSet ? ordinal : 'chart-7d9f-x2k4q';
    const kind = isOfSet ? 'StatefulSet' : 'ReplicaSet';
    const owner = { apiVersion: 'apps/v1', kind, name: 'chart', uid: 'chart', controller: true };
    // The cache has a pod with this label, but without its volumes while another controller owns it.
    const isCached = isOfSet || random.chance(0.3);
    const pod = this.#buildServer(name, ordinal);
    pod.metadata.labels = { app: name === BACKUP ? BACKUP : 'lobby', ...(isCached && { [REVISION_LABEL]: 'chart' }) };
    pod.metadata.ownerReferences = random.chance(0.5) ? [owner] : [];
    const stored = this.#estrange(pod);
    volumes.start();
    if (draw.predecessor === 'saves') this.#delete(stored);
  }

  /** A running pod with the volume of that ordinal. */
  #buildServer(name: string, ordinal: string): Pod {
    const { volumes, containers, terminationGracePeriodSeconds } = this.#holdfast.workload.spec.template.spec;
    const claim = [{ name: 'data', persistentVolumeClaim: { claimName: `data-${ordinal}` } }];
    const pod = { ...aPod('0', name).build(), apiVersion: 'v1', kind: 'Pod' };
    const image = name === BACKUP ? 'restic:1' : 'game:0';
    Object.assign(pod.status!.containerStatuses![0]!, { image });
    Object.assign(pod.spec, {
      terminationGracePeriodSeconds: terminationGracePeriodSeconds ?? 60,
      volumes: this.#world.draw.volume === 'templates' ? claim : volumes,
      containers: [
        { name: 'game', image, volumeMounts: containers.find((each) => each.name === 'game')!.volumeMounts },
      ],
    });
    return pod;
  }
}
