/** Reads the workload and the revisions from which `recordRevision` starts. */

import { isConfigUnread } from '../../core/config-maps/template.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import type { Attempt } from '../attempt.ts';
import { NotYetError } from '../not-yet-error.ts';
import { listControlled, ORPHAN_INDEX, type Ports, type Stores } from '../ports.ts';
import { workloadStoreOf } from '../workload/kinds.ts';
import { isLiveWorkload, readWorkload } from '../workload/sources.ts';
import { isFenceReached } from '../workload/store-fence.ts';
import type { RecordRevisionRequest } from './types.ts';

/** Less than the timeout of a local activity. */
const CONFIG_WAIT_MS = 4_000;

export interface RevisionSources {
  workload: GameWorkload;
  /** The workload's revisions from the store. If absent, they need a consistent read. */
  cached?: ControllerRevision[];
}

/**
 * Returns undefined if the workload is gone, terminating or recreated. Only a local activity reads the stores, and the
 * regular activity that follows its failure does not. If the stores lag, an update conflicts, and a create finds the
 * existing revision or repeats a number, which the next call corrects.
 * @throws ApiError if the API server is unreachable.
 * @throws Error (retryable) if the leader does not read the workload's ConfigMaps in time.
 */
export async function readRevisionSources(
  ports: Ports,
  request: RecordRevisionRequest,
  { isLocal, signal }: Attempt,
): Promise<RevisionSources | undefined> {
  const store = workloadStoreOf(ports.stores, request.key.kind);
  const isRead = (workload = store.get(request.key)): boolean => workload === undefined || !isConfigUnread(workload);
  if (!isRead()) await store.waitFor(() => isRead(), { timeoutMs: CONFIG_WAIT_MS, signal });
  const sources = await readSources(ports, request, isLocal);
  if (sources && !isRead(sources.workload)) throw new NotYetError("The workload's ConfigMaps have not been read yet.");
  return sources;
}

async function readSources(
  ports: Ports,
  request: RecordRevisionRequest,
  isLocal = false,
): Promise<RevisionSources | undefined> {
  const sources = isLocal ? getCachedSources(ports.stores, request) : undefined;
  if (sources !== undefined) return sources;
  const workload = await readWorkload(ports, request.key);
  return isLiveWorkload(workload, request.uid) ? { workload } : undefined;
}

/** The first revision may have a predecessor to adopt, and adoption needs a consistent read (docs/write-protocol.md). */
function getCachedSources(stores: Stores, { key, uid, fence }: RecordRevisionRequest): RevisionSources | undefined {
  const workload = workloadStoreOf(stores, key.kind).get(key);
  if (!isLiveWorkload(workload, uid) || !isFenceReached(stores, key, fence, uid)) return undefined;
  const cached = [...listControlled(stores.controllerRevisions, workload)];
  const mayAdopt = cached.length === 0 || stores.controllerRevisions.in(key.namespace).byIndex(ORPHAN_INDEX).length > 0;
  return mayAdopt ? undefined : { workload, cached };
}
