/** Warns when one of Holdfast's claims goes, and its volume stays with a guest's data. */

import { DISCARDED_LABEL, ERASED_LABEL } from '../../../core/compute-node/disks/discarded-claim.ts';
import { DISK_OWNER_ANNOTATION, INSTANCE_LABEL } from '../../../core/compute-node/names.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import { mayHaveStagedData, stageOf } from '../../../core/restic/stage.ts';
import type { PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import { recordWarning } from '../../../kubernetes/event-recorder.ts';
import type { Unsubscribe } from '../../../kubernetes/listeners.ts';
import { readResticReport } from '../../restic/report.ts';
import type { ClusterCache } from '../clusters/cache.ts';
import { ownPolicyOf } from '../clusters/storage.ts';
import type { VmPorts } from '../ports.ts';

type Ports = Pick<VmPorts, 'log' | 'recorder'>;

export interface WatchedCluster {
  name: string;
  cache: ClusterCache;
}

/** The event is about the volume, because the claim's namespace may be gone. Also logs, because events expire. */
export function warnOfVolume(
  { log, recorder }: Ports,
  { name: cluster, cache }: WatchedCluster,
  subject: PersistentVolumeClaim,
  cause: string,
): void {
  const volume = cache.storage.findVolumeOf(subject)?.metadata;
  if (volume === undefined) return;
  const [claim, { name }] = [`${subject.metadata.namespace}/${subject.metadata.name}`, volume];
  log.info({ cluster, volume: name, claim, cause }, "a retained volume may still have a guest's data");
  recordWarning(recorder, { apiVersion: 'v1', kind: 'PersistentVolume', metadata: volume }, 'Erase', {
    reason: 'VolumeNotErased',
    message: `PersistentVolume ${name} in cluster ${cluster} may still have a guest's data from claim ${claim}, because ${cause}. If nobody needs that data, erase the volume's storage`,
  });
}

const isDiskOrBackup = ({ metadata: { labels = {}, annotations = {} } }: PersistentVolumeClaim): boolean =>
  [BACKUP_LABEL, DISCARDED_LABEL, INSTANCE_LABEL].some((key) => key in labels) || DISK_OWNER_ANNOTATION in annotations;

export function watchDeletedClaims(ports: Ports, cluster: WatchedCluster): Unsubscribe {
  const { pods, storage } = cluster.cache;
  // UIDs of claims. Only the pod says whether its stage is erased, and it goes first.
  const stagesWithData = new Set<string | undefined>();
  const noteStage = (pod: Pod): void => {
    const stage = stageOf(pod);
    const claim = stage && storage.claims.get(stage);
    if (claim === undefined) return;
    if (mayHaveStagedData(pod, readResticReport(pod))) stagesWithData.add(claim.metadata.uid);
    else stagesWithData.delete(claim.metadata.uid);
  };
  for (const pod of pods.list()) noteStage(pod);
  const stopPods = pods.onChange(({ object }) => noteStage(object));
  // The deleted claims of root disks, by the name of their volume. That gets a new claim, unless Holdfast gives it up.
  const undecided = new Map<string, PersistentVolumeClaim>();
  const warnIfLeft = (claim: PersistentVolumeClaim): void => {
    const retained = storage.findRetainedVolume(claim.metadata);
    if (retained !== undefined) undecided.set(retained.volume.metadata.name, claim);
    else if (ownPolicyOf(storage.findVolumeOf(claim)) === 'Retain')
      warnOfVolume(ports, cluster, claim, 'the claim was deleted and the reclaim policy is Retain');
  };
  const stopVolumes = storage.volumes.onChange(({ kind, object: { metadata, spec } }) => {
    const claim = undecided.get(metadata.name);
    undecided.delete(metadata.name);
    if (claim !== undefined && kind !== 'deleted' && spec?.claimRef?.uid === claim.metadata.uid) warnIfLeft(claim);
  });
  const stopClaims = storage.claims.onChange(({ kind, object: claim }) => {
    if (kind !== 'deleted') return;
    const hasData = stagesWithData.delete(claim.metadata.uid) || isDiskOrBackup(claim);
    if (hasData && claim.metadata.labels?.[ERASED_LABEL] === undefined) warnIfLeft(claim);
  });
  return () => {
    stopPods();
    stopVolumes();
    stopClaims();
  };
}
