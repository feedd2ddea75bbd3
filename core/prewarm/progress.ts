/** Decides which nodes pull next, which try again and when a job is over. */
import type { ActivePull } from '../../crds/image-loader.ts';
import { backoffMs } from '../util/backoff.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { truncateText } from '../util/truncate.ts';
import type { PullError, PullJob, PullProgress, PullRefusal, PullSettings, PullSummary } from './types.ts';

export const NO_PROGRESS: PullProgress = { loaded: [], active: [], failed: [] };

/** These two limits keep the progress within the size of an annotation. */
const MAX_FAILED_NODES = 100;
const MAX_MESSAGE_LENGTH = 500;
const RETRY_DELAY_MS = 2_000;
const MAX_RETRY_DELAY_MS = 60_000;
/** A pull that has not failed by then has found its image. */
const FOUND_AFTER_MS = 10_000;

/** `postponed`: the pod has to wait for quota, which costs no attempt. */
export type PullResult = 'pulling' | 'pulled' | 'postponed' | PullRefusal | PullError;

interface PullObservation {
  resultOf(pull: ActivePull): PullResult;
  isNodeReady(node: string): boolean;
  nowMs: number;
}

type Scope = Pick<PullJob, 'nodes' | 'onFailure'>;

export const isPausedByFailure = ({ onFailure }: Pick<PullSettings, 'onFailure'>, { failed }: PullProgress): boolean =>
  failed.some(({ isFatal }) => onFailure === 'pause' || isFatal);

export const hasFoundImages = ({ attempt, startTime }: ActivePull, nowMs: number): boolean =>
  attempt === 1 && parseTimestampMs(startTime) + FOUND_AFTER_MS <= nowMs;

const mayStartNodes = (job: Scope, progress: PullProgress): boolean =>
  !isPausedByFailure(job, progress) && progress.failed.length < MAX_FAILED_NODES;

function findPendingNodes({ nodes }: Scope, { loaded, active, failed, refused }: PullProgress): string[] {
  const started = new Set([...loaded, ...(refused?.nodes ?? []), ...[...active, ...failed].map(({ node }) => node)]);
  return nodes.filter((node) => !started.has(node));
}

export function summarizePulls(job: Scope, progress: PullProgress): PullSummary {
  const { loaded, active, failed } = progress;
  const pending = findPendingNodes(job, progress).length;
  const isPulling = active.length > 0 || (pending > 0 && mayStartNodes(job, progress));
  const unfinished = new Set([...active, ...failed].map(({ node }) => node)).size;
  const outcome = failed.length > 0 ? 'Failed' : 'Succeeded';
  return {
    phase: isPulling ? 'Pulling' : outcome,
    desired: loaded.length + unfinished + (progress.refused?.nodes.length ?? 0) + pending,
    succeeded: loaded.length,
    failed: failed.length,
  };
}

/**
 * A node that is not Ready, or has been tainted since, is forgotten. One that only lost its pods is not, or the eviction of a workload's last pod
 * would clear a failure, and the replacement would get the image that cannot be pulled.
 */
export function advancePulls(
  job: Scope & PullSettings & Pick<PullJob, 'leftOut'>,
  progress: PullProgress,
  observation: PullObservation,
): PullProgress {
  const { isNodeReady, nowMs } = observation;
  const leftOut = new Set(job.leftOut?.map(({ node }) => node));
  const mayPull = ({ node }: { node: string }): boolean => isNodeReady(node) && !leftOut.has(node);
  const failed = progress.failed.filter(mayPull);
  const next: PullProgress = { ...progress, loaded: [...progress.loaded], active: [], failed };
  for (const pull of progress.active.filter(mayPull)) {
    const { node, attempt } = pull;
    const result = resultWithinTimeout(job, pull, observation);
    const startTime = formatRfc3339(nowMs + backoffMs(attempt - 1, RETRY_DELAY_MS, MAX_RETRY_DELAY_MS));
    if (result === 'pulled') next.loaded.push(node);
    else if (result === 'pulling') next.active.push(pull);
    else if (result === 'postponed') next.active.push({ node, attempt, startTime });
    else if (attempt < job.attempts && ('refused' in result ? result.mayPass : !result.isFatal))
      next.active.push({ node, attempt: attempt + 1, startTime });
    else if ('refused' in result)
      next.refused = {
        nodes: [...(next.refused?.nodes ?? []), node],
        message: truncateText(result.refused, MAX_MESSAGE_LENGTH),
      };
    else failed.push({ ...result, node, message: truncateText(result.message, MAX_MESSAGE_LENGTH) });
  }
  const free = mayStartNodes(job, next) ? Math.max(0, job.parallelism - next.active.length) : 0;
  next.active.push(
    ...findPendingNodes(job, next)
      .slice(0, free)
      .map((node) => ({ node, attempt: 1, startTime: formatRfc3339(nowMs) })),
  );
  return next;
}

function resultWithinTimeout(
  { timeoutSeconds, onRefusal }: PullSettings,
  pull: ActivePull,
  { resultOf, nowMs }: PullObservation,
): PullResult {
  const result = resultOf(pull);
  if (typeof result === 'object' && 'refused' in result && onRefusal === undefined)
    return { message: `the pull pod was rejected: ${result.refused}` };
  const isOverdue = result === 'pulling' && nowMs >= parseTimestampMs(pull.startTime) + timeoutSeconds * 1000;
  return isOverdue ? { message: `the pull did not finish within ${timeoutSeconds} s` } : result;
}

export const describePulls = ({ succeeded, desired, failed }: PullSummary): string =>
  `${succeeded} of ${desired} nodes have pulled the images${failed === 0 ? '' : `, ${failed} failed`}`;

export function describePullFailure({ failed }: PullProgress): string {
  const first = failed.find(({ isFatal }) => isFatal) ?? failed[0];
  const others = failed.length > 1 ? ` and ${failed.length - 1} more` : '';
  return `Prewarming failed on node ${first?.node}${others}: ${first?.message}`;
}

export const describeRefusal = ({ message }: { message: string }): string =>
  `Pull pods are refused, so servers stop before their nodes have the new images: ${message}`;
