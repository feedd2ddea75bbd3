/** Stores what a wave is about to start on each world. See core/workload/plan/worlds.ts. */
import { placeOf, readWorldRecord, toNewerWorlds } from '../../core/pods/world-record.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import type { Ports } from '../ports.ts';
import { workloadTypeOf } from '../workload/kinds.ts';
import { isLiveWorkload, readWorkload } from '../workload/sources.ts';
import type { MoveResultCollector } from './move-results.ts';
import type { MoveRequest } from './types.ts';

/** Returns the moves that must not be sent, because their entries could not be stored. */
export async function recordWorlds(
  ports: Ports,
  { key, uid }: MoveRequest,
  items: Move[],
  results: MoveResultCollector,
): Promise<Move[]> {
  const moves = items.filter(({ world }) => world !== undefined);
  if (moves.length === 0) return [];
  const type = workloadTypeOf(key.kind);
  try {
    const workload = await readWorkload(ports, key);
    if (!isLiveWorkload(workload, uid)) return moves;
    const record = readWorldRecord(workload);
    for (const { pod, world } of moves)
      if (world) record.set(placeOf(workload, pod), world);
      else record.delete(placeOf(workload, pod));
    const newerWorlds = toNewerWorlds(record) ?? null;
    const isStored = canonicalJson(newerWorlds) === canonicalJson(workload.status?.newerWorlds ?? null);
    const patch = mergePatch(workload.metadata, { status: { newerWorlds } });
    const stored = isStored ? workload : await ports.client.patch(type, key, patch, { subresource: 'status' });
    results.recordVersion(type.plural, stored);
    return [];
  } catch (err) {
    if (!isApiError(err, 'conflict'))
      ports.log.warn({ err, workload: key }, 'failed to record the revisions of worlds');
    return moves;
  }
}
