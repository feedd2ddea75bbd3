/** The last columns of each table of revisions. */
import type { RevisionSummary } from '../client/revisions/summary.ts';

export const SUMMARY_OVERFLOW: readonly string[] = ['CHANGE-CAUSE', 'IMAGES'];

/** Omits the last columns if they would be empty. */
export function getSummaryHeadings(summaries: readonly Partial<RevisionSummary>[]): string[] {
  if (summaries.some(({ changeCause }) => changeCause !== undefined)) return ['IMAGES', 'CHANGE-CAUSE'];
  return summaries.some(({ images }) => images !== undefined) ? ['IMAGES'] : [];
}

export const toSummaryCells = ({ images = [], changeCause = '' }: Partial<RevisionSummary>): string[] => [
  images.join(', '),
  changeCause,
];
