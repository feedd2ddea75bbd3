/** Finds the maintenance window of a moment. Time zone data changes, so no workflow may call this. */
import { WEEKDAYS } from '../../crds/release/constants.ts';
import type { ReleaseWindow } from '../../crds/release/stage.ts';
import { resolveTimeZone } from '../util/time-zone.ts';

export type WindowState = { isOpen: true; closesAtMs: number } | { isOpen: false; opensAtMs: number };

/** A window lasts up to a week, and opens at least once in one. A day is added for changes of the offset. */
const DAY_OFFSETS = Array.from({ length: 17 }, (_, index) => index - 8);

/** A lookup takes milliseconds, and each change of a member causes a plan. */
const known = new WeakMap<object, { fromMs: number; untilMs: number; state: WindowState }>();

export function findWindow(windows: readonly ReleaseWindow[], nowMs: number): WindowState {
  const last = known.get(windows);
  if (last !== undefined && last.fromMs <= nowMs && nowMs < last.untilMs) return last.state;
  const state = lookUp(windows, nowMs);
  known.set(windows, { fromMs: nowMs, untilMs: state.isOpen ? state.closesAtMs : state.opensAtMs, state });
  return state;
}

function lookUp(windows: readonly ReleaseWindow[], nowMs: number): WindowState {
  const spans = windows.flatMap((window) => listSpans(window, nowMs));
  const open = spans.filter(({ startMs, endMs }) => startMs <= nowMs && nowMs < endMs);
  if (open.length > 0) return { isOpen: true, closesAtMs: Math.max(...open.map(({ endMs }) => endMs)) };
  return { isOpen: false, opensAtMs: Math.min(...spans.map(({ startMs }) => startMs).filter((ms) => ms > nowMs)) };
}

/** A start that daylight saving skips moves forward by the gap. One that occurs twice counts the first time. */
function listSpans(window: ReleaseWindow, nowMs: number): { startMs: number; endMs: number }[] {
  const { start, minutes } = window;
  const days = window.days ?? WEEKDAYS;
  const timeZone = resolveTimeZone(window.timeZone ?? 'UTC');
  const today = Temporal.Instant.fromEpochMilliseconds(nowMs).toZonedDateTimeISO(timeZone).toPlainDate();
  return DAY_OFFSETS.map((offset) => today.add({ days: offset }))
    .filter(({ dayOfWeek }) => days.some((day) => day === WEEKDAYS[dayOfWeek - 1]))
    .map((date) => date.toZonedDateTime({ timeZone, plainTime: start }).epochMilliseconds)
    .map((startMs) => ({ startMs, endMs: startMs + minutes * 60_000 }));
}
