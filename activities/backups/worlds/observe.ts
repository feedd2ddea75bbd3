/** Reads what the backup or restore of a claim depends on. */
import { type Site, type WorldObservation, worldPodName } from '../../../core/backups/worlds/observation.ts';
import { needsSite } from '../../../core/backups/worlds/plan.ts';
import { listWriters } from '../../../core/backups/worlds/servers.ts';
import type { Backup } from '../../../core/restic/backup.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { computeBackupRepositories, persistentVolumeClaims, pods } from '../../../kubernetes/resource-types.ts';
import { hookRunType } from '../../ports.ts';
import { listBackupsOfClaim, listTurns } from '../indexes.ts';
import type { BackupPorts } from '../ports.ts';

/** No cache has the pods of all owners, and any of them can write to a claim. */
export type ListPods = (namespace: string | undefined) => Promise<Pod[]>;

export const listPodsWith =
  ({ client }: BackupPorts): ListPods =>
  async (namespace) =>
    (await client.list(pods, { namespace })).items;

export async function observeWorld(ports: BackupPorts, backup: Backup, listPods: ListPods): Promise<WorldObservation> {
  const { client, backups, repositories, local } = ports;
  const { namespace, name } = backup.metadata;
  const { claim = '', repository = '', restore } = backup.spec;
  // Before the pod is created, the result has every maintenance that began before this backup's transfer.
  const isBeginning = backup.status.transfer?.stage === 'Creating';
  const readRepository = async (name = '') =>
    isBeginning
      ? await findObject(client, computeBackupRepositories, { namespace, name })
      : repositories.get({ namespace, name });
  const source = restore && backups.get({ namespace, name: restore.backup });
  const observation: WorldObservation = {
    repository: {
      object: await readRepository(repository),
      isKnown: true,
      ...listTurns(ports, { namespace, name: repository }),
    },
    siblings: listBackupsOfClaim(ports, { namespace, name: claim }).filter(({ metadata }) => metadata.name !== name),
    source: restore && { backup: source, repository: source && (await readRepository(source.spec.repository)) },
  };
  const cached = local.pods.observeCached({ namespace, name: worldPodName(claim) });
  const hasPod = cached?.pod.metadata.labels?.[BACKUP_LABEL] === name;
  return needsSite(backup, observation, hasPod)
    ? { ...observation, site: await readSite(ports, backup, listPods) }
    : observation;
}

async function readSite({ client, local }: BackupPorts, backup: Backup, listPods: ListPods): Promise<Site> {
  const { namespace } = backup.metadata;
  const { claim: name = '' } = backup.spec;
  const { hold } = backup.status;
  const [all, claim, hookRun] = await Promise.all([
    listPods(namespace),
    findObject(client, persistentVolumeClaims, { namespace, name }),
    hold && findObject(client, hookRunType, { namespace, name: hold.hookRun }),
  ]);
  const restic = local.pods.describe(all.find(({ metadata }) => metadata.name === worldPodName(name)));
  return { claim, writers: listWriters(all, name), restic, hookRun };
}
