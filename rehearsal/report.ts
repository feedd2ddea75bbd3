/** The table of a rehearsal, and its verdict. */
import { formatTable } from '../cli/table.ts';
import { COUNTER_NAMES, COUNTERS, type Ledger, type Tally } from './harm.ts';
import { findUntruths, type Observation } from './observations.ts';
import type { PlayedEvent } from './play.ts';

export interface Result {
  events: readonly PlayedEvent[];
  ledger: Ledger;
  observations: readonly Observation[];
}

const seconds = (milliseconds: number): string => `${Math.round(milliseconds / 1000)} s`;

export const formatTally = ({ harm, allowed }: Tally): string => (allowed > 0 ? `${harm} (+${allowed})` : String(harm));

/** Sabotage passes only if its counter has seen it. */
export function hasPassed({ from, to, failures, mustHarm }: PlayedEvent, ledger: Ledger): boolean {
  if (failures.length > 0) return false;
  if (mustHarm !== undefined) return ledger.tally(mustHarm, from, to).harm > 0;
  return COUNTER_NAMES.every((counter) => ledger.tally(counter, from, to).harm === 0);
}

export function formatReport({ events, ledger, observations }: Result): string {
  const untruths = findUntruths(observations);
  const untruthsOf = ({ from, to }: PlayedEvent) => untruths.filter((each) => each.from >= from && each.from < to);
  const rows = events.map((event) => {
    const { name, from, to, endedAt, settledAt, help } = event;
    const longest = Math.max(0, ...untruthsOf(event).map((each) => each.to - each.from));
    return [
      name,
      ...COUNTER_NAMES.map((counter) => formatTally(ledger.tally(counter, from, to))),
      seconds(endedAt - from),
      settledAt === undefined ? 'never' : seconds(settledAt - endedAt) + (help.length > 0 ? ', with help' : ''),
      longest > 0 ? `wrong for ${seconds(longest)}` : 'true',
      `${Math.round(100 * event.idleShare)}%`,
      hasPassed(event, ledger) ? 'passed' : 'FAILED',
    ];
  });
  const headings = ['event', ...COUNTER_NAMES, 'lasted', 'settled after', 'holdfast get', 'idle CPU', 'result'];
  const totals = ['out of', ...COUNTER_NAMES.map((counter) => String(ledger.totals[counter]))];
  const notes = events.flatMap((event) =>
    [
      ...describeHarm(event, ledger),
      ...event.failures,
      ...event.help.map((action) => `a person had to ${action}`),
      ...untruthsOf(event).map(
        ({ key, from, to, problem }) => `${key} was shown as healthy for ${seconds(to - from)}, but ${problem}`,
      ),
    ].map((note) => `${event.name}: ${note}`),
  );
  return [
    formatTable(
      headings.map((heading) => heading.toUpperCase()),
      [...rows, totals],
    ),
    `\nThe counters are ${Object.values(COUNTERS).join(', ')}.\n(+N) is allowed, because it was on a node when that died.\n`,
    ...notes,
  ].join('\n');
}

function describeHarm({ from, to }: PlayedEvent, ledger: Ledger): string[] {
  const harms = ledger.harms.filter((harm) => harm.at >= from && harm.at < to && !ledger.isAllowed(harm));
  return [...Map.groupBy(harms, ({ counter }) => counter)].map(
    ([counter, [first]]) =>
      `${COUNTERS[counter]}, first after ${seconds((first?.at ?? from) - from)}: ${first?.detail}`,
  );
}
