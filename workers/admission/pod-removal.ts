/**
 * The review that makes evictions and deletions wait for the pod's claim, hook and players. The matchConditions in
 * deploy/chart/templates/admission-webhooks.yaml say which requests arrive here. The leader runs it too, for stored requests.
 */

import { readDeployment, readGuards, readNativeOwner } from '../../activities/guards/read.ts';
import { ownerKeyOf, workloadTypeOf } from '../../activities/workload/kinds.ts';
import { isDraining } from '../../core/admission/drains.ts';
import { toEviction } from '../../core/admission/protection.ts';
import { findStoredRequest, REQUEST_CAUSES } from '../../core/admission/requests.ts';
import type { Stop } from '../../core/game-stop/types.ts';
import { findOwnerWish } from '../../core/guards/owner.ts';
import { isQueried } from '../../core/guards/pods.ts';
import { addStopping, findUpdateHold, type GuardSaves } from '../../core/guards/saves.ts';
import { findGuard, listDependents } from '../../core/guards/select.ts';
import { toGuardedStop } from '../../core/guards/stop.ts';
import { describeDrainDeadline } from '../../core/pods/drain-cap.ts';
import { findGuardedGrace, findLongerGrace } from '../../core/pods/grace-period.ts';
import { hasRunningContainer, isActive, isNodeReady } from '../../core/pods/predicates.ts';
import { hasWorld } from '../../core/pods/worlds.ts';
import { findBackupHold } from '../../core/restic/on-stop.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { playerGuards } from '../../kubernetes/resource-types.ts';
import { leaveBudget } from './budget.ts';
import { judgeDependency } from './dependency.ts';
import { readDrainDeadline } from './drain-clock.ts';
import { judgeStop, type PodRemovalPorts, type Review } from './judge-stop.ts';
import {
  type AdmissionPlugin,
  type AdmissionRequest,
  type AdmissionResponse,
  ALLOWED,
  describeRemoval,
  isEviction,
  readTarget,
  type Target,
} from './plugin.ts';
import { type AllowedRemoval, recordAfterCap, recordRemoval } from './record.ts';
import { type LongerStop, refuseShortening, removeWithGrace } from './save-grace.ts';
import { readPodAndNode } from './target.ts';
import { judgeNextStart, readDrainNotice, readPullHold, withNotice } from './worlds.ts';

const RETIRE_ATTEMPTS = 5;

/** The last one is the name of all controllers if they do not use their own accounts. */
const OWNER_USERS: readonly string[] = [
  'system:serviceaccount:kube-system:replicaset-controller',
  'system:serviceaccount:kube-system:statefulset-controller',
  'system:kube-controller-manager',
];

interface Removal extends Target {
  /** `owner` is a deletion by a ReplicaSet or StatefulSet. `stored` is no request, but the leader's look for one. */
  kind: 'eviction' | 'deletion' | 'owner' | 'stored';
  /** The request and its user, in words. */
  cause?: string;
  user?: string;
}

interface Verdict {
  response: AdmissionResponse;
  /** The version that was judged. Absent if the pod is gone, or the leader finds no request. */
  pod?: Pod;
  /** The node, if this removal of a server is part of its drain. */
  drained?: Node;
  /** The removal is allowed, but would leave a guarded world too little time. */
  longer?: LongerStop;
}

const kindOf = (request: AdmissionRequest): Removal['kind'] =>
  isEviction(request) ? 'eviction' : OWNER_USERS.includes(request.userInfo?.username ?? '') ? 'owner' : 'deletion';

export const createPodRemovalPlugin =
  (ports: PodRemovalPorts): AdmissionPlugin =>
  async (request, signal) => {
    const removal = {
      ...readTarget(request),
      kind: kindOf(request),
      cause: describeRemoval(request),
      user: request.userInfo?.username,
    };
    const { response, pod, drained, longer } = await reviewRemoval(ports, removal, signal);
    const isRemoved = response.allowed && pod !== undefined && !removal.isDryRun;
    if (isRemoved && removal.kind === 'eviction') await leaveBudget(ports, pod, signal);
    const form = { isEviction: isEviction(request), namesPeriod: removal.gracePeriodSeconds !== undefined };
    const outcome = isRemoved && longer ? await removeWithGrace(ports, pod, longer, form, signal) : ALLOWED;
    const notice = pod && drained && (await readDrainNotice(ports, pod, drained, signal));
    return withNotice(outcome.allowed ? response : outcome, notice);
  };

/**
 * Everything is read from the API server: an override or a result must count at once, and nothing may come from the
 * request, whose sender is not authenticated. Starts over if the pod changes before it is retired, because that change may be a claim.
 * @throws if it cannot decide, and the removal must then be refused.
 */
export async function reviewRemoval(
  ports: PodRemovalPorts,
  removal: Removal,
  signal: AbortSignal,
  attempt = 1,
): Promise<Verdict> {
  const { client, clocks, trustsRequests } = ports;
  const { kind, isDryRun } = removal;
  const { pod, node } = await readPodAndNode(ports, removal, signal);
  if (pod === undefined || !isActive(pod))
    return { response: refuseShortening(pod, removal.gracePeriodSeconds, kind === 'eviction') ?? ALLOWED };
  const free = { response: ALLOWED, ...(kind !== 'stored' && { pod }) };
  // An update on a cordoned node is no part of its drain.
  const isDrain = isDraining(node) && (kind === 'eviction' || kind === 'deletion');
  if (isDrain) ports.onDrain?.();
  const key = ownerKeyOf(pod);
  const guards = await readGuards(ports, pod, signal);
  const own = findGuard(guards, pod);
  const dependents = listDependents(guards, pod);
  // Who asks for a router's stop, and whether that is forced, is read as for a server.
  const guard = own ?? dependents[0];
  if (key === undefined && guard === undefined) return free;
  const drained = isDrain && guard === own ? node : undefined;
  const deadline = isDrain ? await readDrainDeadline(ports, node, { isDryRun, signal }) : undefined;
  const request = kind === 'stored' ? undefined : { isEviction: kind === 'eviction', user: removal.user };
  if (deadline?.hasPassed) {
    if (!isDryRun) await recordAfterCap(ports, { pod, guard, request }, signal);
    return { ...passAfterCap(removal, pod, own && node), drained };
  }

  const workload = key && (await findObject(client, workloadTypeOf(key.kind), key, { signal }));
  const owner = guard && (await readNativeOwner(client, pod, signal));
  const nowMs = clocks.earliestMs();
  const stored = findStoredRequest(pod, workload ?? owner, node, nowMs);
  const isByOwner = kind === 'owner' && owner !== undefined && findOwnerWish(pod, owner) !== undefined;
  const stop = guard
    ? toGuardedStop(pod, guard, { node, nowMs, isByOwner })
    : workload && toEviction(pod, workload, node, nowMs);
  if (stop === undefined || (kind === 'stored' && stored === undefined)) return free;
  // The review is forged, or the controller has yet to see a rollback.
  if (kind === 'owner' && owner !== undefined && !isByOwner && stored === undefined && !stop.isForced) {
    const message = `${owner.kind} ${owner.metadata.name} does not show that this pod must go.`;
    return { response: { allowed: false, message }, pod };
  }
  const mayBeUpdate = own !== undefined && isByOwner && !stored && !stop.isForced;
  const deployment = mayBeUpdate ? await readDeployment(client, owner, signal) : undefined;
  const pull = mayBeUpdate ? await readPullHold(ports, own, { pod, owner, deployment, node }, signal) : undefined;
  const isUpdate = mayBeUpdate && hasWorld(pod) && findOwnerWish(pod, owner, deployment) === 'Update';
  const hold = pull?.isFailed ? pull.message : isUpdate && findWorldHold(own, pod);
  if (hold) return { response: { allowed: false, message: hold }, pod };

  const requester = isByOwner || stored ? 'Owner' : isDrain ? 'Drain' : trustsRequests ? 'User' : undefined;
  const cause = stored === undefined || isByOwner ? removal.cause : REQUEST_CAUSES[stored];
  const mayQuery = requester !== undefined || guard === undefined || isQueried(guard, []);
  const review = { isDryRun, isEviction: kind === 'eviction', cause, requester, mayQuery, signal } as const;
  const allowed: AllowedRemoval = { stop, request, stored, owner: isByOwner ? owner : undefined };
  const onPermit: Review['onPermit'] = ({ permit, hook }, count) => Object.assign(allowed, { permit, hook, count });
  // A router in which nothing runs carries nobody.
  const isNeeded = dependents.length > 0 && hasRunningContainer(pod) && !stop.isForced;
  const asDependency = isNeeded ? await judgeDependency(ports, { pod, guards, dependents }, review) : ALLOWED;
  const judgeServer = async () =>
    (stored === 'deletedOwner' ? undefined : await judgeNextStart(ports, { stop, workload, owner, drained }, review)) ??
    (await judgeStop(ports, stop, { ...review, onPermit, pull }, attempt < RETIRE_ATTEMPTS));
  const response = asDependency.allowed && guard === own ? await judgeServer() : asDependency;
  if (response === 'changed') return await reviewRemoval(ports, removal, signal, attempt + 1);
  const saves =
    response.allowed && isUpdate && !isDryRun && stop.isNodeReady && addStopping(own, pod, deployment ?? owner, nowMs);
  if (saves && !(await storeSaves(ports, own, saves, signal, attempt)))
    return await reviewRemoval(ports, removal, signal, attempt + 1);
  if (response.allowed && !isDryRun) await recordRemoval(ports, allowed, signal);
  if (response.allowed)
    return { response, pod: stop.pod, drained, longer: findLongerStop(stop, removal, requester, { own, workload }) };
  if (deadline === undefined) return { response, pod: stop.pod, drained };
  return { response: { ...response, message: `${describeDrainDeadline(deadline)} ${response.message}` }, pod, drained };
}

const findWorldHold = (guard: PlayerGuard, pod: Pod): string | undefined =>
  findUpdateHold(guard, pod) ?? findBackupHold(pod, guard.spec.backupOnStop)?.message;

/** Returns false if the guard has changed, perhaps by another update, and the review may start over. */
async function storeSaves(
  { client }: PodRemovalPorts,
  guard: PlayerGuard,
  saves: GuardSaves,
  signal: AbortSignal,
  attempt: number,
): Promise<boolean> {
  try {
    await client.replaceStatus(playerGuards, { ...guard, status: { ...guard.status, ...saves } }, { signal });
    return true;
  } catch (error) {
    if (isApiError(error, 'conflict') && attempt < RETIRE_ATTEMPTS) return false;
    throw error;
  }
}

/** `guardedOn` is the node of a guarded server, which keeps its time to save. */
function passAfterCap(removal: Removal, pod: Pod, guardedOn: Node | undefined): Verdict {
  const warning = `The cap on drains has passed, so nothing waits for pod ${pod.metadata.name}.`;
  const seconds = guardedOn && isNodeReady(guardedOn) && findGuardedGrace(pod, removal.gracePeriodSeconds);
  return {
    response: { allowed: true, warning },
    pod,
    longer: seconds ? { gracePeriodSeconds: seconds, isRequested: true } : undefined,
  };
}

/** An override must work whatever else fails, and a lost node runs no save. */
function findLongerStop(
  { pod, isOverridden, isNodeReady, isForced }: Stop,
  removal: Removal,
  requester: Review['requester'],
  { own, workload }: { own?: PlayerGuard; workload?: GameWorkload },
): LongerStop | undefined {
  if (isOverridden || !isNodeReady) return undefined;
  // A game workload's pod has the short period only if it was adopted, or created by an earlier release.
  const isDrain = removal.kind === 'eviction' && requester === 'Drain';
  if (own === undefined && !(isDrain && workload && findLongerGrace(workload, pod))) return undefined;
  const gracePeriodSeconds = findGuardedGrace(pod, removal.gracePeriodSeconds);
  return gracePeriodSeconds
    ? { gracePeriodSeconds, isRequested: requester !== undefined || isForced === true }
    : undefined;
}
