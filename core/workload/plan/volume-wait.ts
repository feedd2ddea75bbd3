/**
 * Holds back a new pod while another server may still write to its world. ReadWriteOnce does not do that,
 * because the pods of one node can share a claim. See docs/guides/worlds.md#one-server-per-volume.
 */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Node, Pod } from '../../../crds/kubernetes.ts';
import { isGameStatefulSet, resolveReplicas } from '../../kinds.ts';
import { STUCK_AFTER_MS } from '../../outcome/pod-trouble.ts';
import { awaitsBackup, isTerminal, isTerminating } from '../../pods/predicates.ts';
import { mountsVolumeClaims, volumeClaimNames } from '../../pods/volume-claims.ts';
import {
  holds,
  isLeaving,
  listLockedWorlds,
  mayShare,
  type PodDraft,
  planWorldLock,
  SHARING_FIX,
  takeoverEndMs,
} from '../../pods/world-lock.ts';
import { describeWorld, listWorlds, listWorldsFor, type World, worldKey, worldsOf } from '../../pods/worlds.ts';
import { planBackupKeys } from '../../restic/on-stop.ts';
import { matchesLabelSelector } from '../../util/label-selector.ts';
import { controllerOf, isControlledBy } from '../../util/ownership.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { resolveStatefulSetBudgets } from './game-stateful-set/limits.ts';
import type { PartialPlan } from './kind-planner.ts';
import { hasOneServer, resolveBudgets } from './limits.ts';
import type { Blocker, Move, PlanInput } from './types.ts';

type Input = PlanInput<GameWorkload>;

/** A world, and the template of the pod that is to get it. */
export type WantedWorld = World & { template: PodDraft };

/** Several replicas share the volumes of their pod template on purpose. Those of a claim template belong to one ordinal. */
export const isExclusive = (workload: GameWorkload, pod: string, { name }: World): boolean =>
  hasOneServer(workload) || (isGameStatefulSet(workload) && volumeClaimNames(workload, pod).includes(name));

/** A workload without replicas no longer tells which worlds it has shared, so its pods keep their locks. */
export function planGameLock(pod: Pod, workload: GameWorkload, node?: Node): ReturnType<typeof planWorldLock> {
  const isEmpty = resolveReplicas(workload.spec) === 0;
  const worlds = isEmpty
    ? listLockedWorlds(pod)
    : worldsOf(pod).filter((world) => isExclusive(workload, pod.metadata.name, world));
  return planWorldLock(pod, { worlds, node, isLeaving: isEmpty || isTerminating(workload) });
}

/** A new pod has its lock from the start, because its workload may be renamed before the leader has seen it. */
export function withWorldLock(pod: Pod, workload: GameWorkload): Pod {
  const { labels, annotations } = planGameLock(pod, workload);
  const add = (own: Record<string, string> | undefined, keys: typeof labels): typeof own => {
    const added = Object.entries(keys).flatMap(([key, value]) => (value === null ? [] : [[key, value] as const]));
    return added.length === 0 ? own : { ...own, ...Object.fromEntries(added) };
  };
  const { metadata } = pod;
  const backup = planBackupKeys(pod, workload.spec.backupOnStop, () => false);
  return {
    ...pod,
    metadata: {
      ...metadata,
      labels: add(metadata.labels, { ...labels, ...backup.labels }),
      ...(backup.finalizers && { finalizers: backup.finalizers }),
      annotations: add(metadata.annotations, annotations),
    },
  };
}

/** Spares all other workloads the search for other owners' pods. */
export const mayWaitForVolume = ({ workload, revisions }: Input): boolean =>
  mountsVolumeClaims(workload) ||
  (hasOneServer(workload) && revisions.some(({ template }) => listWorlds(template.spec).length > 0));

/** With a surge, the user has asked for the workload's own pods to overlap. */
export const allowsSurge = (workload: GameWorkload): boolean =>
  isGameStatefulSet(workload)
    ? resolveStatefulSetBudgets(workload.spec).maxSurge > 0
    : resolveBudgets(workload.spec.updateStrategy ?? {}, 1).maxSurge > 0;

/** The worlds that such a pod needs for itself. In outage mode, it can still get the stable revision after the plan. */
const listOwnWorlds = (
  { workload, revisions, isOutage, stableRevision }: Input,
  pod: string,
  revision = '',
): WantedWorld[] =>
  revisions
    .filter(({ name }) => name === revision || (isOutage && name === stableRevision))
    .flatMap(({ template }) => listWorldsFor(workload, pod, template.spec).map((world) => ({ ...world, template })))
    .filter((world) => isExclusive(workload, pod, world));

/** The worlds of the pods that the moves create, or that they begin to replace. */
export const listWantedWorlds = (input: Input, moves: Move[]): WantedWorld[] =>
  moves.flatMap((move) => {
    if (move.act === 'create') return listOwnWorlds(input, move.pod, move.revision);
    const isUpdate =
      move.act === 'mark' ? move.mark.kind === 'update' : move.act === 'delete' && move.cause === 'update';
    return isUpdate ? listOwnWorlds(input, move.pod, input.allowance?.revision) : [];
  });

function explainWait(
  { workload, nowMs }: Input,
  pod: Pod,
  world: WantedWorld,
): Pick<Blocker, 'message' | 'overdueAtMs'> {
  const { name, namespace, deletionTimestamp } = pod.metadata;
  if (deletionTimestamp !== undefined) {
    // The deletion timestamp of a pod is the end of its grace period.
    const overdueAtMs = parseTimestampMs(deletionTimestamp) + STUCK_AFTER_MS;
    const stuck = `is stuck terminating. If node ${pod.spec.nodeName} is lost, make sure that it is off, then run \`kubectl delete pod ${name} -n ${namespace} --force\``;
    return { message: nowMs < overdueAtMs ? `is terminating until ${deletionTimestamp}` : stuck, overdueAtMs };
  }
  if (isControlledBy(pod, workload.metadata)) return { message: 'is still running' };
  if (isLeaving(pod)) return { message: 'goes once it may stop' };
  const owner = controllerOf(pod);
  const isTwin =
    holds(pod, world.template, world) && !matchesLabelSelector(workload.spec.selector, pod.metadata.labels);
  const fix = isTwin ? SHARING_FIX : 'Otherwise give it labels that spec.selector does not match, or a read-only mount';
  const state = owner === undefined ? 'has no owner' : `belongs to ${owner.kind} ${owner.name}`;
  return {
    message: `${state}. If it is an old server, delete it${owner ? ' and its workload' : ''}. ${fix}`,
    overdueAtMs: takeoverEndMs(workload),
  };
}

/** Each of a thousand moves can ask about the same thousands of pods. */
const writersByList = new WeakMap<Pod[], Map<string, Pod[]>>();

/** The pods that can write to each world. One that has ended counts only until its claims are backed up. */
function indexWriters(pods: Pod[]): Map<string, Pod[]> {
  const known = writersByList.get(pods);
  if (known !== undefined) return known;
  const writers = new Map<string, Pod[]>();
  for (const pod of pods.filter((each) => !isTerminal(each) || awaitsBackup(each)))
    for (const world of listWorlds(pod.spec)) writers.getOrInsert(worldKey(world), []).push(pod);
  writersByList.set(pods, writers);
  return writers;
}

function findWriter(input: Input, pods: Pod[], wanted: WantedWorld[]): Blocker | undefined {
  for (const world of wanted) {
    const pod = indexWriters(pods)
      .get(worldKey(world))
      ?.find((each) => mayShare(each, world.template, world));
    if (pod === undefined) continue;
    const { message: state, ...times } = explainWait(input, pod, world);
    const message = `A new pod waits for ${describeWorld(world)}. Pod ${pod.metadata.name} mounts it, and ${state}.`;
    return { reason: 'WaitsForVolume', message, pod: pod.metadata.name, ...times };
  }
  return undefined;
}

/** Puts a blocker in the place of each create that must wait. */
export function waitForVolumes(input: Input, creates: PartialPlan): PartialPlan {
  const { workload, pods, unselected = [], otherPods = [], hasSurgeInSpec } = input;
  if (!mayWaitForVolume(input)) return creates;
  // Among several ordinals, the pod's name already keeps a replacement waiting.
  const own = !hasOneServer(workload) || hasSurgeInSpec || allowsSurge(workload) ? [] : pods;
  const writers = [...own, ...unselected, ...otherPods];
  const waits = creates.moves.map((move) => findWriter(input, writers, listWantedWorlds(input, [move])));
  return {
    moves: creates.moves.filter((_, index) => waits[index] === undefined),
    blockers: [...creates.blockers, ...waits.filter((wait) => wait !== undefined)],
  };
}

/** An update must not delete a server whose replacement would have to wait for another owner's pod. */
export const findVolumeBlocker = (input: Input, pod: string, revision: string): Blocker | undefined =>
  input.otherPods && findWriter(input, input.otherPods, listOwnWorlds(input, pod, revision));
