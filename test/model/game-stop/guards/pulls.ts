/** The node's images, pull pods that are quick, slow, failing or refused, and the invariant that no update stops a server for a missing image. */
import { isDeepStrictEqual } from 'node:util';
import { findGuardJob } from '../../../../core/prewarm/guard-job.ts';
import { advancePulls, type PullResult } from '../../../../core/prewarm/progress.ts';
import type { PullJob } from '../../../../core/prewarm/types.ts';
import type { Deployment } from '../../../../crds/deployment.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../../../crds/player-guard.ts';
import { isOverdue } from '../promises.ts';
import { isAnnotated } from '../webhooks.ts';
import type { Cluster } from './cluster.ts';
import type { Removal } from './promises.ts';

/** From the first request for an image until the node can have it. A `failed` one is pushed that late. */
export const PULL_SECONDS = { quick: 0, slow: 80, failed: 100, refused: 0 };

export class Pulls {
  readonly #cluster: Cluster;
  /** The node does not list them, so only a pull pod finds them. */
  readonly #images = new Set<string | undefined>();
  readonly #askedAtMs = new Map<string, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Stands for the prewarm activity. */
  step(): void {
    const { world, pods } = this.#cluster;
    const { api } = world;
    for (const { image } of pods.flatMap(({ spec }) => spec.containers)) this.#images.add(image);
    for (const guard of world.has('controllerOutage') ? [] : api.list<PlayerGuard>('PlayerGuard')) {
      const found = findGuardJob(guard, api.nowMs);
      if (found === undefined) continue;
      const observation = { nowMs: api.nowMs, isNodeReady: () => true, resultOf: () => this.#pull(found.job) };
      const next = advancePulls(found.job, found.progress, observation);
      if (!isDeepStrictEqual(next, found.progress)) api.update(JSON.parse(JSON.stringify(found.toGuard(next))));
    }
  }

  /** Whether the pod's update would start on this node without its images, although a pull pod could get them. */
  isAwaited(pod: Pod): boolean {
    const { world, draw, native, promises, guard } = this.#cluster;
    const containers = (world.api.objects.get('world') as Deployment | undefined)?.spec.template.spec.containers ?? [];
    const isLacking = draw.pull !== 'refused' && containers.some(({ image }) => !this.#images.has(image));
    const isTurnedOff = guard?.metadata.annotations?.['holdfast.dev/prewarm'] === 'false';
    const isFree = isTurnedOff || isAnnotated(pod) || promises.isRequested(pod);
    return draw.volume === 'hostPath' && native.isUpdate(pod) && isLacking && !isFree;
  }

  isBrokenBy({ pod, by, isReviewed }: Removal): boolean {
    const { world, guard } = this.#cluster;
    const hasFailed = guard?.status?.conditions?.some(({ reason }) => reason === 'PrewarmFailed');
    return by === 'owner' && isReviewed && this.isAwaited(pod) && (hasFailed || !isOverdue(world, pod));
  }

  #pull({ images }: PullJob): PullResult {
    const { draw, world } = this.#cluster;
    const { pull = 'quick' } = draw;
    if (pull === 'refused') return { refused: 'violates PodSecurity' };
    for (const { image } of images)
      if (world.api.nowMs >= this.#askedAtMs.getOrInsert(image, world.api.nowMs) + PULL_SECONDS[pull] * 1000)
        this.#images.add(image);
    if (images.every(({ image }) => this.#images.has(image))) return 'pulled';
    return pull === 'failed' ? { message: 'not found' } : 'pulling';
  }
}
