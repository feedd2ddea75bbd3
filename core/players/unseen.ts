/** Servers whose players cannot be seen, and what messages say about them. */
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { classifyContainers, isAnyRunning } from '../pods/game-containers.ts';
import { hasHadPlayers, isUnanswered, playerStateOf } from '../pods/player-state.ts';
import { isActive } from '../pods/predicates.ts';
import { forceCommand } from '../pods/stop-commands.ts';

/** A longer command would not fit into a condition. */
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

export const hasUnseenPlayers = (pod: Pod, workload: WorkloadOrGuard): boolean =>
  workload.spec.players !== undefined &&
  isUnanswered(playerStateOf(pod)) &&
  isActive(pod) &&
  isAnyRunning(pod, classifyContainers(pod, workload).likely);

/** What seems to be the game is down. But somebody has played, so a container that still runs keeps a stop waiting. */
export function mayHideGame(pod: Pod, workload: WorkloadOrGuard): boolean {
  const { all, likely } = classifyContainers(pod, workload);
  return hasHadPlayers(pod) && !isAnyRunning(pod, likely) && isAnyRunning(pod, all);
}

/** The message of `ServerSilent`, without its period. */
export function describeSilence(pods: readonly Pod[], workload: WorkloadOrGuard): string {
  const fix = pods.every((pod) => hasUnseenPlayers(pod, workload))
    ? 'correct it, or set its maxWaitSeconds'
    : 'if the game has stopped, name only the game in spec.players.containers';
  const names = pods.map(({ metadata }) => metadata.name).sort();
  return `The query of spec.players gets no answer (${fix}), so ${describeUnseen(workload.metadata.namespace, names)}`;
}

/** `names` are sorted. */
export function describeUnseen(namespace: string | undefined, names: readonly string[]): string {
  const { length } = names;
  const [pods, them] =
    length === 1
      ? [`pod ${names[0]}`, 'it']
      : [`${length} pods`, length > MAX_NAMES ? `the first ${MAX_NAMES}` : 'them'];
  return `the players of ${pods} cannot be seen. To stop ${them} anyway, run \`${forceCommand(namespace, names.slice(0, MAX_NAMES))}\``;
}
