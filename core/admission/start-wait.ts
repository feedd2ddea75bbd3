/**
 * Finds what would keep a server from starting again. Such a server is stopped only by force. This is about other pods, like
 * a budget, so it is no part of `decideStop`. The planner has the same rules for its own updates.
 */

import type { Deployment, ReplicaSet, StatefulSet } from '../../crds/deployment.ts';
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { deploymentNameOf } from '../deployment/replica-sets.ts';
import { resolveReplicas } from '../kinds.ts';
import { examinePod } from '../outcome/pod-trouble.ts';
import { withKeptReplicas } from '../pods/held-ordinals.ts';
import { firstOrdinals, ordinalPodName } from '../pods/ordinals.ts';
import { hasLeftServices, isActive, isReady, isScheduled, isTerminating } from '../pods/predicates.ts';
import { holdsUpDrains } from '../pods/protected.ts';
import { volumesWithClaims } from '../pods/volume-claims.ts';
import { holds, isLeaving, type PodDraft, SHARING_FIX, takeoverEndMs } from '../pods/world-lock.ts';
import { describeWorld, hasWorld, listWorlds, type World } from '../pods/worlds.ts';
import type { LockCause } from '../restic/claim-lock.ts';
import { controllerOf, isControlledBy } from '../util/ownership.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { CORDON_TAINT } from '../well-known-keys.ts';
import { isExclusive } from '../workload/plan/volume-wait.ts';
import { isRestartRequested } from './requests.ts';

/** What creates a server's next pod. */
export type Creator = GameWorkload | Deployment | ReplicaSet | StatefulSet;

export interface StartWait extends Cause<'WaitsForNeighbor' | 'WaitsForVolume' | LockCause['reason']> {
  /** It ends only if a person acts. */
  needsPerson?: boolean;
}

const isGame = (creator: Creator): creator is GameWorkload => creator.kind?.startsWith('Game') === true;
const hasOrdinals = (creator: Creator): creator is GameStatefulSet | StatefulSet =>
  creator.kind?.endsWith('StatefulSet') === true;

export const isOrderedSet = (creator: Creator): boolean =>
  hasOrdinals(creator) && creator.spec.podManagementPolicy !== 'Parallel';

/** In the order of their creation. Empty for a workload whose pods have random names. */
function listPodNames(creator: Creator): string[] {
  if (!hasOrdinals(creator)) return [];
  const [start = 0, reserved] = isGame(creator) ? [0, creator.spec.reserveOrders] : [creator.spec.ordinals?.start];
  const { spec } = isGame(creator) ? withKeptReplicas(creator) : creator;
  const ordinals = firstOrdinals(resolveReplicas(spec), new Set(reserved));
  return ordinals.map((ordinal) => ordinalPodName(creator.metadata.name, start + ordinal));
}

/** The two kinds of StatefulSet name their claims alike. */
export function draftPod(creator: Creator, name: string): PodDraft {
  const { metadata, spec } = creator.spec.template;
  if (!hasOrdinals(creator)) return { metadata, spec };
  return { metadata, spec: { ...spec, volumes: volumesWithClaims(creator as GameStatefulSet, name, spec) } };
}

/** One for each pod that the workload wants, or one for all if they are alike or it wants none. */
export function draftPods(creator: Creator): PodDraft[] {
  const names = listPodNames(creator);
  return (names.length > 0 ? names : [ordinalPodName(creator.metadata.name, 0)]).map((name) => draftPod(creator, name));
}

const areContainersReady = ({ status }: Pod): boolean =>
  status?.containerStatuses?.every(({ ready }) => ready) === true;

/** A server that fails has nothing to lose, and its restart may be the repair. */
export const mustComeBack = (pod: Pod): boolean =>
  isActive(pod) && (isReady(pod) || areContainersReady(pod)) && (hasWorld(pod) || isRestartRequested(pod));

interface Gap {
  name: string;
  pod?: Pod;
  /** The names above it. */
  waiting: string[];
}

interface Drain {
  node: Node;
  nowMs: number;
}

/**
 * A neighbor that this drain has left without a node may wait for the very uncordon that follows it. A workload without
 * players or a hook has not asked drains to wait, so they also pass a neighbor that they are restarting, until that is overdue.
 */
function mayPass(creator: Creator, pod: Pod, { node, nowMs }: Drain): boolean {
  const cordon = node.spec?.taints?.find(({ key }) => key === CORDON_TAINT);
  const isOlder = parseTimestampMs(pod.metadata.creationTimestamp) < parseTimestampMs(cordon?.timeAdded);
  if (isActive(pod) && !isScheduled(pod)) return !isOlder;
  if (!isGame(creator) || holdsUpDrains(creator)) return false;
  if (isTerminating(pod)) return pod.spec.nodeName === node.metadata.name;
  const { reason, dueAtMs } = examinePod(pod);
  return isActive(pod) && !isOlder && reason === 'PodsNotReady' && nowMs < dueAtMs;
}

/** The lowest ordinal that is not up, and that the drain may not pass. Under OrderedReady, no pod is created above it. */
function findGap(creator: Creator, pods: readonly Pod[], drain?: Drain): Gap | undefined {
  if (!isOrderedSet(creator)) return undefined;
  const byName = new Map(pods.map((pod) => [pod.metadata.name, pod]));
  const names = listPodNames(creator);
  let hasPassed = false;
  for (const [index, name] of names.entries()) {
    const found = byName.get(name);
    const pod = found && isActive(found) ? found : undefined;
    // A pod that is missing above a passed one only waits for that.
    if (pod ? isReady(pod) || hasLeftServices(pod) : hasPassed) continue;
    if (!(drain && found && mayPass(creator, found, drain))) return { name, pod, waiting: names.slice(index + 1) };
    hasPassed = true;
  }
  return undefined;
}

function describeGap(creator: Creator, gap: Gap, name: string): StartWait {
  const fix = isGame(creator) ? 'set it to Parallel' : 'create the StatefulSet again with Parallel';
  return {
    reason: 'WaitsForNeighbor',
    message: `No new pod ${name} can start while pod ${gap.name} is not ready, because podManagementPolicy is OrderedReady. Repair ${gap.name}, or ${fix}.`,
  };
}

/** `pods` are those of the workload. `drain` is that of the server's node, if it stops the server. */
export function findNeighborWait(
  creator: Creator,
  name: string,
  pods: readonly Pod[],
  drain?: Drain,
): StartWait | undefined {
  const gap = findGap(creator, pods, drain);
  return gap?.waiting.includes(name) ? describeGap(creator, gap, name) : undefined;
}

/** Returns the pods that may have a lock on the world. */
export type FindWriters = (world: World) => readonly Pod[];

function isOwnPod(creator: Creator, pod: Pod): boolean {
  const deployment = creator.kind === 'Deployment' ? creator.metadata.name : controllerOf(creator)?.name;
  return isControlledBy(pod, creator.metadata) || (deployment !== undefined && deploymentNameOf(pod) === deployment);
}

/** The lock of another workload's pod that keeps out this one's pod `name`. */
export function findVolumeWait(creator: Creator, name: string, findWriters: FindWriters): StartWait | undefined {
  if (resolveReplicas(creator.spec) === 0) return undefined;
  const draft = draftPod(creator, name);
  for (const world of listWorlds(draft.spec)) {
    if (isGame(creator) && !isExclusive(creator, name, world)) continue;
    const holder = findWriters(world).find((pod) => !isOwnPod(creator, pod) && holds(pod, draft, world));
    if (holder === undefined) continue;
    const finding = `No new pod can start while pod ${holder.metadata.name} runs the same game on ${describeWorld(world)}.`;
    const fix = isLeaving(holder)
      ? 'That pod goes once it may stop.'
      : `If that is an old server, delete its workload. ${SHARING_FIX}.`;
    return { reason: 'WaitsForVolume', message: `${finding} ${fix}`, needsPerson: !isLeaving(holder) };
  }
  return undefined;
}

interface Surroundings {
  findWriters: FindWriters;
  findDrainedNode(pod: Pod): Node | undefined;
  nowMs: number;
}

/** For the status: a stop that waits, or a pod that is missing. An ordinary start of a neighbor holds up no stop, and is left out. */
export function describeStartWait(creator: Creator, pods: readonly Pod[], around: Surroundings): StartWait | undefined {
  const names = listPodNames(creator);
  for (const name of names.length > 0 ? names : ['']) {
    const wait = findVolumeWait(creator, name, around.findWriters);
    const isNew = around.nowMs < takeoverEndMs(creator);
    if (wait !== undefined) return { ...wait, needsPerson: wait.needsPerson && !isNew };
  }
  const gap = findGap(creator, pods);
  if (gap === undefined) return undefined;
  const gapsByNode = new Map<Node, Gap | undefined>();
  for (const pod of pods) {
    const node = around.findDrainedNode(pod);
    if (!(isRestartRequested(pod) || node) || !mustComeBack(pod)) continue;
    const own = node
      ? gapsByNode.getOrInsertComputed(node, () => findGap(creator, pods, { node, nowMs: around.nowMs }))
      : gap;
    if (own?.waiting.includes(pod.metadata.name)) return describeGap(creator, own, pod.metadata.name);
  }
  const existing = new Set(pods.map(({ metadata }) => metadata.name));
  const isStuck = gap.pod !== undefined && examinePod(gap.pod).dueAtMs <= around.nowMs;
  const name = isStuck ? gap.waiting.find((each) => !existing.has(each)) : undefined;
  return name === undefined ? undefined : describeGap(creator, gap, name);
}
