/** Warns once about each problem that several scans in a row have found. */

interface Scan<T> {
  everyMs: number;
  scansBeforeWarning: number;
  /** An item that leaves the list is forgotten. */
  list(): T[];
  keyOf(item: T): string | undefined;
  /** Returns the function that warns, or undefined if the item has no problem now. */
  check(item: T): (() => void) | undefined;
}

/** Returns the function that stops it. */
export function warnIfLasting<T>(scan: Scan<T>): () => void {
  /** The scans in a row that found a problem. A count stops at the Warning. */
  let counts = new Map<string | undefined, number>();
  const count = (item: T): number => {
    const before = counts.get(scan.keyOf(item)) ?? 0;
    if (before === scan.scansBeforeWarning) return before;
    const warn = scan.check(item);
    if (warn === undefined) return 0;
    if (before + 1 === scan.scansBeforeWarning) warn();
    return before + 1;
  };
  const timer = setInterval(() => {
    counts = new Map(scan.list().map((item) => [scan.keyOf(item), count(item)]));
  }, scan.everyMs).unref();
  return () => clearInterval(timer);
}
