/** Stores the record of a removal that a review has allowed. */
import { readDeployment } from '../../activities/guards/read.ts';
import { ownerKeyOf, workloadTypeOf } from '../../activities/workload/kinds.ts';
import { findRestartRequester, type StoredRequest } from '../../core/admission/requests.ts';
import { findEditors } from '../../core/audit/editors.ts';
import type { Count, Grounds, Stop } from '../../core/game-stop/types.ts';
import { findOwnerWish } from '../../core/guards/owner.ts';
import { asWorkload } from '../../core/guards/select.ts';
import { buildStopRecord, buildUnawaitedRecord, isRecorded, type Reasons } from '../../core/records/build.ts';
import { readChangeCause } from '../../core/rollout/change.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { PodRemovalPorts } from './judge-stop.ts';

export interface AllowedRemoval extends Partial<Grounds> {
  stop: Stop;
  count?: Count;
  /** What the request is, and who sends it. Absent for the leader's own look. */
  request?: { isEviction: boolean; user?: string };
  stored?: StoredRequest;
  /** The ReplicaSet or StatefulSet, if the request is its own. */
  owner?: Parameters<typeof findOwnerWish>[1];
}

/** Leaves the review time to answer. */
const AFTER_CAP_MS = 2_000;

const STORED_CAUSES = { restart: 'Restart', deletedOwner: 'WorkloadDeletion', taint: 'Taint' } as const;

/** @throws ApiError, unless the removal is forced. The leader then records what it sees. */
export async function recordRemoval(
  ports: PodRemovalPorts,
  removal: AllowedRemoval,
  signal: AbortSignal,
): Promise<void> {
  const { stop, request } = removal;
  const server = { ...removal, pod: stop.pod, workload: stop.workload, nowMs: ports.clocks.serverMs() };
  if (ports.storeRecord === undefined || !isRecorded(server)) return;
  // Holdfast repeats a request to give it a longer grace period.
  const isFallback = request?.user?.startsWith(`system:serviceaccount:${ports.ownNamespace}:holdfast`);
  try {
    await ports.storeRecord(buildStopRecord(server, await explain(ports, removal, signal)), { isFallback, signal });
  } catch (error) {
    if (!stop.isForced) throw error;
  }
}

/** Nothing may hold up a drain after its cap. If this fails, the leader records what it sees. */
export async function recordAfterCap(
  ports: PodRemovalPorts,
  { pod, guard, request }: { pod: Pod; guard?: PlayerGuard; request: AllowedRemoval['request'] },
  signal: AbortSignal,
): Promise<void> {
  const { client, storeRecord } = ports;
  if (storeRecord === undefined) return;
  const key = ownerKeyOf(pod);
  const options = { signal: AbortSignal.any([signal, AbortSignal.timeout(AFTER_CAP_MS)]) };
  try {
    const workload = guard ? asWorkload(guard) : key && (await client.get(workloadTypeOf(key.kind), key, options));
    const server = workload && { pod, workload, nowMs: ports.clocks.serverMs() };
    if (server && isRecorded(server)) await storeRecord(buildUnawaitedRecord(server, describeSent(request)), options);
  } catch (error) {
    if (!isApiError(error) && !options.signal.aborted) throw error;
  }
}

const describeSent = (request: AllowedRemoval['request']): Reasons => ({
  cause: request?.isEviction ? 'Eviction' : 'Deletion',
  user: request?.user?.slice(0, 512),
});

async function explain(
  { client }: PodRemovalPorts,
  { stop: { pod, isForced }, request, stored, owner }: AllowedRemoval,
  signal: AbortSignal,
): Promise<Reasons> {
  const requester = stored === 'restart' ? findRestartRequester(pod) : undefined;
  // Whoever has only asked, and waited, must not be named for another's force.
  if (requester && (isForced ? requester.force : request === undefined)) return requester;
  if (stored === 'deletedOwner' || (stored && request === undefined)) return { cause: STORED_CAUSES[stored] };
  if (owner === undefined) return describeSent(request);
  const deployment = await readDeployment(client, owner, signal);
  const [edited, isUpdate] = [deployment ?? owner, findOwnerWish(pod, owner, deployment) === 'Update'];
  return {
    cause: isUpdate ? 'Update' : 'ScaleIn',
    fieldManager: findEditors(edited, [['spec', isUpdate ? 'template' : 'replicas']])[0],
    // The old ReplicaSet has the cause of its own revision, which nobody may have updated since.
    reason: isUpdate && readChangeCause(edited) !== readChangeCause(owner) ? readChangeCause(edited) : undefined,
  };
}
