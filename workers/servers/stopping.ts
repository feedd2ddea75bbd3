/**
 * A game that outlives its SIGTERM still takes players. The leader goes on counting them, and takes an empty server out of
 * its Services. One with players stays in them, because kube-proxy ends the UDP flows to an endpoint that it loses.
 */
import { askServer } from '../../activities/players/ask-server.ts';
import type { QueryPlayers } from '../../activities/players/types.ts';
import type { RecorderPorts } from '../../activities/ports.ts';
import { describePlayers } from '../../core/game-stop/last-check.ts';
import { mayHavePlayers } from '../../core/pods/player-state.ts';
import { deletionRequestedAtMs, hasRunningContainer } from '../../core/pods/predicates.ts';
import { planWithdrawal } from '../../core/services/withdrawal.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { mergePatch, strategicPatch } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { ServerRecords } from '../players/server-records.ts';
import { getServer, type ServerPorts } from '../players/servers.ts';
import type { CachedServer, Duty } from './loop.ts';

/** Most games have exited by the first query, and then cost nothing. */
const INTERVAL_MS = 2_000;

type Ports = Pick<RecorderPorts, 'client' | 'recorder' | 'nowMs'> &
  ServerPorts & { queryPlayers: QueryPlayers; players: ServerRecords };

export const closeStoppingServers = (ports: Ports): Duty => ({
  failureMessage: 'failed to take a stopping server out of its Services; retrying',
  concurrency: 64,
  hasWork: ({ pod, workload }) =>
    Boolean(pod.metadata.deletionGracePeriodSeconds && workload?.spec?.players) && hasRunningContainer(pod),
  async perform(server, signal) {
    const dueInMs = deletionRequestedAtMs(server.pod) + INTERVAL_MS - ports.nowMs();
    if (dueInMs > 0) return { afterMs: dueInMs };
    if ((await count(ports, server)) === 0) await withdraw(ports, server, signal);
    return { afterMs: INTERVAL_MS };
  },
});

async function count(ports: Ports, { pod, workload }: CachedServer): Promise<number | undefined> {
  const { players: records, recorder } = ports;
  const { namespace, name, uid } = pod.metadata;
  const answer = await askServer(ports, pod, workload!);
  if ('problem' in answer || getServer(ports, namespace, uid) === undefined) return void records.forget(pod);
  // Those who were there when the stop began have had their Warning.
  const joined = answer.players - (records.playersOf(pod) ?? (mayHavePlayers(pod) ? answer.players : 0));
  records.recordAnswer(records.track(pod, []), answer, pod);
  if (joined > 0) {
    const message = `Pod ${name} has taken ${describePlayers(joined)} since its SIGTERM. Its end cuts them off.`;
    recordWarning(recorder, workload!, 'Stop', { reason: 'PlayersCutOff', message });
  }
  return answer.players;
}

async function withdraw({ client, nowMs }: Ports, { pod }: CachedServer, signal: AbortSignal): Promise<void> {
  const { metadata, status } = planWithdrawal(pod, nowMs());
  const { uid } = pod.metadata;
  if (metadata) await client.patch(pods, pod.metadata, mergePatch({ uid }, { metadata }), { signal });
  if (status)
    await client.patch(pods, pod.metadata, strategicPatch({ uid }, { status }), { subresource: 'status', signal });
}
