/** Decides what a workload must pull, and where. The planner and the prewarm activity share this decision. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Container, ControllerRevision, Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { updatesInPlace } from '../kinds.ts';
import { initContainersOf } from '../pods/containers.ts';
import { isHeldPod } from '../pods/held-ordinals.ts';
import { HOT_PATCH_CONFIG_ANNOTATION, hotPatchConfigOf } from '../pods/hot-patch/config.ts';
import { sameImage } from '../pods/images.ts';
import { hasRunningContainer, isActive, revisionOf } from '../pods/predicates.ts';
import { listWorldsFor } from '../pods/worlds.ts';
import { isAborted } from '../reasons.ts';
import { templateOf } from '../revisions/revisions.ts';
import { isSuspended } from '../suspension.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { findCondition } from '../util/conditions.ts';
import { fieldsOf, itemsOf } from '../util/plain-json.ts';
import { hasImage, lacksImage } from './node-images.ts';
import { hasFoundImages } from './progress.ts';
import { findUser, pullFieldsOf } from './pull-pod.ts';
import { readRecord } from './record.ts';
import { mergeFailures, repeatsAtMs } from './repeats.ts';
import { type PullRequest, readRequest } from './request.ts';
import { DEFAULT_SETTINGS, ignoresFailures, isOptedIn, isTurnedOff, parsePrewarmSettings } from './settings.ts';
import type { PullImage, PullJob, PullProgress, PullSettings } from './types.ts';

interface WorkloadPrewarmInput {
  workload: GameWorkload;
  controllerRevisions: readonly ControllerRevision[];
  pods: readonly Pod[];
  target: string | undefined;
  stable: string | undefined;
  update: string | undefined;
  nodeOf(name: string): { ready: boolean; imageKeys?: string } | undefined;
  nowMs: number;
}

export interface WorkloadPrewarm {
  revision: ControllerRevision;
  job: PullJob;
  progress: PullProgress;
  /** The progress that the next pass starts from, and how to store its result. */
  pass: { progress: PullProgress; toRecord(next: PullProgress): PullProgress };
  /** Every node pulls before any pod is updated. Otherwise the job has the nodes that the planner has requested. */
  isEveryNodeFirst: boolean;
  /** Whether the pod's update needs an image that its node has yet to pull. */
  awaitsPull(pod: Pod): boolean;
  /** Names an invalid annotation. Nothing is pulled or updated until it is fixed. */
  problem?: string;
}

const MAX_PARALLELISM = 100;

/** It must not throw for an object that an older CRD let through. */
const mayPullEverywhere = (workload: GameWorkload): boolean =>
  isOptedIn(workload) || workload.spec?.template?.metadata?.annotations?.[HOT_PATCH_CONFIG_ANNOTATION] !== undefined;

/** The revision to pull for, according to the status. This is cheap, and rules out most workloads. */
export function findPrewarmTarget(workload: GameWorkload, request: PullRequest | undefined): string | undefined {
  const { metadata, status } = workload;
  if (isSuspended(metadata) || metadata.deletionTimestamp !== undefined) return undefined;
  if (request?.isReturn) return request.nodes.length > 0 ? status?.currentRevision : undefined;
  const reason = findCondition(status?.conditions, 'Progressing')?.reason;
  const isStopped =
    isAborted(status) || reason === 'InvalidTemplate' || status?.updateRevision === status?.currentRevision;
  return isStopped || (request === undefined && !mayPullEverywhere(workload)) ? undefined : status?.updateRevision;
}

/** Undefined if there is nothing to pull. A pod that goes back to the stable revision waits only for what is evidently gone. */
export function resolveWorkloadPrewarm(input: WorkloadPrewarmInput): WorkloadPrewarm | undefined {
  const { workload, controllerRevisions, target, stable = '', nodeOf } = input;
  const isReturn = target === stable;
  if (isReturn && input.pods.every((pod) => revisionOf(pod) === stable)) return undefined;
  const revisions = new Map(controllerRevisions.map((each) => [each.metadata.name, each]));
  const [found, update] = [revisions.get(target ?? ''), revisions.get(input.update ?? '')];
  const template = found && templateOf(found);
  if (found === undefined || !template) return undefined;
  const mayKeepNodes = updatesInPlace(workload) || listWorldsFor(workload, '', template.spec).length > 0;
  const pullsByDefault = mayKeepNodes && !isTurnedOff(workload);
  if (!pullsByDefault && !mayPullEverywhere(workload)) return undefined;
  const pods = input.pods.filter((pod) => isActive(pod) && !isHeldPod(workload, pod));
  // The stable revision counts even without pods, because replacements are created from it.
  const changes = new Map(
    [...new Set([stable, ...pods.map(revisionOf)])].map((name) => {
      const from = revisions.get(name);
      return [name, findContainersToPull(from ? templateOf(from) : null, template)];
    }),
  );
  const isOutdated = (pod: Pod): boolean => Boolean(changes.get(revisionOf(pod))?.length);
  // In place, the kubelet pulls with what admission and the defaults have given the pod.
  const running = updatesInPlace(workload)
    ? pods.find((pod) => isOutdated(pod) && hasRunningContainer(pod))
    : undefined;
  const images = toPullImages([...new Set([...changes.values()].flat())], template, !isReturn, running);
  const isEveryNodeFirst =
    !isReturn && workload.spec.replicas !== 0 && (isOptedIn(workload) || images.some(({ directories }) => directories));
  if (images.length === 0 || !(isEveryNodeFirst || pullsByDefault)) return undefined;
  const podsByNode = Map.groupBy(pods, ({ spec }) => spec.nodeName ?? '');
  // A released ordinal can be older than the stable revision, whose images its node then never had.
  const isNewer = (pod: Pod): boolean => (revisions.get(revisionOf(pod))?.revision ?? 0) > found.revision;
  const needs = new Map<string, boolean>();
  const needsImages = (name: string): boolean =>
    needs.getOrInsertComputed(name, () => {
      const node = { ...nodeOf(name), pods: podsByNode.get(name) ?? [] };
      const hadImages = isReturn && node.pods.filter(isOutdated).every(isNewer);
      const isMissing = (image: PullImage): boolean => (hadImages ? lacksImage(node, image) : !hasImage(node, image));
      return node.ready === true && node.pods.some(isOutdated) && images.some(isMissing);
    });
  // The stable revision still has the record of its own rollout, under another number.
  const revision = isReturn && update ? { ...found, revision: update.revision } : found;
  const record = readRecord(revision, [...podsByNode.keys()]);
  const { progress, pass } = isEveryNodeFirst ? withoutRepeats(record) : withRepeats(record, needsImages, input.nowMs);
  const failedNodes = progress.failed.map(({ node }) => node);
  const requested = new Set([...failedNodes, ...(readRequest(update)?.nodes ?? [])]);
  const settings = parsePrewarmSettings(
    workload,
    isEveryNodeFirst ? undefined : getNodeDefaults(progress, input.nowMs),
  );
  const { name, uid = '' } = revision.metadata;
  const secrets = [template, running].flatMap((each) => itemsOf(each?.spec.imagePullSecrets));
  const imagePullSecrets = [...new Map(secrets.map((each) => [fieldsOf(each).name, each])).values()];
  const job: PullJob = {
    ...(typeof settings === 'string' ? DEFAULT_SETTINGS : settings),
    // The stable image exists, so a failure says nothing about the other nodes.
    ...(isReturn && { onFailure: 'continue' }),
    owner: { apiVersion: 'apps/v1', kind: 'ControllerRevision', name, uid },
    number: revision.revision,
    images,
    podSpec: { ...pullFieldsOf(template.spec), ...(secrets.length > 0 && { imagePullSecrets }) },
    user: findUser([{ spec: template.spec }, ...pods.slice(0, 10)]),
    nodes: (isEveryNodeFirst ? [...podsByNode.keys()].sort() : [...requested]).filter(needsImages),
  };
  const excused = ignoresFailures(workload) ? failedNodes : [];
  const settled = new Set([...progress.loaded, ...(progress.refused?.nodes ?? []), ...excused]);
  const awaitsPull = (pod: Pod): boolean =>
    isOutdated(pod) && !settled.has(pod.spec.nodeName ?? '') && needsImages(pod.spec.nodeName ?? '');
  const problem = typeof settings === 'string' ? settings : undefined;
  return { revision, job, progress, pass, isEveryNodeFirst, awaitsPull, problem };
}

type Repeats = Pick<WorkloadPrewarm, 'progress' | 'pass'>;

const withoutRepeats = (progress: PullProgress): Repeats => ({
  progress,
  pass: { progress, toRecord: (next) => next },
});

/** A node that has lost its pods keeps its failure until that is due, so that their replacements get the stable revision. */
function withRepeats(record: PullProgress, needsImages: (node: string) => boolean, nowMs: number): Repeats {
  const recent = record.failed.filter((each) => nowMs < repeatsAtMs(each));
  const due = record.failed.filter((each) => !recent.includes(each) && needsImages(each.node));
  const toRecord = (next: PullProgress): PullProgress => ({ ...next, failed: mergeFailures(due, next, nowMs) });
  const progress = { ...record, failed: [...due, ...recent] };
  return { progress, pass: { progress: { ...record, failed: recent }, toRecord } };
}

/** The request limits the pulls. Until the image is known to exist, only a few nodes try it. No refusal ends a failure. */
function getNodeDefaults({ loaded, active, failed }: PullProgress, nowMs: number): PullSettings {
  const isFound =
    active.every(({ attempt }) => attempt === 1) &&
    (loaded.length > 0 || active.some((pull) => hasFoundImages(pull, nowMs)));
  const onRefusal = failed.length === 0 ? 'continue' : undefined;
  return { ...DEFAULT_SETTINGS, onRefusal, ...(isFound && { parallelism: MAX_PARALLELISM }) };
}

/** An invalid template can have an image of any type. */
const containersOf = ({ spec }: Pick<Pod, 'spec'>): Container[] =>
  [...initContainersOf(spec), ...spec.containers].filter(({ image }) => typeof image === 'string');

/** If the pod's revision is gone, `from` is null and every image counts as new. */
function findContainersToPull(from: PodTemplateSpec | null, to: PodTemplateSpec): Container[] {
  const before = from === null ? [] : containersOf(from);
  const hasNewImage = ({ name, image = '' }: Container): boolean =>
    !before.some((old) => old.name === name && sameImage(old.image ?? '', image));
  const config = hotPatchConfigOf(to);
  const hasNewConfig = canonicalJson(config ?? {}) !== canonicalJson((from && hotPatchConfigOf(from)) ?? {});
  const isHotPatched = ({ name }: Container): boolean => name === config?.container;
  return containersOf(to).filter((each) => hasNewImage(each) || (isHotPatched(each) && hasNewConfig));
}

function toPullImages(
  containers: Container[],
  template: PodTemplateSpec,
  checksPaths: boolean,
  pod?: Pod,
): PullImage[] {
  const current = pod ? containersOf(pod) : [];
  const config = checksPaths ? hotPatchConfigOf(template) : undefined;
  return [...Map.groupBy(containers, ({ image = '' }) => image)].map(([image, users]) => ({
    image,
    imagePullPolicy: users[0]?.imagePullPolicy ?? current.find(({ name }) => name === users[0]?.name)?.imagePullPolicy,
    ...(users.some(({ name }) => name === config?.container) && { directories: config?.paths }),
  }));
}
