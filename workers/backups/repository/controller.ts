/**
 * A ComputeBackupRepository has a workflow while it is being listed or maintained. It has no finalizer: the pods of a deleted
 * one are found by their label, also in a cluster that was unreachable at the time.
 */

import type { BackupPorts } from '../../../activities/backups/ports.ts';
import { listClusters } from '../../../activities/backups/repository/observe.ts';
import { repositoryNeedsSync } from '../../../activities/backups/repository/sync.ts';
import { formatErrorLine } from '../../../core/errors.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import type { Unsubscribe } from '../../../kubernetes/listeners.ts';
import { computeBackupRepositories, type ObjectRef } from '../../../kubernetes/resource-types.ts';
import { computeBackupRepositoryId as idOf } from '../../../workflows/ids.ts';
import { buildWake, type Controller } from '../../dispatch/controller.ts';
import { WorkflowIds } from '../../dispatch/workflow-ids.ts';

const IDS = new WorkflowIds([computeBackupRepositories.kind], idOf);
const REQUEST_INTERVAL_MS = 250;
/** Finds what is due, and changes of backups, schedules, VMs and nodes. A plan reads all backups, so not each change gets one. */
const SCAN_INTERVAL_MS = 2_000;

/** Calls the listener with the repository of each restic pod that changes, in any cluster. */
export type FollowPods = (listener: (repository: ObjectRef) => void) => Unsubscribe;

export function createRepositoryController(ports: BackupPorts, followPods: FollowPods): Controller {
  const { repositories, log } = ports;
  const needsSync = (ref: ObjectRef): boolean => {
    try {
      return repositoryNeedsSync(ports, ref);
    } catch (error) {
      log.warn({ name: ref.name, problem: formatErrorLine(error) }, 'failed to check a repository');
      return false;
    }
  };
  return {
    workflow: {
      type: 'computeBackupRepository',
      ids: IDS,
      start({ namespace, name }, { reason }) {
        const key = { namespace, name };
        const repository = repositories.get(key);
        if (repository === undefined && !needsSync(key)) return 'deleted';
        return {
          args: [key],
          wake: buildWake(repository, reason),
          summary: `ComputeBackupRepository ${namespace}/${name}`,
        };
      },
    },
    watch(queue) {
      const onChange = (ref: ObjectRef): void => {
        const id = idOf(ref);
        if (repositories.get(ref) === undefined) {
          queue.enqueue(id, 'deleted', 'object');
          queue.forget(id);
        } else if (needsSync(ref)) queue.enqueue(id, 'repository', 'object');
      };
      return [repositories.onChange(({ object }) => onChange(object.metadata)), followPods(onChange)];
    },
    expectedIds: () => repositories.list().flatMap(({ metadata, status }) => (status?.task ? idOf(metadata) : [])),
    scans: [{ everyMs: SCAN_INTERVAL_MS, find: () => listRepositories(ports).filter(needsSync).map(idOf) }],
    requestIntervalMs: REQUEST_INTERVAL_MS,
  };
}

/** Includes the deleted ones that still have pods. */
function listRepositories(ports: BackupPorts): ObjectRef[] {
  const deleted = listClusters(ports)
    .flatMap(({ pods }) => pods.listAllCached())
    .map(({ metadata: { namespace, labels } }) => ({ namespace, name: labels?.[REPOSITORY_LABEL] ?? '' }))
    .filter((ref) => ports.repositories.get(ref) === undefined);
  return [...ports.repositories.list().map(({ metadata }) => metadata), ...deleted];
}
