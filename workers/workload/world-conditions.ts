/**
 * Finds the conditions `StartBlocked`, `WorldOnDrainedNode` and `BackupFailed` in the caches. The leader writes them on game workloads here,
 * and on a PlayerGuard with the rest of its status. It needs no Temporal.
 */
import { listBackupsOfClaim, listLocks } from '../../activities/backups/indexes.ts';
import { readStaying } from '../../activities/pods/local-worlds.ts';
import { listControlled, type Ports, WORLD_INDEX } from '../../activities/ports.ts';
import { listCachedWorkloads, workloadTypeOf } from '../../activities/workload/kinds.ts';
import { isDraining } from '../../core/admission/drains.ts';
import { type Creator, describeStartWait, draftPods, type StartWait } from '../../core/admission/start-wait.ts';
import { findBackupFailure, findLockWait } from '../../core/backups/worlds/trouble.ts';
import type { Cause } from '../../core/cause.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { listPlacedWorlds } from '../../core/pods/local-worlds.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { listWorlds, type World, worldKey } from '../../core/pods/worlds.ts';
import { findCondition } from '../../core/util/conditions.ts';
import {
  BACKUP_CONDITION,
  DRAINED_CONDITION,
  START_CONDITION,
  updateLeaderCondition,
} from '../../core/workload/status/leader-conditions.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { ServerPorts } from '../players/servers.ts';
import { startLoop } from '../reconcile-loop.ts';

const RESYNC_MS = 5_000;
const CONCURRENT_WRITES = 4;

type Reader = Pick<Ports, 'client' | 'nowMs' | 'backups'> & ServerPorts;

export function findStartWait(ports: Reader, creator: Creator, pods: readonly Pod[]): StartWait | undefined {
  const { stores, guardStores, backups } = ports;
  const lock = backups && findLockWait(creator, listLocks(backups, creator.metadata.namespace));
  if (lock !== undefined) return lock;
  const caches = [stores, guardStores].flatMap((each) => each?.pods.in(creator.metadata.namespace) ?? []);
  return describeStartWait(creator, pods, {
    findWriters: (world: World) => caches.flatMap((cache) => cache.byIndex(WORLD_INDEX, worldKey(world))),
    findDrainedNode: ({ spec }) => [stores.nodes.get({ name: spec.nodeName ?? '' })].find(isDraining),
    nowMs: ports.nowMs(),
  });
}

/** `owner` is the workload, or the guard of the `creators`. */
export function readBackupFailure(
  { backups }: Reader,
  { metadata: { namespace }, spec }: GameWorkload | PlayerGuard,
  creators: readonly Creator[],
  pods: readonly Pod[],
): Cause | undefined {
  if (backups === undefined || spec.backupOnStop === undefined) return undefined;
  return findBackupFailure(creators, pods, (name) => listBackupsOfClaim({ backups }, { namespace, name }));
}

/** The workloads are of one namespace. Their templates count too, because a drained world may have no pod. */
export async function readDrainedWorlds(
  { client, stores }: Reader,
  creators: readonly Creator[],
  pods: readonly Pod[],
  signal: AbortSignal,
): Promise<Cause | undefined> {
  const nodes = stores.nodes.list();
  const drained = nodes.filter(isDraining);
  if (drained.length === 0) return undefined;
  const { namespace } = (creators[0] ?? pods[0])?.metadata ?? {};
  const specs = [...pods, ...creators.flatMap(draftPods)].map(({ spec }) => spec);
  const findClaim = (name: string) => stores.persistentVolumeClaims.get({ namespace, name });
  try {
    const sentences = await readStaying({ client, findClaim, signal }, listPlacedWorlds(specs, nodes), drained);
    return sentences.length === 0 ? undefined : { reason: 'LocalVolume', message: sentences.sort().join(' ') };
  } catch (error) {
    signal.throwIfAborted();
    return { reason: 'VolumeUnreadable', message: `A world may stay on a drained node: ${formatErrorLine(error)}` };
  }
}

const mayHaveCondition = (workload: GameWorkload): boolean =>
  workload.kind === 'GameStatefulSet' ||
  listWorlds(workload.spec.template?.spec).length > 0 ||
  workload.spec.backupOnStop !== undefined ||
  [START_CONDITION, DRAINED_CONDITION, BACKUP_CONDITION].some((type) =>
    findCondition(workload.status?.conditions, type),
  );

/** Returns the function that ends the leader's term. */
export function reportWorlds(ports: Reader & Pick<Ports, 'log'> & { isStandby(): boolean }): () => void {
  const { client, stores, nowMs } = ports;
  const list = () => listCachedWorkloads(stores).flatMap((each) => (mayHaveCondition(each) ? each.metadata : []));
  return startLoop({
    log: ports.log,
    failureMessage: "failed to report on a workload's worlds; retrying",
    concurrency: CONCURRENT_WRITES,
    resyncMs: RESYNC_MS,
    isEnabled: () => !ports.isStandby(),
    list,
    watch: (queue) => [stores.nodes.onChange((change) => hasChanged(change, isDraining) && list().forEach(queue.add))],
    async reconcile({ namespace, uid }, signal) {
      const stored =
        stores.gameDeployments.in(namespace).getByUid(uid) ?? stores.gameStatefulSets.in(namespace).getByUid(uid);
      if (stored?.spec.template?.spec === undefined || isTerminating(stored)) return;
      const pods = listControlled(stores.pods, stored);
      const findings = [
        [START_CONDITION, findStartWait(ports, stored, pods)],
        [DRAINED_CONDITION, await readDrainedWorlds(ports, [stored], pods, signal)],
        [BACKUP_CONDITION, readBackupFailure(ports, stored, [stored], pods)],
      ] as const;
      let next = stored;
      for (const [type, finding] of findings) {
        const conditions = updateLeaderCondition(next, type, finding, nowMs());
        if (conditions !== undefined) next = { ...next, status: { ...next.status, conditions } } as GameWorkload;
      }
      if (next !== stored) await client.replaceStatus(workloadTypeOf(next.kind), next, { signal });
    },
  });
}
