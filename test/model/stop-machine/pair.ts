/** Visits every state of two servers, of which one must stay. They meet only in the budget, so the table of one is enough. */
import { isGranted, MAX_QUIET_ROUNDS, type Row, type Table } from './explore.ts';
import { REVISIONS } from './state.ts';

/** Merges the states that nothing can tell apart, now or after any moves. The first row stays the first. */
function mergeEquals(rows: Row[]): Row[] {
  let [classes, count] = [rows.map(() => 0), 1];
  const rename = (row: Row): Row => {
    const classOf = (index: number): number => classes[index]!;
    const events = [...new Set(row.events.map(classOf))].sort((a, b) => a - b);
    return { ...row, events, writes: row.writes.map((pair) => pair.map(classOf)), calm: row.calm.map(classOf) };
  };
  for (;;) {
    const known = new Map<string, number>();
    const next = rows.map((row, index) => known.getOrInsert(classes[index] + JSON.stringify(rename(row)), known.size));
    if (known.size === count) break;
    [classes, count] = [next, known.size];
  }
  return [...Map.groupBy(rows, (_, index) => classes[index]).values()].map(([row]) => rename(row!));
}

/** Returns the number of states. @throws if the budget is exceeded, or a quiet cluster does not finish. */
export function explorePair(table: Table, grant = isGranted): number {
  const rows = mergeEquals(table.rows);
  const size = rows.length;
  const grants = REVISIONS.map((target) => table.views.map((a) => table.views.map((b) => +grant(a, [b], target))));
  const write = (own: number, other: number, target: number): number =>
    rows[own]!.writes[target]![grants[target]![rows[own]!.view]![rows[other]!.view]!]!;
  // The target can change at any moment, so it is no part of a state. Neither is the order of the two.
  const indexOf = (a: number, b: number): number => (a < b ? (b * (b + 1)) / 2 + a : (a * (a + 1)) / 2 + b);
  const seen = new Uint8Array(indexOf(size - 1, size - 1) + 1);
  const [firsts, seconds] = [new Uint16Array(seen.length), new Uint16Array(seen.length)];
  let count = 0;
  const add = (a: number, b: number): void => {
    if (seen[indexOf(a, b)]) return;
    [seen[indexOf(a, b)], firsts[count], seconds[count]] = [1, a, b];
    count += 1;
  };
  const expand = (own: number, other: number): void => {
    for (const next of rows[own]!.events) add(next, other);
    for (const target of REVISIONS.keys()) {
      const next = write(own, other, target);
      if (rows[own]!.serves && !rows[next]!.serves && !rows[other]!.serves) throw new Error('the budget is exceeded');
      add(next, other);
    }
  };
  add(0, 0);
  for (let at = 0; at < count; at += 1) {
    expand(firsts[at]!, seconds[at]!);
    expand(seconds[at]!, firsts[at]!);
  }
  const finishes = (first: number, second: number, target: number): boolean => {
    let [a, b] = [first, second];
    for (let round = 0; round < 2 * MAX_QUIET_ROUNDS; round += 1) {
      if (rows[a]!.isDone[target] && rows[b]!.isDone[target]) return true;
      b = rows[b]!.calm[target]!;
      a = write(rows[a]!.calm[target]!, b, target);
      b = write(b, a, target);
    }
    return false;
  };
  for (let at = 0; at < count; at += 1)
    if (!finishes(firsts[at]!, seconds[at]!, 0) || !finishes(firsts[at]!, seconds[at]!, 1))
      throw new Error('a quiet cluster does not finish');
  return count;
}
