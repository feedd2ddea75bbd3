/** What people do. Each action returns a false value if it does not apply. */
import { worldIdOf } from '../../../core/backups/worlds/observation.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import { isHalfRestored, lockOf } from '../../../core/restic/claim-lock.ts';
import { LOCK_LABEL, RESTART_REQUESTED_ANNOTATION } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { computeNodeBackups, pods } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';
import { claimBackup, HOOKS } from './manifests.ts';
import { NEW, OLD } from './world.ts';

export type Action = (cluster: Cluster) => unknown;
type Spec = ComputeNodeBackup['spec'];

const backUp = ({ api }: Cluster, spec: Partial<Spec>) =>
  api.create(computeNodeBackups, claimBackup(`backup-${api.version}`, spec));

/** The reason tells the model what the user meant. */
function stop({ api, nowMs }: Cluster, reason: string, restore?: Spec['restore'], revisions?: string[]) {
  const request = { user: 'ana', reason, notAfter: new Date(nowMs + 600_000).toISOString(), revisions };
  const backup = claimBackup(`${reason}-${api.version}`, { stop: request, restore }, { [LOCK_LABEL]: 'all' });
  return api.create(computeNodeBackups, backup);
}

const filesOf = ({ world }: Cluster, { status }: ComputeNodeBackup) =>
  world.bucket.get(status?.snapshot?.id ?? '')?.last;

const listSources = (cluster: Cluster) =>
  cluster.listBackups().filter((each) => filesOf(cluster, each) && !each.metadata.deletionTimestamp);

function restoreAny(cluster: Cluster, skipBackup?: boolean) {
  const source = cluster.random.pick(listSources(cluster));
  return source && stop(cluster, 'restore', { backup: source.metadata.name, skipBackup });
}

/** As the CLI does, this trusts what the backups say about themselves. */
function beginRollback(cluster: Cluster) {
  const { claim } = cluster;
  const source = listSources(cluster).findLast(({ status }) => {
    const { isAfterStop, server, uuid } = status!.snapshot!.world!;
    return isAfterStop && server?.revision === OLD && claim && uuid === worldIdOf(claim);
  });
  return source && stop(cluster, 'rollback', { backup: source.metadata.name }, [NEW]);
}

const findFailedRestore = (cluster: Cluster) =>
  cluster.listLocks().findLast((each) => isSettled(each) && isHalfRestored(each));

const isRollingBack = (cluster: Cluster) => cluster.listLocks().some(({ spec }) => spec.stop?.revisions);

export const USERS = {
  'back up with hooks': (cluster) => backUp(cluster, { hooks: HOOKS }),
  'back up': (cluster) => backUp(cluster, {}),
  'stop and back up': (cluster) => stop(cluster, 'stop'),
  restore: (cluster) => restoreAny(cluster),
  'restore without a backup': (cluster) => restoreAny(cluster, true),
  update: ({ owner }) => owner.revision === OLD && Object.assign(owner, { revision: NEW }),
  'roll the world back': (cluster) => cluster.owner.revision === NEW && beginRollback(cluster),
  'roll the workload back': (cluster) =>
    cluster.owner.revision === NEW && isRollingBack(cluster) && Object.assign(cluster.owner, { revision: OLD }),
  'repeat a failed restore'(cluster) {
    const backup = findFailedRestore(cluster)?.spec.restore?.backup;
    return backup && stop(cluster, 'repetition', { backup });
  },
  'undo a failed restore'(cluster) {
    const failed = findFailedRestore(cluster);
    return failed?.status?.snapshot && stop(cluster, 'undo', { backup: failed.metadata.name });
  },
  restart({ api, listServers }) {
    const { metadata } = listServers().find(isActive) ?? {};
    return (
      metadata &&
      api.update(pods, metadata, { metadata: { annotations: { [RESTART_REQUESTED_ANNOTATION]: metadata.uid } } })
    );
  },
  'sleep or wake': ({ owner }) => Object.assign(owner, { replicas: 1 - owner.replicas }),
  'players join or leave': ({ owner }) => Object.assign(owner, { hasPlayers: !owner.hasPlayers }),
  unlock({ api, world, listLocks }) {
    const locks = listLocks();
    for (const { metadata } of locks)
      api.update(computeNodeBackups, metadata, { metadata: { labels: { [LOCK_LABEL]: null } } });
    world.isUnlocked ||= locks.length > 0;
    return locks.length > 0;
  },
} satisfies Record<string, Action>;

/** Does what the message of a lock that needs a person asks for. Returns the name of the action. */
export function answerLock(cluster: Cluster): string | undefined {
  const { owner, random } = cluster;
  if (!cluster.listBackups().every(isSettled)) return undefined;
  if (findFailedRestore(cluster)) {
    const sources = listSources(cluster).map(({ metadata }) => metadata.name);
    const canRepeat = sources.includes(findFailedRestore(cluster)!.spec.restore!.backup);
    if (random.chance(0.5) && USERS['undo a failed restore'](cluster)) return 'undo a failed restore';
    if (canRepeat) return USERS['repeat a failed restore'](cluster) && 'repeat a failed restore';
    return (USERS.restore(cluster) && 'restore') ?? (USERS.unlock(cluster) ? 'unlock' : undefined);
  }
  if (cluster.listLocks().some((each) => each.spec.stop && lockOf(each) === 'only'))
    return beginRollback(cluster) ? 'roll the world back' : USERS.unlock(cluster) ? 'unlock' : undefined;
  if (owner.revision === NEW && cluster.listLocks('except').length > 0)
    return USERS['roll the workload back'](cluster) ? 'roll the workload back' : undefined;
  return undefined;
}
