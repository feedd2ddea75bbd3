/** Reads what 0.8.0 stored about a game workload. */
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { readSummary } from '../rollout/summary.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

/** The stable revision that the first completed rollout to this one replaced, once its summary was overwritten. */
const FIRST_REPLACED_ANNOTATION = 'holdfast.dev/first-replaced';

/**
 * For a status without `previousRevisions`. A summary does not say whether its rollout was a rollback, so the replaced
 * revision counts only if it is the older one.
 */
export function derivePreviousRevisions(revisions: ControllerRevision[], stable: string): string[] {
  const find = (name: string | undefined) => revisions.find(({ metadata }) => metadata.name === name);
  const ageOf = ({ metadata }: ControllerRevision): number => -parseTimestampMs(metadata.creationTimestamp);
  const revision = find(stable);
  if (revision === undefined) return [];
  const { outcome, fromRevision } = readSummary(revision) ?? {};
  const previous = [outcome === 'Completed' ? fromRevision : undefined]
    .concat(revision.metadata.annotations?.[FIRST_REPLACED_ANNOTATION])
    .map(find)
    .find((each) => each !== undefined && ageOf(each) > ageOf(revision))?.metadata.name;
  return previous === undefined ? [] : [previous, ...derivePreviousRevisions(revisions, previous)];
}
