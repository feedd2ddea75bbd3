/** Translates an ImageLoader's spec into a pull job, and between its status and the job's progress. */
import type { ImageLoader, ImageLoaderSpec, ImageLoaderStatus } from '../../crds/image-loader.ts';
import type { Condition, Node } from '../../crds/kubernetes.ts';
import { tolerates } from '../pods/node-taints.ts';
import { isNodeReady, isTerminating } from '../pods/predicates.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { stampConditions } from '../util/conditions.ts';
import { shortHash } from '../util/hash.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { describePullFailure, describePulls, summarizePulls } from './progress.ts';
import { DEFAULT_SETTINGS } from './settings.ts';
import type { PullJob, PullProgress, PullSummary } from './types.ts';

const DEFAULT_BACKOFF_LIMIT = 3;

/** A spec change starts over. */
const currentStatus = ({ metadata, status = {} }: ImageLoader): ImageLoaderStatus =>
  status.observedGeneration === metadata.generation ? status : {};

export const isLoaderFinished = (loader: ImageLoader): boolean =>
  isTerminating(loader) || currentStatus(loader).completionTime !== undefined;

/** `podNodes` are the nodes of the pods that match `spec.podSelector`. */
export function buildLoaderJob(
  { apiVersion, kind, metadata, spec }: ImageLoader,
  nodes: Node[],
  podNodes: string[],
): PullJob {
  const { imagePullPolicy = 'Always', imagePullSecrets, serviceAccountName, tolerations } = spec;
  return {
    owner: { apiVersion, kind, name: metadata.name, uid: metadata.uid ?? '' },
    number: metadata.generation ?? 0,
    images: [...new Set(spec.images)].map((image) => ({ image, imagePullPolicy })),
    podSpec: { imagePullSecrets, serviceAccountName, tolerations },
    nodes: selectNodes(spec, nodes, podNodes)
      .filter((node) => canRunPod(spec, node))
      .map((node) => node.metadata.name)
      .sort(),
    parallelism: spec.parallelism ?? DEFAULT_SETTINGS.parallelism,
    timeoutSeconds: spec.jobTimeout || DEFAULT_SETTINGS.timeoutSeconds,
    attempts: 1 + (spec.backoffLimit ?? DEFAULT_BACKOFF_LIMIT),
    onFailure: 'continue',
  };
}

function selectNodes({ podSelector, nodeSelector }: ImageLoaderSpec, nodes: Node[], podNodes: string[]): Node[] {
  // A mistyped pod selector must not pull on the whole cluster.
  const selector = podNodes.length > 0 ? { names: podNodes } : nodeSelector;
  if (selector === undefined) return podSelector === undefined ? nodes : [];
  const names = new Set(selector.names);
  return nodes.filter(
    ({ metadata: { name, labels = {} } }) =>
      (names.size === 0 || names.has(name)) && matchesLabelSelector({ matchLabels: selector.matchLabels }, labels),
  );
}

/** Pull pods bypass the scheduler, so only NoExecute taints apply. */
function canRunPod({ tolerations = [] }: ImageLoaderSpec, node: Node): boolean {
  return (
    isNodeReady(node) &&
    (node.spec?.taints ?? []).every((taint) => taint.effect !== 'NoExecute' || tolerates(tolerations, taint))
  );
}

export function readLoaderProgress(loader: ImageLoader): PullProgress {
  const { loadedNodes = [], activePulls = [], failedStatuses = [] } = currentStatus(loader);
  const failed = failedStatuses.map(({ node = '', name: image, message = '' }) => ({ node, image, message }));
  return { loaded: loadedNodes, active: activePulls, failed };
}

export function buildLoaderStatus(
  loader: ImageLoader,
  job: PullJob,
  progress: PullProgress,
  nowMs: number,
): ImageLoaderStatus {
  const { loaded, active, failed } = progress;
  const summary = summarizePulls(job, progress);
  return {
    observedGeneration: loader.metadata.generation,
    revision: shortHash(canonicalJson(loader.spec)),
    startTime: currentStatus(loader).startTime ?? formatRfc3339(nowMs),
    ...(summary.phase !== 'Pulling' && { completionTime: formatRfc3339(nowMs) }),
    // Health checks written for BCS treat `desired == succeeded` as healthy, and any `failedStatuses` as degraded.
    desired: summary.desired || -1,
    active: active.length,
    completed: loaded.length + failed.length,
    succeeded: loaded.length,
    ...(loaded.length > 0 && { loadedNodes: loaded }),
    ...(active.length > 0 && { activePulls: active }),
    ...(failed.length > 0 && {
      failedNodes: failed.map(({ node }) => node),
      failedStatuses: failed.map(({ node, image, message }) => ({ node, message, ...(image && { name: image }) })),
    }),
    conditions: stampConditions(loader, buildConditions(summary, progress), nowMs),
  };
}

function buildConditions(summary: PullSummary, progress: PullProgress): Condition[] {
  const stalled = (reason: string, message: string): Condition[] => [
    { type: 'Ready', status: 'False', reason, message },
    { type: 'Stalled', status: 'True', reason, message },
  ];
  if (summary.desired === 0)
    return stalled('NoNodes', 'No Ready node matches spec.podSelector, spec.nodeSelector and spec.tolerations');
  if (summary.phase === 'Failed') return stalled('PrewarmFailed', describePullFailure(progress));
  const isDone = summary.phase === 'Succeeded';
  return [
    {
      type: 'Ready',
      status: isDone ? 'True' : 'False',
      reason: isDone ? 'ImageLoaded' : 'Prewarming',
      message: describePulls(summary),
    },
  ];
}
