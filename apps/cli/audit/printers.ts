/** Formats an audit piece by piece, so that an archive of any size needs little memory. */
import type { AuditEntry } from '../../../core/audit/entry.ts';
import { toYaml } from '../../client/yaml.ts';
import type { Format } from '../output.ts';
import { formatTable } from '../table.ts';

export interface AuditHeader {
  since: string | null;
  until: string | null;
  /** Runs that closed before `completeSince` have been deleted. Null if Temporal does not say. */
  retention: { seconds: number; completeSince: string } | null;
}

/** Null on the last page. */
export type NextPage = { after: string; command: string } | null;

export interface Printer {
  begin(header: AuditHeader): string;
  /** `entries` is not empty. */
  add(entries: readonly AuditEntry[], isFirst: boolean): string;
  end(next: NextPage, isEmpty: boolean): string;
}

const JSON_PRINTER: Printer = {
  begin: (header) => `${JSON.stringify(header).slice(0, -1)},"entries":[`,
  add: (entries, isFirst) => `${isFirst ? '' : ','}\n${entries.map((each) => JSON.stringify(each)).join(',\n')}`,
  end: (next) => `\n],"next":${JSON.stringify(next)}}\n`,
};

const YAML_PRINTER: Printer = {
  begin: (header) => toYaml(header),
  add: (entries, isFirst) => `${isFirst ? 'entries:\n' : ''}${toYaml(entries)}`,
  end: (next, isEmpty) => toYaml(isEmpty ? { entries: [], next } : { next }),
};

const toSeconds = (time: string): string => `${time.slice(0, 19)}Z`;

/** Each row has its time and its object, for grep. */
function formatRows(entries: readonly AuditEntry[], isFirst: boolean, withNamespace: boolean): string {
  const rows = entries.flatMap(({ time, namespace, kind, name, message, details = [] }) =>
    [message, ...details.map((line) => `- ${line}`)].map((text) => [
      toSeconds(time),
      ...(withNamespace ? [namespace] : []),
      `${kind.toLowerCase()}/${name}`,
      text,
    ]),
  );
  const table = formatTable(['TIME', ...(withNamespace ? ['NAMESPACE'] : []), 'OBJECT', 'WHAT'], rows);
  return `${isFirst ? table : table.slice(table.indexOf('\n') + 1)}\n`;
}

export function choosePrinter(format: Format, withNamespace: boolean): Printer {
  if (format !== 'table') return format === 'json' ? JSON_PRINTER : YAML_PRINTER;
  return { begin: () => '', add: (entries, isFirst) => formatRows(entries, isFirst, withNamespace), end: () => '' };
}

export function describeRetention({ retention }: AuditHeader): string {
  if (retention === null) return 'Temporal did not say how long it keeps closed runs, so older entries may be gone.';
  const days = Number((retention.seconds / 86_400).toFixed(2));
  const period = `${days} day${days === 1 ? '' : 's'}`;
  return `Temporal keeps closed runs for at most ${period}, and entries before ${toSeconds(retention.completeSince)} may be gone.`;
}
