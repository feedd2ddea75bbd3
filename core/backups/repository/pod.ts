/** What the pod of `status.task` is told to do. */
import type { RepositoryTask } from '../../../crds/compute/compute-backup-repository.ts';
import { locationOf, type ResticPodInput } from '../../restic/pod.ts';
import type { ListTask, Maintenance } from '../../restic/protocol.ts';
import { findEndedHosts } from './locks.ts';
import { TASK_LABEL, taskPodName } from './names.ts';
import { type Repository, type RepositoryObservation, snapshotIdOf } from './observation.ts';
import { chooseNodes } from './placement.ts';
import { describeRetention, listProtected, listToForget, withoutForeign } from './removal.ts';

/** Undefined if the task's cluster has no node for it. */
export function describeTaskPod(
  repository: Repository,
  { id, kind, clusterUid }: RepositoryTask,
  observation: RepositoryObservation,
): (ResticPodInput & { task: ListTask }) | undefined {
  const { metadata, spec, status } = repository;
  const { clusters, backups, image } = observation;
  const cluster = clusters.find(({ uid }) => uid === clusterUid);
  const nodes = chooseNodes(cluster?.nodes ?? []) ?? (cluster?.isLocal && image ? { runtime: image } : undefined);
  const wasSeen = status.repositoryId !== undefined || backups.some((backup) => snapshotIdOf(backup) !== undefined);
  const task: ListTask = {
    kind: 'List',
    id,
    ...locationOf(repository),
    mayInitialize: !spec.readOnly && !wasSeen,
    known: listKnown(repository, observation),
    maintenance: kind === 'List' ? undefined : describeMaintenance(repository, kind, observation),
  };
  return nodes && { ...nodes, repository, task, name: taskPodName(metadata.name, id), labels: { [TASK_LABEL]: kind } };
}

/** A missing snapshot is left out, so that only its record counts as its return. So is one whose object lacks a status. */
function listKnown({ status }: Repository, { backups }: RepositoryObservation): string[] {
  const known = new Set(backups.flatMap((backup) => backup.status?.snapshot?.id ?? []));
  for (const backup of backups) {
    const snapshot = backup.status?.snapshot;
    if (snapshot === undefined || snapshot.problem === 'SnapshotMissing') known.delete(snapshotIdOf(backup) ?? '');
  }
  // These would otherwise fill every page again.
  return [...known, ...(status.hasMore ? (status.unreadable ?? []) : [])];
}

function describeMaintenance(
  repository: Repository,
  kind: RepositoryTask['kind'],
  observation: RepositoryObservation,
): Maintenance {
  const prune = kind === 'Prune';
  return {
    endedHostPrefix: findEndedHosts(repository, observation),
    forget: prune ? listToForget(observation) : [],
    ownRetention: prune ? describeRetention(repository, observation) : undefined,
    protect: prune ? listProtected(withoutForeign(repository, observation)) : [],
    prune,
    verify: kind === 'Verify',
  };
}
