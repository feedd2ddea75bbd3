/** The images of the node, the pull pods that fetch them, and the promise that no server is stopped for a missing one. */

import { isUnanswered, playerStateOf } from '../../../core/pods/player-state.ts';
import { conditionOf, revisionOf } from '../../../core/pods/predicates.ts';
import { imageKeysOf } from '../../../core/prewarm/node-images.ts';
import { advancePulls, type PullResult } from '../../../core/prewarm/progress.ts';
import { formatRecord, RECORD_ANNOTATION } from '../../../core/prewarm/record.ts';
import { REQUEST_ANNOTATION, readRequest } from '../../../core/prewarm/request.ts';
import type { PullJob } from '../../../core/prewarm/types.ts';
import { findPrewarmTarget, resolveWorkloadPrewarm } from '../../../core/prewarm/workload-job.ts';
import type { Move, Plan } from '../../../core/workload/plan/types.ts';
import type { ControllerRevision, Pod } from '../../../crds/kubernetes.ts';
import type { Random } from '../random.ts';
import { isUp } from './containers.ts';
import { excuses } from './excuses.ts';
import type { Holdfast } from './holdfast.ts';
import type { World } from './world.ts';

const ALL_IMAGES = ['game:1', 'game:2', 'game:3', 'side:1', 'side:2', 'side:3'];

/** A pod's image may be pinned to a digest, which in this model is its tag. */
const imagesOf = ({ spec }: Pick<Pod, 'spec'>): string[] =>
  spec.containers.map(({ name, image = '' }) => `${name}:${/\d+/.exec(image.replace('sha256', ''))?.[0]}`);

export class Pulls {
  readonly #world: World;
  readonly #holdfast: Holdfast;
  readonly #random: Random;
  readonly #images: Set<string>;
  #hasCollected = false;
  #wasRefused = false;

  constructor(world: World, holdfast: Holdfast, random: Random) {
    [this.#world, this.#holdfast, this.#random] = [world, holdfast, random];
    this.#images = new Set(world.draw.pulls ? ['pause:1'] : ALL_IMAGES);
  }

  get imageKeys(): string | undefined {
    return imageKeysOf({ status: { images: [{ names: [...this.#images] }] } });
  }

  storeRequest({ pulls }: Plan): void {
    if (pulls) this.#annotate(pulls.owner.name, REQUEST_ANNOTATION, JSON.stringify(pulls.request));
  }

  /** One pass of the prewarm activity. People send `retry` now and then, but not in a return. */
  step(): void {
    const { api, draw, isOpen } = this.#world;
    if (!draw.pulls) return;
    this.#updateImages();
    const { workload } = this.#holdfast;
    const { updateRevision: update = '', currentRevision: stable } = workload.status ?? {};
    const target = findPrewarmTarget(workload, readRequest(api.objects.get(update) as ControllerRevision | undefined));
    const controllerRevisions = api.list<ControllerRevision>('ControllerRevision');
    const node = { ready: !this.#world.faults.has('kubeletOutage'), imageKeys: this.imageKeys };
    const input = { workload, controllerRevisions, pods: api.pods, target, stable, update, nowMs: api.nowMs };
    const prewarm = resolveWorkloadPrewarm({ ...input, nodeOf: (name) => (name === 'node-1' ? node : undefined) });
    if (prewarm === undefined || this.#world.faults.has('temporalOutage')) return;
    const { job, pass, revision } = prewarm;
    const isRetried = this.#random.chance(isOpen ? 0.1 : 1) && target !== stable;
    const before = isRetried ? { ...pass.progress, failed: [] } : pass.progress;
    const observation = { resultOf: () => this.#pull(job), isNodeReady: () => node.ready, nowMs: api.nowMs };
    const next = advancePulls(job, before, observation);
    if (next.failed.length > 0) this.#world.seen.add('a pull has failed');
    this.#annotate(revision.metadata.name, RECORD_ANNOTATION, formatRecord(revision, pass.toRecord(next)));
  }

  /** For the move that begins an update. */
  findStopWithoutImage(move: Move, pod: Pod): string | undefined {
    const { draw } = this.#world;
    const staysOnNode = move.act !== 'delete' || (draw.volume !== undefined && draw.volume !== 'readOnly');
    if (!draw.pulls || !staysOnNode || !isUp(pod, 'game')) return undefined;
    const own = this.#imagesOf(revisionOf(pod));
    const wanted = this.#imagesOf('revision' in move ? move.revision : this.#holdfast.wanted);
    const missing = wanted.filter((image) => !own.includes(image) && !this.#images.has(image));
    if (missing.length === 0) return undefined;
    const isDown = conditionOf(pod, 'Ready')?.status !== 'True' || isUnanswered(playerStateOf(pod));
    const isExcused = excuses.apply({ pullPodRefused: this.#wasRefused, downBeforePull: isDown });
    return isExcused ? undefined : `a server was stopped for ${missing.join()}, which its node lacks`;
  }

  #imagesOf(revision: string): string[] {
    return imagesOf(this.#holdfast.revisions.find(({ name }) => name === revision)!.template);
  }

  /** The kubelet pulls for its own containers. Once, it removes the unused images that only a return would need. */
  #updateImages(): void {
    const { api, stable } = this.#world;
    for (const pod of api.allPods)
      for (const image of imagesOf(pod)) if (isUp(pod, image.split(':')[0]!)) this.#images.add(image);
    if (this.#hasCollected || this.#holdfast.wanted === stable) return;
    const used = new Set([...api.allPods.flatMap(imagesOf), ...this.#imagesOf(this.#holdfast.wanted)]);
    for (const image of this.#imagesOf(stable))
      if (!used.has(image) && this.#images.delete(image)) this.#hasCollected = true;
  }

  #pull({ images }: PullJob): PullResult {
    const { draw, isOpen, seen } = this.#world;
    if (draw.pulls === 'refused') {
      this.#wasRefused = true;
      seen.add('a pull pod was refused');
      return { refused: 'denied by a webhook' };
    }
    if (draw.pulls === 'failed' && isOpen && this.#random.chance(0.8)) return { message: 'not found' };
    if (this.#random.chance(0.8)) return 'pulling';
    for (const { image } of images) this.#images.add(image);
    seen.add('a pull has ended');
    return 'pulled';
  }

  #annotate(name: string, key: string, value: string): void {
    const revision = this.#world.api.objects.get(name);
    if (revision === undefined || revision.metadata.annotations?.[key] === value) return;
    this.#world.log(`${name} has ${value}`);
    this.#world.api.update(revision, { metadata: { annotations: { [key]: value } } });
  }
}
