/**
 * A sidecar that ignores SIGTERM would keep a saved world down for its whole grace period. Kubernetes cannot end it sooner,
 * so the leader force-deletes the pod once the writers have exited, and the kubelet kills the sidecar later.
 * See docs/adr/0072-time-to-save.md.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import type { RecorderPorts } from '../../activities/ports.ts';
import { listJudgedContainers } from '../../core/pods/game-end.ts';
import { listLeavableSidecars } from '../../core/pods/grace-period.ts';
import { isNodeReady } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { ServerRecords } from '../players/server-records.ts';
import { getServer, type ServerPorts } from '../players/servers.ts';
import type { Duty } from './loop.ts';

/** A sidecar that stops by then lets the kubelet report the game's exit code. */
const SIDECAR_MS = 20_000;
const REPEAT = { afterMs: 3_000 };
const FOLLOW_MS = 3_000;
/** Each takes a connection from the moves for `FOLLOW_MS`. */
const CONCURRENT_LOGS = 4;

type Ports = Pick<RecorderPorts, 'client' | 'recorder'> & ServerPorts & { players: Pick<ServerRecords, 'playersOf'> };

export function leaveSidecars(ports: Ports, sidecarMs = SIDECAR_MS): Duty {
  const limit = pLimit(CONCURRENT_LOGS);
  return {
    failureMessage: 'failed to check whether a world has saved; retrying',
    concurrency: 64,
    delayMs: 2_000,
    hasWork: ({ pod, workload, node }) =>
      listLeavableSidecars(pod, workload).length > 0 &&
      workload !== undefined &&
      node !== undefined &&
      isNodeReady(node),
    async perform({ pod, workload }, signal) {
      const { namespace, name, uid } = pod.metadata;
      const isSaved = async (): Promise<boolean> => {
        const current = getServer(ports, namespace, uid);
        if (!current || listLeavableSidecars(current, workload).length === 0 || ports.players.playersOf(pod))
          return false;
        for (const container of listJudgedContainers(pod))
          if (!(await limit(() => hasExited(ports, pod, container, signal)))) return false;
        return true;
      };
      // A connection to the kubelet that breaks ends a log too, so one answer is no evidence.
      if (!(await isSaved()) || !(await sleep(sidecarMs, undefined, { signal }).then(isSaved))) return REPEAT;
      await ports.client.delete(pods, pod.metadata, { uid, gracePeriodSeconds: 0, signal });
      const message = `The game in pod ${name} has exited, but container ${listLeavableSidecars(pod, workload).join(' or ')} ignores SIGTERM, so the pod was deleted without it. That hides the game's exit code, and so a failed save. Make the container exit on SIGTERM.`;
      recordWarning(ports.recorder, workload!, 'Stop', { reason: 'SidecarLeftBehind', message });
      return undefined;
    },
  };
}

/**
 * The pod's status shows no exit until all containers have exited. But the kubelet follows a log only while its container
 * runs, and writes its own errors into it. So only a log that ends at once and empty is evidence.
 */
async function hasExited({ client }: Ports, pod: Pod, container: string, stop: AbortSignal): Promise<boolean> {
  const timeout = AbortSignal.timeout(FOLLOW_MS);
  const options = { container, follow: true, tailLines: 0, limitBytes: 1, signal: AbortSignal.any([stop, timeout]) };
  try {
    return (await client.readLog(pod.metadata, options)) === '';
  } catch (error) {
    if (timeout.aborted) return false;
    throw error;
  }
}
