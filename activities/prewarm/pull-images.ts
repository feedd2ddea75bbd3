/**
 * Implements `pullImages`. Each pass stores the progress before it creates or deletes pods, so another replica can take
 * over at any point. It also reads the job again, which is how a newer template supersedes it.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { isActive } from '../../core/pods/predicates.ts';
import {
  buildLoaderJob,
  buildLoaderStatus,
  isLoaderFinished,
  readLoaderProgress,
} from '../../core/prewarm/image-loader.ts';
import {
  advancePulls,
  describePullFailure,
  describePulls,
  describeRefusal,
  isPausedByFailure,
  summarizePulls,
} from '../../core/prewarm/progress.ts';
import { findUser, PULL_POD_KEY } from '../../core/prewarm/pull-pod.ts';
import type { PullProgress } from '../../core/prewarm/types.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { equalStatus } from '../../core/workload/status/status.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { imageLoaders, pods } from '../../kubernetes/resource-types.ts';
import { FENCE_WAIT_MS } from '../workload/store-fence.ts';
import { getGuardJob } from './guard-job.ts';
import { isCachedNodeReady, type PrewarmPorts, type StoredJob } from './ports.ts';
import { PullPods } from './pull-pods.ts';
import type { PrewarmKey, PrewarmReport, PrewarmRequest } from './types.ts';
import { forgetUnfinishedPulls, getWorkloadJob } from './workload-job.ts';

/** A pass reads only caches, and writes the progress at most once. */
const PASS_INTERVAL_MS = 500;
const REPORT_INTERVAL_MS = 60_000;

/** @throws ApiError (retryable), or the signal's reason. */
export async function pullImages(
  ports: PrewarmPorts,
  request: PrewarmRequest,
  signal: AbortSignal,
): Promise<PrewarmReport> {
  const pods = new PullPods(ports, request, signal);
  const readJob =
    request.kind === 'ImageLoader'
      ? createLoaderJobReader(ports, request, signal)
      : () => (request.kind === 'PlayerGuard' ? getGuardJob : getWorkloadJob)(ports, request);
  const pass = async (): Promise<PrewarmReport> => {
    const stored = await readJob();
    if (stored !== undefined) return await advanceJob(ports, stored, pods, signal);
    await forgetUnfinishedPulls(ports, request, signal);
    await pods.deleteExcept([]);
    return { phase: 'NotNeeded', message: 'There is nothing to pull' };
  };
  const progressStore =
    request.kind === 'ImageLoader'
      ? ports.imageLoaders
      : request.kind === 'PlayerGuard'
        ? ports.guards
        : ports.stores.controllerRevisions;
  const endsAtMs = ports.nowMs() + REPORT_INTERVAL_MS;
  let report: PrewarmReport = { phase: 'Pulling', message: 'Waiting for up-to-date caches' };
  while (ports.nowMs() < endsAtMs) {
    try {
      // With a stale cache, finished pulls would seem to time out.
      if ([ports.pullPods, progressStore].every((store) => store.in(request.namespace).isFresh()))
        report = await pass();
    } catch (error) {
      if (!isApiError(error, 'conflict', 'notFound')) throw error;
    }
    if (report.phase !== 'Pulling') break;
    await delay(PASS_INTERVAL_MS, undefined, { signal });
  }
  return report;
}

async function advanceJob(
  ports: PrewarmPorts,
  stored: StoredJob,
  pods: PullPods,
  signal: AbortSignal,
): Promise<PrewarmReport> {
  const { job, progress } = stored;
  const next = advancePulls(job, progress, {
    resultOf: (pull) => pods.resultOf(job, pull),
    isNodeReady: (node) => isCachedNodeReady(ports, node),
    nowMs: ports.nowMs(),
  });
  await stored.save(next, signal);
  recordEvents(ports, stored, next);
  await pods.sync(job, next.active);
  const summary = summarizePulls(job, next);
  const isPaused = summary.phase === 'Failed' && isPausedByFailure(job, next);
  return { phase: isPaused ? 'Paused' : summary.phase, message: `${job.owner.name}: ${describePulls(summary)}` };
}

/** Uses the event reasons of the BCS webhook. */
function recordEvents({ recorder }: PrewarmPorts, { subject, job, progress }: StoredJob, next: PullProgress): void {
  const record = (type: 'Normal' | 'Warning', reason: string, message: string): void =>
    recordEvent(recorder, subject, 'Prewarm', { type, reason, message });
  const { phase, desired, succeeded } = summarizePulls(job, next);
  const onNodes = (count: number): string =>
    `${job.images.map(({ image }) => image).join(', ')} on ${count} ${count === 1 ? 'node' : 'nodes'}`;
  const wasPulling = progress.active.length > 0;
  if (!wasPulling && phase === 'Pulling') record('Normal', 'ImageLoading', `Pulling ${onNodes(desired - succeeded)}.`);
  if (wasPulling && phase === 'Succeeded' && succeeded > 0)
    record('Normal', 'ImageLoaded', `Pulled ${onNodes(succeeded)}.`);
  if (!progress.refused && next.refused) record('Warning', 'PullPodRefused', describeRefusal(next.refused));
  if (progress.failed.length === 0 && next.failed.length > 0)
    record('Warning', 'ImageNotFound', describePullFailure(next));
}

/**
 * Reads and writes the progress of an ImageLoader. `spec.podSelector` can match pods that are not cached, so the
 * returned function lists them once per generation.
 */
function createLoaderJobReader(
  ports: PrewarmPorts,
  key: PrewarmKey,
  signal: AbortSignal,
): () => Promise<StoredJob | undefined> {
  let listed: { version: string; nodes: string[]; user: number | undefined } | undefined;
  return async () => {
    const loader = ports.imageLoaders.get(key);
    if (loader === undefined || isLoaderFinished(loader)) return undefined;
    const version = `${loader.metadata.uid}/${loader.metadata.generation}`;
    if (listed?.version !== version) {
      const selected = await listSelectedPods(ports, loader, signal);
      listed = { version, nodes: selected.flatMap((pod) => pod.spec.nodeName ?? []), user: findUser(selected) };
    }
    const job = { ...buildLoaderJob(loader, ports.stores.nodes.list(), listed.nodes), user: listed.user };
    return {
      subject: loader,
      job,
      progress: readLoaderProgress(loader),
      async save(next) {
        const status = buildLoaderStatus(loader, job, next, ports.nowMs());
        if (equalStatus(loader.status, status)) return;
        const { metadata } = await ports.client.replaceStatus(imageLoaders, { ...loader, status }, { signal });
        await ports.imageLoaders
          .in(metadata.namespace)
          .whenReached(metadata.resourceVersion ?? '0', { timeoutMs: FENCE_WAIT_MS, signal });
      },
    };
  };
}

async function listSelectedPods(
  { client }: PrewarmPorts,
  { metadata: { namespace }, spec }: ImageLoader,
  signal: AbortSignal,
): Promise<Pod[]> {
  if (spec.podSelector === undefined) return [];
  const labelSelector = [formatLabelSelector(spec.podSelector), `!${PULL_POD_KEY}`].filter(Boolean).join();
  const { items } = await client.list(pods, { namespace, labelSelector, signal });
  return items.filter(isActive);
}
