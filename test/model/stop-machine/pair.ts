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
    const next = rows.map((row, index) =>
      known.getOrInsert(classes[index] + JSON.stringify({ ...rename(row), name: '' }), known.size),
    );
    if (known.size === count) break;
    [classes, count] = [next, known.size];
  }
  return [...Map.groupBy(rows, (_, index) => classes[index]).values()].map(([row]) => rename(row!));
}

const [UNSEEN, SEEN] = [0, 1];
/** A bit for each target revision. */
const finishesBit = (target: number): number => 2 << target;

/** Returns the number of states. @throws if the budget is exceeded, or a quiet cluster does not finish. */
export function explorePair(table: Table, grant = isGranted): number {
  const rows = mergeEquals(table.rows);
  const grants = REVISIONS.map((target) => table.views.map((a) => table.views.map((b) => +grant(a, [b], target))));
  const write = (own: number, other: number, target: number): number =>
    rows[own]!.writes[target]![grants[target]![rows[own]!.view]![rows[other]!.view]!]!;
  // The target can change at any moment, so it is no part of a state. Neither is the order of the two.
  const indexOf = (a: number, b: number): number => (a < b ? (b * (b + 1)) / 2 + a : (a * (a + 1)) / 2 + b);
  const marks = new Uint8Array(indexOf(rows.length, 0));
  const [firsts, seconds] = [new Uint16Array(marks.length), new Uint16Array(marks.length)];
  const describe = (...pair: number[]): string => pair.map((each) => rows[each]!.name).join('\n');
  let count = 0;
  const add = (a: number, b: number): void => {
    const index = indexOf(a, b);
    if (marks[index] !== UNSEEN) return;
    marks[index] = SEEN;
    firsts[count] = a;
    seconds[count++] = b;
  };
  const expand = (own: number, other: number): void => {
    const { events, serves } = rows[own]!;
    for (const next of events) add(next, other);
    for (let target = 0; target < REVISIONS.length; target += 1) {
      const next = write(own, other, target);
      if (serves && !rows[next]!.serves && !rows[other]!.serves)
        throw new Error(`the budget is exceeded\n${describe(own, other, next)}`);
      add(next, other);
    }
  };
  const finishes = (a: number, b: number, target: number, rounds: number): boolean => {
    if (marks[indexOf(a, b)]! & finishesBit(target) || (rows[a]!.isDone[target] && rows[b]!.isDone[target]))
      return true;
    const calm = rows[b]!.calm[target]!;
    const next = write(rows[a]!.calm[target]!, calm, target);
    if (rounds === 0 || !finishes(next, write(calm, next, target), target, rounds - 1)) return false;
    marks[indexOf(a, b)]! |= finishesBit(target);
    return true;
  };
  add(0, 0);
  for (let at = 0; at < count; at += 1) {
    expand(firsts[at]!, seconds[at]!);
    expand(seconds[at]!, firsts[at]!);
  }
  for (let at = 0; at < count; at += 1)
    for (let target = 0; target < REVISIONS.length; target += 1)
      if (!finishes(firsts[at]!, seconds[at]!, target, 2 * MAX_QUIET_ROUNDS))
        throw new Error(`a quiet cluster does not finish\n${describe(firsts[at]!, seconds[at]!)}`);
  return count;
}
