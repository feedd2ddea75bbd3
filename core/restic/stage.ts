/** What a restic pod leaves on its stage, which is the claim of an ephemeral volume. */
import type { Pod } from '../../crds/kubernetes.ts';
import { RESTORES_LABEL, type ResticReport, SNAPSHOT_SOURCE_ANNOTATION } from './protocol.ts';
import { dataDiskFile, RECORD_FILE, ROOT_FILE, UEFI_FILE } from './record.ts';

export const STAGE_VOLUME = 'stage';
export const DOWNLOAD_PREFIX = '.holdfast-restore-';

/** Globs, by the kind of task. */
export const STAGED_FILES = {
  Backup: [ROOT_FILE, dataDiskFile('*'), UEFI_FILE, RECORD_FILE],
  Restore: [`${DOWNLOAD_PREFIX}*`],
};

/** Undefined unless the pod has a stage and a node. */
export function stageOf({ metadata, spec }: Pod): { namespace?: string; name: string } | undefined {
  const volumes = (spec.volumes ?? []) as { name: string }[];
  if (spec.nodeName === undefined || !volumes.some(({ name }) => name === STAGE_VOLUME)) return undefined;
  return { namespace: metadata.namespace, name: `${metadata.name}-${STAGE_VOLUME}` };
}

/** The pod of a backup can read nothing until it has its source. */
export const mayHaveStagedData = ({ metadata }: Pod, report: ResticReport | undefined): boolean =>
  !report?.isStageErased &&
  (metadata.labels?.[RESTORES_LABEL] ?? metadata.annotations?.[SNAPSHOT_SOURCE_ANNOTATION]) !== undefined;
