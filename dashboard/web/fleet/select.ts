/** Filters, sorts and groups the rows of the fleet. */
import { type Row, TONES, type Tone } from '../../protocol/pages.ts';
import type { FleetFilter } from '../routes.ts';

export interface Group {
  title: string;
  tone: Tone;
  rows: Row[];
}

const GROUPS: readonly { title: string; tones: readonly [Tone, ...Tone[]] }[] = [
  { title: 'Needs a person', tones: ['waiting', 'failed'] },
  { title: 'In progress', tones: ['progressing', 'queued'] },
  { title: 'Steady', tones: ['healthy', 'idle'] },
];

const { compare } = new Intl.Collator('en', { numeric: true });

/** Every word of the search must occur in the row. Groups may be empty. */
export function selectRows(rows: readonly Row[], { search = '', kind }: FleetFilter): Group[] {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = (row: Row): boolean => {
    const text = `${row.namespace}/${row.name} ${row.kind} ${row.status.label} ${row.detail} ${row.release ?? ''}`;
    return words.every((word) => text.toLowerCase().includes(word));
  };
  const sorted = rows.filter((row) => (!kind || row.kind === kind) && matches(row)).sort(inOrder);
  return GROUPS.map(({ title, tones }) => {
    const inGroup = sorted.filter(({ status }) => tones.includes(status.tone));
    return { title, tone: tones.includes('failed') ? (inGroup[0]?.status.tone ?? 'idle') : tones[0], rows: inGroup };
  });
}

const inOrder = (a: Row, b: Row): number =>
  TONES.indexOf(a.status.tone) - TONES.indexOf(b.status.tone) ||
  Number(b.kind === 'Release') - Number(a.kind === 'Release') ||
  compare(a.namespace, b.namespace) ||
  compare(a.name, b.name);
