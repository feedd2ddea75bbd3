/** Filters, sorts and groups the rows of the overview. */
import { type Row, TONES, type Tone } from '../../protocol/pages.ts';
import type { OverviewFilter } from '../routes.ts';
import { createSearch } from './search.ts';

export interface Group {
  /** In the URL. */
  id: string;
  title: string;
  tone: Tone;
  rows: Row[];
}

const GROUPS: readonly { id: string; title: string; tones: readonly [Tone, ...Tone[]] }[] = [
  { id: 'attention', title: 'Needs attention', tones: ['waiting', 'failed'] },
  { id: 'progress', title: 'In progress', tones: ['progressing', 'queued'] },
  // The id is in links that users have saved.
  { id: 'steady', title: 'Healthy', tones: ['healthy', 'idle'] },
];

const { compare } = new Intl.Collator('en', { numeric: true });

/** Groups may be empty. */
export function selectRows(rows: readonly Row[], { search = '', kind }: OverviewFilter): Group[] {
  const matches = createSearch(search);
  const sorted = rows.filter((row) => (!kind || row.kind === kind) && matches(row)).sort(inOrder);
  return GROUPS.map(({ id, title, tones }) => {
    const inGroup = sorted.filter(({ status }) => tones.includes(status.tone));
    return {
      id,
      title,
      tone: tones.includes('failed') ? (inGroup[0]?.status.tone ?? 'idle') : tones[0],
      rows: inGroup,
    };
  });
}

const inOrder = (a: Row, b: Row): number =>
  TONES.indexOf(a.status.tone) - TONES.indexOf(b.status.tone) ||
  Number(b.kind === 'Release') - Number(a.kind === 'Release') ||
  compare(a.namespace, b.namespace) ||
  compare(a.name, b.name);
