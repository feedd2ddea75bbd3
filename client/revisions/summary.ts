/** What tells a person which version a revision is. Its name is only a hash. */
import { printable } from '../compute-node/status-text.ts';
import type { HistoryEntry } from '../workload/view.ts';
import { describeChangeCause } from './change-cause.ts';

export interface RevisionSummary {
  /** Those of init containers come last. */
  images: string[];
  changeCause?: string;
}

export function summarizeRevision(entries: readonly HistoryEntry[], entry: HistoryEntry): RevisionSummary {
  const { containers = [], initContainers = [] } = entry.template.spec;
  // The template of a game workload is recorded even if it is invalid.
  const images = [containers, initContainers]
    .flat()
    .flatMap((each) => (each?.image ? printable(String(each.image)) : []));
  return { images: [...new Set(images)], changeCause: describeChangeCause(entries, entry) };
}
