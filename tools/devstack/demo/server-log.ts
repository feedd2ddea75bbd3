/** Shows the game servers of a demo as one line, again whenever one changes its version or its players. */
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { isReady } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { gameDeployments, pods } from '../../../kubernetes/resource-types.ts';
import type { Operator } from '../operator.ts';
import { StopWaitingError, waitFor } from '../wait.ts';

export const SCOPE = { namespace: 'default' };

export interface Player {
  /** Why the connection ended, unless the player left. */
  readonly cutOff: string | undefined;
}

export function checkConnection({ cutOff }: Player): void {
  if (cutOff !== undefined) throw new StopWaitingError(`the player was cut off: ${cutOff}`);
}

export const listServers = async ({ cluster }: Operator): Promise<Pod[]> =>
  (await cluster.list(pods, { ...SCOPE, labelSelector: '!holdfast.dev/prewarm' })).items;

const runningImageOf = ({ status }: Pod): string => status?.containerStatuses?.[0]?.image ?? '';

export const isServing = (pod: Pod, image: string): boolean => isReady(pod) && runningImageOf(pod).endsWith(image);

/** During a rollout the status is written at growing intervals, so it follows the pods with a delay. */
export async function isWaitInStatus({ cluster }: Operator, name: string): Promise<boolean> {
  const { status } = await cluster.get(gameDeployments, { ...SCOPE, name });
  const isWaiting = status?.conditions?.some(({ reason }) => reason === 'GateWaiting') ?? false;
  return isWaiting && status?.updatedReadyReplicas === (status?.replicas ?? 0) - 1;
}

const formatServer = (pod: Pod): string =>
  `${pod.metadata.name} v${runningImageOf(pod).split(':').at(-1)} ${(playerStateOf(pod) ?? '').padEnd('occupied'.length)}`;

export type ShowUntil = (
  what: string,
  isDone: (servers: Pod[]) => boolean | Promise<boolean>,
  timeoutMs?: number,
) => Promise<unknown>;

/** The result fails as soon as the player is cut off. */
export function createServerLog(operator: Operator, player: Player): ShowUntil {
  const startedAt = performance.now();
  let lastLine = '';
  const show = async (): Promise<Pod[]> => {
    checkConnection(player);
    const servers = await listServers(operator);
    const line = servers.map(formatServer).join(' | ').trimEnd();
    if (line !== lastLine) console.log(`${((performance.now() - startedAt) / 1000).toFixed(1).padStart(6)} s  ${line}`);
    lastLine = line;
    return servers;
  };
  return (what, isDone, timeoutMs) => waitFor(async () => isDone(await show()), { what, timeoutMs, intervalMs: 250 });
}
