/**
 * Keeps the updates under a guard from losing one save after another. The leader records in the guard's status which worlds
 * are stopping, and the first that may not have saved. The admission server refuses an update while the status has either.
 * It records the stop of each update itself, because the leader may be down.
 */
import { MAX_GUARD_SERVERS } from '../../crds/api.ts';
import type { Node, Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import type { PlayerGuard, PlayerGuardStatus } from '../../crds/player-guard.ts';
import { isDraining } from '../admission/drains.ts';
import { terminationGraceSecondsOf } from '../pods/containers.ts';
import { describeLostSave, type EndedPod, findLostSave } from '../pods/game-end.ts';
import { findGuardedGrace } from '../pods/grace-period.ts';
import { deletionRequestedAtMs, isNodeReady } from '../pods/predicates.ts';
import { describeSaveWait, describeUnseenStop, hasSaveToLose } from '../pods/saves.ts';
import { requestCommand } from '../pods/stop-commands.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { shortHash } from '../util/hash.ts';
import { formatRfc3339, parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../util/timestamps.ts';

export type GuardSaves = Pick<PlayerGuardStatus, 'stopping' | 'lostSave'>;

/** How long the leader waits to see a deletion that was allowed. Another webhook may have refused it. */
const ADMITTED_MS = 30_000;

type Templated = { metadata: { name: string }; spec: { template: PodTemplateSpec } };

export const hashTemplate = ({ metadata, spec }: Templated): string =>
  shortHash(canonicalJson([metadata.name, spec.template]));

const graceMsOf = (pod: Pod): number => (findGuardedGrace(pod) ?? terminationGraceSecondsOf(pod.spec)) * 1000;

/** The status once an update of this pod is allowed. Undefined if that has no save to lose. */
export function addStopping(
  { status }: PlayerGuard,
  pod: Pod,
  workload: Templated,
  nowMs: number,
): GuardSaves | undefined {
  if (!hasSaveToLose(pod, graceMsOf(pod) / 1000)) return undefined;
  const { name, uid = '' } = pod.metadata;
  const entry = {
    pod: name,
    uid,
    since: formatRfc3339(nowMs),
    until: formatRfc3339(nowMs + graceMsOf(pod)),
    template: hashTemplate(workload),
  };
  return { stopping: [...(status?.stopping ?? []).filter((each) => each.uid !== uid), entry] };
}

interface Stops {
  /** The guard's pods that are not seen to terminate. */
  active?: readonly Pod[];
  /** The guard's terminating pods. `template` is the hash of the template that the pod's workload has now. */
  terminating: readonly { pod: Pod; node?: Node; template?: string }[];
  /** `rollout` is such a hash too. */
  ended: readonly EndedPod[];
  /** `ended` lacks the pods that were gone before this time. */
  seesEndsSinceMs?: number;
  /** Those of all workloads. A new template starts afresh. */
  templates: ReadonlySet<string | undefined>;
}

export function followSaves({ status }: PlayerGuard, stops: Stops, nowMs: number): GuardSaves {
  const { active = [], terminating, ended, seesEndsSinceMs = 0, templates } = stops;
  const findActive = (uid: string) => active.find(({ metadata }) => metadata.uid === uid);
  const visible = terminating.filter(({ pod }) => pod.metadata.deletionGracePeriodSeconds);
  const seen = ended.flatMap(({ pod, rollout }) => {
    const end = findLostSave(pod);
    const template = rollout ?? status?.stopping?.find(({ uid }) => uid === pod.metadata.uid)?.template;
    return end && template ? { ...describeLostSave(end), template } : [];
  });
  const unseen = (status?.stopping ?? []).flatMap(({ pod, uid, since, until, template }) => {
    const isSeen = findActive(uid) || [...visible, ...ended].some((each) => each.pod.metadata.uid === uid);
    const message = `${describeUnseenStop(pod)}.`;
    const isMissed =
      nowMs >= parseTimestampMs(until) || parseTimestampMs(since) + TIMESTAMP_RESOLUTION_MS <= seesEndsSinceMs;
    return isSeen || !isMissed ? [] : { reason: 'KilledAfterGracePeriod', message, template };
  });
  const lostSave = [status?.lostSave, ...seen, ...unseen].find((each) => each && templates.has(each.template));
  // A lost node reports nothing, and says nothing about the other servers. A drain may evict the leader before the game ends.
  const stopping = visible.flatMap(({ pod, node, template }) => {
    const { name, uid = '', deletionTimestamp: until = '' } = pod.metadata;
    return template && node && isNodeReady(node) && !isDraining(node) && hasSaveToLose(pod)
      ? { pod: name, uid, since: formatRfc3339(deletionRequestedAtMs(pod)), until, template }
      : [];
  });
  for (const entry of status?.stopping ?? []) {
    const pod = findActive(entry.uid);
    if (pod && nowMs < parseTimestampMs(entry.since) + ADMITTED_MS) stopping.push(entry);
  }
  return { lostSave, stopping: stopping.length > 0 ? stopping.slice(0, MAX_GUARD_SERVERS) : undefined };
}

export const describeHalt = ({ metadata }: PlayerGuard, message: string, pod = 'POD'): string =>
  `${message} No other world is updated until that pod's workload has a new template. To update one anyway: \`${requestCommand(metadata.namespace, pod)}\`.`;

export const holdsUpdates = ({ status }: PlayerGuard): boolean => (status?.lostSave ?? status?.stopping) !== undefined;

/** Why an update of the pod must wait. A server that is down has no save to lose, and the update may be its repair. */
export function findUpdateHold(guard: PlayerGuard, pod: Pod): string | undefined {
  const { lostSave, stopping = [] } = guard.status ?? {};
  if (!holdsUpdates(guard) || !hasSaveToLose(pod, Number.POSITIVE_INFINITY)) return undefined;
  if (lostSave !== undefined) return describeHalt(guard, lostSave.message, pod.metadata.name);
  const other = stopping.find(({ uid }) => uid !== pod.metadata.uid);
  return other && describeSaveWait(other.pod);
}
