/** Answers the dry runs with which the leader and the doctor check their paths. See core/admission/doctor-probe.ts. */
import { type GuardReader, readGuard } from '../../activities/guards/read.ts';
import { countPlayers } from '../../activities/players/count.ts';
import type { Ports } from '../../activities/ports.ts';
import { ownerKeyOf, workloadTypeOf } from '../../activities/workload/kinds.ts';
import { EVICTION_WEBHOOK_TIMEOUT_MS, GAME_PROBE } from '../../core/admission/doctor-probe.ts';
import { isQueried } from '../../core/guards/pods.ts';
import { asWorkload } from '../../core/guards/select.ts';
import { fieldsOf } from '../../core/util/plain-json.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { AdmissionRequest } from './plugin.ts';
import { runWithTimeout } from './timeout.ts';

/** True only if the request names a game server, and that was asked in vain. The caller learns no count. */
export async function isProbedGameSilent(
  ports: Pick<Ports, 'client' | 'queryPlayers'> & GuardReader,
  { namespace, object }: AdmissionRequest,
): Promise<boolean> {
  const name = fieldsOf(fieldsOf(object?.metadata).annotations)[GAME_PROBE.annotation];
  if (typeof name !== 'string') return false;
  const ask = async (signal: AbortSignal): Promise<boolean> => {
    const pod = await findObject(ports.client, pods, { namespace, name }, { signal });
    const owner = pod && ownerKeyOf(pod);
    const guard = pod && (await readGuard(ports, pod, signal));
    // Anybody can send this request, and must not keep a game awake with it.
    const workload = owner
      ? await findObject(ports.client, workloadTypeOf(owner.kind), owner, { signal })
      : guard && isQueried(guard, [])
        ? asWorkload(guard)
        : undefined;
    if (pod === undefined || workload?.spec.players === undefined) return false;
    return (await countPlayers(ports, pod, workload)) === 'silent';
  };
  // An answer that comes too late would look like a webhook that cannot be reached.
  return await runWithTimeout(ask, EVICTION_WEBHOOK_TIMEOUT_MS / 2).catch(() => false);
}
