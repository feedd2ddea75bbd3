/** Formats tables and ages in the style of kubectl. */

const GAP = '   ';

/** The cell of each column, by heading. */
export type Columns<T> = Readonly<Record<string, (object: T, nowMs: number) => string>>;

/** Whitespace in cells is collapsed, so that each row stays on one line. */
export function formatTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [headings, ...rows].map((cells) => cells.map((cell) => cell.replace(/\s+/g, ' ').trim()));
  const widths = headings.map((_, column) => Math.max(...lines.map((cells) => (cells[column] ?? '').length)));
  return lines
    .map((cells) =>
      cells
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join(GAP)
        .trimEnd(),
    )
    .join('\n');
}

/** `45s`, `12m`, `5h`, `3d`. */
export function formatAge(fromMs: number, nowMs: number): string {
  const seconds = Math.max(0, Math.round((nowMs - fromMs) / 1000));
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 7_200) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3600)}h`;
  return `${Math.floor(seconds / 86_400)}d`;
}

/** Formats the time since an RFC 3339 timestamp. Empty if the timestamp is missing or invalid. */
export function formatTimeSince(time: string | undefined, nowMs: number): string {
  const ms = Date.parse(time ?? '');
  return Number.isNaN(ms) ? '' : formatAge(ms, nowMs);
}

/**
 * Formats the time until an RFC 3339 timestamp: `12s`, or `now` if it has passed. Empty if it is missing or invalid.
 */
export function formatTimeUntil(time: string | undefined, nowMs: number): string {
  const ms = Date.parse(time ?? '');
  if (Number.isNaN(ms)) return '';
  return ms <= nowMs ? 'now' : formatAge(nowMs, ms);
}
