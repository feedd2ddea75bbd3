/**
 * Answers the review of a pod that guards depend on, such as a router. Its stop cuts off the players of their servers, so it
 * may go when each of those could. The servers' own reviews decide that, and start the waits.
 */
import pLimit from 'p-limit';
import { isDraining } from '../../core/admission/drains.ts';
import { describeForce, describeRequest } from '../../core/admission/pod-removal.ts';
import { isQueried } from '../../core/guards/pods.ts';
import { findGuard } from '../../core/guards/select.ts';
import { forPlayersOnly, toGuardedStop } from '../../core/guards/stop.ts';
import { FORGET_DRAINS, hasDrainRecord } from '../../core/players/drain.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { nodes, pods } from '../../kubernetes/resource-types.ts';
import { ignoreLostRace, judgeStop, type PodRemovalPorts, type Review } from './judge-stop.ts';
import { type AdmissionResponse, ALLOWED } from './plugin.ts';

const CONCURRENT_SERVERS = 32;

interface Dependency {
  pod: Pod;
  /** All guards of the namespace, and those that depend on the pod. */
  guards: readonly PlayerGuard[];
  dependents: readonly PlayerGuard[];
}

export async function judgeDependency(
  ports: PodRemovalPorts,
  { pod, guards, dependents }: Dependency,
  review: Omit<Review, 'mayQuery'>,
): Promise<AdmissionResponse> {
  const { client, clocks } = ports;
  const { signal, requester } = review;
  // A server that was created while no controller ran has no label yet.
  const { items } = await client.list(pods, { namespace: pod.metadata.namespace, signal });
  const knownNodes = new Map<string, Promise<Node | undefined>>();
  const readNode = (name: string): Promise<Node | undefined> => findObject(client, nodes, { name }, { signal });
  const verdicts = await pLimit(CONCURRENT_SERVERS).map(items, async (server) => {
    const guard = findGuard(guards, server);
    const { nodeName } = server.spec;
    if (guard === undefined || !dependents.includes(guard) || !nodeName) return { server, response: ALLOWED };
    const node = await knownNodes.getOrInsertComputed(nodeName, readNode);
    const stop = toGuardedStop(server, forPlayersOnly(guard), { node, nowMs: clocks.earliestMs() });
    const mayQuery = requester !== undefined || isQueried(guard, []);
    const asked = { ...review, mayQuery, isDependency: true };
    // Only a fleet's pod is patched in a way that can find it changed.
    const response = stop && ((await judgeStop(ports, stop, asked, false)) as AdmissionResponse);
    return { server, response: response ?? ALLOWED, isStaying: !isDraining(node) };
  });
  const refused = verdicts.find(({ response }) => !response.allowed);
  if (refused === undefined) {
    const staying = verdicts.flatMap(({ server, isStaying }) => (isStaying ? server : []));
    if (requester === 'Drain' && !review.isDryRun) await forgetDrains(ports, staying, signal);
    return verdicts.find(({ response }) => response.allowed && response.warning)?.response ?? ALLOWED;
  }
  if (!refused.response.allowed && refused.response.isError) return refused.response;
  const message =
    `Pod ${pod.metadata.name} carries the players of pod ${refused.server.metadata.name}, which is not known to be empty. ` +
    `${requester === undefined ? `${describeRequest(pod)} ` : ''}To cut them off: ${describeForce(pod, requester)}`;
  return { allowed: false, message };
}

/** This drain has got what it waited for. That of the next node is another wait, and must not begin past its deadline. */
async function forgetDrains({ client }: PodRemovalPorts, servers: readonly Pod[], signal: AbortSignal): Promise<void> {
  const recorded = servers.filter(hasDrainRecord);
  const body = { metadata: { annotations: FORGET_DRAINS } };
  await pLimit(CONCURRENT_SERVERS).map(recorded, ({ metadata }) =>
    client.patch(pods, metadata, mergePatch({ uid: metadata.uid }, body), { signal }).catch(ignoreLostRace),
  );
}
