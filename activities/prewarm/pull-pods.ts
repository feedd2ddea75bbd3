/** Keeps one pod for each active pull of a workflow, and no others. */

import { RESTRICTED_SECURITY_CONTEXT } from '../../core/pods/busybox.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { PullResult } from '../../core/prewarm/progress.ts';
import {
  buildPullPod,
  type PullPodOptions,
  pullPodName,
  readPullResult,
  userOfPullPod,
} from '../../core/prewarm/pull-pod.ts';
import type { PullJob } from '../../core/prewarm/types.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import type { ActivePull } from '../../crds/image-loader.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { readAdmittedPod, readLimitRanges } from '../../kubernetes/namespace-rules.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { type PrewarmPorts, WORKFLOW_INDEX } from './ports.ts';
import type { PrewarmRequest } from './types.ts';

export class PullPods {
  readonly #ports: PrewarmPorts;
  readonly #request: PrewarmRequest;
  readonly #signal: AbortSignal;
  /** The errors of rejected creates, by pod name. After a restart, the create is simply sent again. */
  readonly #rejections = new Map<string, string>();

  constructor(ports: PrewarmPorts, request: PrewarmRequest, signal: AbortSignal) {
    this.#ports = ports;
    this.#request = request;
    this.#signal = signal;
  }

  resultOf(job: PullJob, pull: ActivePull): PullResult {
    const name = pullPodName(job, pull);
    const pod = this.#get(name);
    if (pod !== undefined) return readPullResult(pod);
    const rejection = this.#rejections.get(name);
    if (rejection === undefined) return 'pulling';
    const isQuotaFull = rejection.includes('exceeded quota');
    const willFreeQuota = isQuotaFull && this.#list().some((each) => !isTerminating(each));
    return willFreeQuota ? 'postponed' : { refused: rejection, mayPass: isQuotaFull };
  }

  async sync(job: PullJob, active: ActivePull[]): Promise<void> {
    await this.deleteExcept(active.map((pull) => pullPodName(job, pull)));
    const due = active.filter(({ startTime }) => parseTimestampMs(startTime) <= this.#ports.nowMs());
    const missing = due.filter((pull) => this.#get(pullPodName(job, pull)) === undefined);
    if (missing[0] === undefined) return;
    const options = await this.#readOptions(job, missing[0]);
    await Promise.all(missing.map((pull) => this.#create(buildPullPod(job, pull, options))));
  }

  /** A pull pod has nothing to shut down, and on a dead node a graceful deletion would never finish. */
  async deleteExcept(names: string[]): Promise<void> {
    const unwanted = this.#list().filter((pod) => !names.includes(pod.metadata.name) && needsDeletion(pod));
    const deletions = unwanted.map(async ({ metadata }) => {
      try {
        await this.#ports.client.delete(pods, metadata, {
          uid: metadata.uid,
          gracePeriodSeconds: 0,
          signal: this.#signal,
        });
      } catch (error) {
        if (!isApiError(error, 'notFound', 'conflict')) throw error;
      }
    });
    await Promise.all(deletions);
  }

  async #readOptions(job: PullJob, pull: ActivePull): Promise<PullPodOptions> {
    const { client, busyboxImage } = this.#ports;
    const limitRanges = (await readLimitRanges(client, this.#request.namespace)) ?? [];
    // Earlier pull pods may fill the quota, which fails a dry run too.
    const user = job.user ?? this.#list().map(userOfPullPod).find(Boolean);
    const options = { ...this.#request, busyboxImage, limitRanges, user };
    if (user !== undefined) return options;
    // A namespace may assign a user, and refuse any other. No real pull has attempt 0, so the name is free.
    const admitted = await readAdmittedPod(client, buildPullPod(job, { ...pull, attempt: 0 }, options));
    return { ...options, user: userOfPullPod(admitted) || RESTRICTED_SECURITY_CONTEXT.runAsUser };
  }

  async #create(pod: Pod): Promise<void> {
    try {
      await this.#ports.client.create(pods, pod, { signal: this.#signal });
    } catch (error) {
      if (isApiError(error, 'forbidden', 'invalid', 'badRequest'))
        this.#rejections.set(pod.metadata.name, error.message);
      else if (!isApiError(error, 'alreadyExists')) throw error;
    }
  }

  #get(name: string): Pod | undefined {
    return this.#ports.pullPods.get({ namespace: this.#request.namespace, name });
  }

  #list(): readonly Pod[] {
    return this.#ports.pullPods.in(this.#request.namespace).byIndex(WORKFLOW_INDEX, this.#request.workflowId);
  }
}

/** False if only a finalizer keeps the pod. */
export const needsDeletion = ({ metadata }: Pod): boolean => metadata.deletionGracePeriodSeconds !== 0;
