/**
 * Keeps the updates under a guard from losing one save after another. The leader records in the guard's status which worlds
 * are stopping, and the first that may not have saved. The admission server refuses an update while the status has either.
 */
import { MAX_GUARD_SERVERS } from '../../crds/api.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard, PlayerGuardStatus } from '../../crds/player-guard.ts';
import { isDraining } from '../admission/drains.ts';
import { describeLostSave, type EndedPod, findLostSave, isStillStopping } from '../pods/game-end.ts';
import { isNodeReady } from '../pods/predicates.ts';
import { requestCommand } from '../pods/stop-commands.ts';
import { hasWorld } from '../pods/worlds.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

export type GuardSaves = Pick<PlayerGuardStatus, 'stopping' | 'lostSave'>;

interface Stops {
  /** The guard's terminating pods. `template` is the hash of the template that the pod's workload has now. */
  terminating: readonly { pod: Pod; node?: Node; template?: string }[];
  /** `rollout` is such a hash too. */
  ended: readonly EndedPod[];
  /** Those of all workloads. A new template starts afresh. */
  templates: ReadonlySet<string | undefined>;
}

export function followSaves({ status }: PlayerGuard, stops: Stops, nowMs: number): GuardSaves {
  const { terminating, ended, templates } = stops;
  const visible = terminating.filter(({ pod }) => pod.metadata.deletionGracePeriodSeconds);
  const seen = ended.flatMap(({ pod, rollout }) => {
    const end = findLostSave(pod);
    const template = rollout ?? status?.stopping?.find(({ uid }) => uid === pod.metadata.uid)?.template;
    return end && template ? { ...describeLostSave(end), template } : [];
  });
  const unseen = (status?.stopping ?? []).flatMap(({ pod, uid, until, template }) => {
    const isSeen = [...visible, ...ended].some((each) => each.pod.metadata.uid === uid);
    const message = `Pod ${pod} was not seen to stop before the end of its grace period, and may not have saved.`;
    return isSeen || nowMs < parseTimestampMs(until) ? [] : { reason: 'KilledAfterGracePeriod', message, template };
  });
  const lostSave = [status?.lostSave, ...seen, ...unseen].find((each) => each && templates.has(each.template));
  // A lost node reports nothing, and says nothing about the other servers. A drain may evict the leader before the game ends.
  const stopping = visible.flatMap(({ pod, node, template }) => {
    const { name, uid = '', deletionTimestamp: until = '' } = pod.metadata;
    return template && node && isNodeReady(node) && !isDraining(node) && isSaving(pod)
      ? { pod: name, uid, until, template }
      : [];
  });
  return { lostSave, stopping: stopping.length > 0 ? stopping.slice(0, MAX_GUARD_SERVERS) : undefined };
}

const isSaving = (pod: Pod): boolean => hasWorld(pod) && isStillStopping(pod);

export const describeHalt = ({ metadata }: PlayerGuard, message: string, pod = 'POD'): string =>
  `${message} No other world is updated until that pod's workload has a new template. To update one anyway: \`${requestCommand(metadata.namespace, pod)}\`.`;

export const holdsUpdates = ({ status }: PlayerGuard): boolean => (status?.lostSave ?? status?.stopping) !== undefined;

/** Why an update of the pod must wait. A server that is down has no save to lose, and the update may be its repair. */
export function findUpdateHold(guard: PlayerGuard, pod: Pod): string | undefined {
  const { lostSave, stopping = [] } = guard.status ?? {};
  if (!holdsUpdates(guard) || !hasWorld(pod) || !isStillStopping(pod, Number.POSITIVE_INFINITY)) return undefined;
  if (lostSave !== undefined) return describeHalt(guard, lostSave.message, pod.metadata.name);
  return stopping[0] && `Pod ${stopping[0].pod} may still be saving, so the next server waits.`;
}
