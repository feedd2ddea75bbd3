/** Servers whose players cannot be seen, and how one that works is told from a version that hangs. See docs/adr/0057-waits-that-end.md. */
import { UNPLAYED_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { classifyContainers, isAnyRunning } from '../pods/game-containers.ts';
import { isUnanswered, playerStateOf } from '../pods/player-state.ts';
import { isActive } from '../pods/predicates.ts';
import { truncateList } from '../util/truncate.ts';

const MAX_NAMES = 10;

export const isGameReady = (pod: Pod, workload: WorkloadOrGuard): boolean =>
  classifyContainers(pod, workload).likely.every((name) => containerStatusOf(pod, name)?.ready === true);

/** Without a probe, `ready` only says that a process exists. */
export function passesReadinessProbe(pod: Pod, workload: WorkloadOrGuard): boolean {
  const { likely } = classifyContainers(pod, workload);
  const probed = pod.spec.containers.filter(
    ({ name, readinessProbe }) => readinessProbe !== undefined && likely.includes(name) && isAnyRunning(pod, [name]),
  );
  return probed.length > 0 && probed.every(({ name }) => containerStatusOf(pod, name)?.ready === true);
}

/** The server has been ready without answering a query, so nobody knows whether it has had a player. */
export const isReadyWithoutCount = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[UNPLAYED_ANNOTATION] === 'unknown';

export const withReadyWithoutCount = (pod: Pod): Pod => ({
  ...pod,
  metadata: { ...pod.metadata, annotations: { ...pod.metadata.annotations, [UNPLAYED_ANNOTATION]: 'unknown' } },
});

export const hasUnseenPlayers = (pod: Pod, workload: WorkloadOrGuard): boolean =>
  workload.spec.players !== undefined &&
  isUnanswered(playerStateOf(pod)) &&
  isActive(pod) &&
  isAnyRunning(pod, classifyContainers(pod, workload).likely);

export const describeUnseen = (names: readonly string[]): string =>
  `the players of ${names.length === 1 ? 'pod' : 'pods'} ${truncateList(names.toSorted(), MAX_NAMES)} cannot be seen`;

export const HOW_TO_LET_GO = 'correct spec.players, set its maxWaitSeconds, or delete the pod';
