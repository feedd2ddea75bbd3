/**
 * The lock that makes a renamed workload wait for the old server. The leader lists a server's worlds in an annotation of its
 * pod. The planner keeps game workloads off them, and deploy/manifests/world-policy.ts all others, by the same rules.
 *
 *     claim data itzg/minecraft-server /
 *     directory /srv/worlds itzg/minecraft-server /creative
 *     node kubernetes.io/hostname=node-1
 *
 * A world's line has the repository of the image that writes to it, and the mount's `subPath`. So a file browser or another game is not held back.
 */
import { LOCKED_WORLDS_ANNOTATION, SHARED_VOLUME_LABEL, SHARES_WORLDS_ANNOTATION } from '../../crds/api.ts';
import type { KubernetesObject, Node, Pod, PodSpec } from '../../crds/kubernetes.ts';
import { hasController } from '../util/ownership.ts';
import { fieldsOf, itemsOf } from '../util/plain-json.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { HOSTNAME_LABEL } from '../well-known-keys.ts';
import { classifyContainers } from './game-containers.ts';
import { listPinnedKeys, mayRunOn, NODE_NAME_FIELD, type NodeValues, valuesOfNode } from './node-pins.ts';
import { ownSpecOf } from './own-containers.ts';
import { splitImage } from './pinned-images.ts';
import { awaitsBackup, isTerminal, isTerminating } from './predicates.ts';
import { listWorlds, listWritableMounts, type World, worldKey, worldsOf } from './worlds.ts';

/** A pod, or a template with the volumes that its pod would get. */
export interface PodDraft {
  metadata?: { annotations?: Record<string, string> };
  spec: PodSpec;
}

const TAKEOVER_MS = 30_000;
/** It is left out of a repository, because a mirror has the same game. */
export const REGISTRY = '^([^/]*[.:][^/]*/)?(library/)?';
const REGISTRY_PATTERN = new RegExp(REGISTRY);
const LEAVING = 'leaving';

export const SHARING_FIX = `If both are to run on it, give either pod template the annotation ${SHARES_WORLDS_ANNOTATION}: "true"`;

/** Until then, a lock that keeps out this workload needs no attention: Helm creates the new one before it deletes the old one. */
export const takeoverEndMs = ({ metadata }: KubernetesObject): number =>
  (parseTimestampMs(metadata.creationTimestamp) || 0) + TAKEOVER_MS;

export const hasWorldLock = (pod: Pod): boolean =>
  SHARED_VOLUME_LABEL in (pod.metadata.labels ?? {}) && (!isTerminal(pod) || awaitsBackup(pod));

/** Nobody has to act for its lock to end. An orphan keeps its label, but nothing removes it any more. */
export const isLeaving = (pod: Pod): boolean =>
  isTerminating(pod) || (pod.metadata.labels?.[SHARED_VOLUME_LABEL] === LEAVING && hasController(pod));

const repositoryOf = (container: unknown): string =>
  splitImage(String(fieldsOf(container).image)).name.replace(REGISTRY_PATTERN, '');

const listLines = (container: unknown, worlds: World[]): string[] =>
  worlds.flatMap((world) =>
    listWritableMounts(container, world).map(
      ({ subPath = '' }) => `${worldKey(world)} ${repositoryOf(container)} /${String(subPath)}`,
    ),
  );

/** Init containers are left out, because unrelated pods prepare their volumes with the same few images. */
const listLocking = (pod: PodDraft): unknown[] =>
  pod.metadata?.annotations?.[SHARES_WORLDS_ANNOTATION] === 'true' ? [] : itemsOf(ownSpecOf(pod).containers);

/** The backup sidecars of unrelated servers often write to one share, so only the game locks. */
function listGameLines(pod: Pod, worlds: World[]): string[] {
  const { likely } = classifyContainers(pod, undefined);
  const games = listLocking(pod).filter((container) => likely.includes(String(fieldsOf(container).name)));
  const lines = games.flatMap((container) => listLines(container, worlds));
  return lines.length > 0 ? lines : listLocking(pod).flatMap((container) => listLines(container, worlds));
}

/** Only the labels by which a pod is likely to be pinned, because the pod's readers may not be allowed to read nodes. */
function describeNode({ spec }: Pod, node: Node): string[] {
  const keys = [NODE_NAME_FIELD, HOSTNAME_LABEL, ...listPinnedKeys(spec)];
  return keys.map((key) => `node ${key}=${String(valuesOfNode(node)(key))}`);
}

interface Lock {
  /** The worlds that the pod has to itself. */
  worlds: World[];
  node?: Node;
  /** Its workload is deleted, or has no replicas. */
  isLeaving: boolean;
}

/** The keys of a merge patch. A directory is locked once its node is known. */
export function planWorldLock(pod: Pod, lock: Lock | undefined): Record<'labels' | 'annotations', Changes> {
  const { worlds = [], node } = lock ?? {};
  const located = worlds.filter(({ kind }) => kind !== 'directory' || node);
  const lines = located.length === 0 ? [] : listGameLines(pod, located);
  if (node && lines.length > 0 && worlds.some(({ kind }) => kind === 'directory'))
    lines.push(...describeNode(pod, node));
  return {
    labels: { [SHARED_VOLUME_LABEL]: worlds.length === 0 ? null : lock?.isLeaving ? LEAVING : 'true' },
    annotations: { [LOCKED_WORLDS_ANNOTATION]: [...new Set(lines)].join('\n') || null },
  };
}

type Changes = Record<string, string | null>;

/** Until a pod with only directories has a node, it has the label without the annotation. */
function readLines(pod: Pod): string[] {
  if (!hasWorldLock(pod)) return [];
  const lines = pod.metadata.annotations?.[LOCKED_WORLDS_ANNOTATION]?.split('\n');
  if (lines !== undefined) return lines;
  const directories = worldsOf(pod).filter(({ kind }) => kind === 'directory');
  return listGameLines(pod, directories);
}

/** For a pod whose workload is gone, so that nothing tells any more which worlds it has shared. */
export const listLockedWorlds = (pod: Pod): World[] =>
  worldsOf(pod).filter((world) => readLines(pod).some((line) => line.startsWith(`${worldKey(world)} `)));

/** What a pod tells about its node. */
const nodeValuesOf =
  (pod: Pod): NodeValues =>
  (key) => {
    const prefix = `node ${key}=`;
    const line = readLines(pod).find((each) => each.startsWith(prefix));
    if (line !== undefined) return line.slice(prefix.length);
    return key === NODE_NAME_FIELD ? pod.spec.nodeName : fieldsOf(pod.spec.nodeSelector)[key];
  };

/** Both have this world by its key. A directory of another node is another world. */
export const mayShare = (pod: Pod, draft: PodDraft, world: World): boolean =>
  world.kind !== 'directory' || mayRunOn(draft.spec, nodeValuesOf(pod));

/**
 * Whether the pod's lock keeps such a pod of another workload off this world of the draft. If each game also has a world that
 * the other lacks, they are two servers that share a folder, as of plugins.
 */
export function holds(pod: Pod, draft: PodDraft, world: World): boolean {
  const locked = new Set(readLines(pod));
  const isSuccessor = (container: unknown): boolean => {
    if (!listLines(container, [world]).some((line) => locked.has(line))) return false;
    const wanted = new Set(listLines(container, listWorlds(draft.spec)));
    const ofGame = [...locked].filter((line) => line.includes(` ${repositoryOf(container)} /`));
    return wanted.isSubsetOf(locked) || ofGame.every((line) => wanted.has(line));
  };
  return listLocking(draft).some(isSuccessor) && mayShare(pod, draft, world);
}
