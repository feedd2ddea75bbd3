/** What a reconcile of a PlayerGuard reads, and the writes that protecting and releasing a pod share. */

import type { EndedPods } from '../../activities/pods/ended-pods.ts';
import type { RecorderPorts } from '../../activities/ports.ts';
import { LINGER_MS } from '../../core/deletion/finalizer.ts';
import type { GuardState } from '../../core/guards/pods.ts';
import type { GuardSurroundings } from '../../core/guards/status.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { hookRuns, pods } from '../../kubernetes/resource-types.ts';
import type { ServerRecords } from '../players/server-records.ts';
import type { GuardStores } from '../players/servers.ts';
import type { NamespaceStores } from './watches.ts';

export interface GuardPorts extends Pick<RecorderPorts, 'client' | 'stores' | 'recorder' | 'nowMs' | 'backups'> {
  guardStores: GuardStores;
  players: Pick<ServerRecords, 'playersOf'>;
  /** Undefined until the namespace has been listed, and once it has no guard. */
  watched: NamespaceStores | undefined;
  endedPods: Omit<EndedPods, 'stop'>;
  /** Since when this leader has watched the guard's current selector. */
  selectsSinceMs(guard: PlayerGuard): number;
  /** Gets the patterns for the pods of the workloads that the guard selects or depends on. */
  onPodNames(guard: PlayerGuard, names: string[]): void;
  checkPaths(guard: PlayerGuard): Pick<GuardState & GuardSurroundings, 'isEnforced' | 'closedPath'>;
}

export const lingersMs = (ports: GuardPorts, guard: PlayerGuard): number =>
  ports.selectsSinceMs(guard) + LINGER_MS - ports.nowMs();

export async function withdraw({ client }: GuardPorts, runs: readonly HookRun[], signal: AbortSignal): Promise<void> {
  for (const { metadata } of runs)
    await client.delete(hookRuns, metadata, { uid: metadata.uid, signal }).catch((error: unknown) => {
      // The garbage collector or a review was first.
      if (!isApiError(error, 'notFound')) throw error;
    });
}

export async function patchPod(
  { client }: GuardPorts,
  pod: Pod,
  body: object | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (body !== undefined)
    await client.patch(pods, pod.metadata, { kind: 'merge', body: body as PatchBody }, { signal });
}
