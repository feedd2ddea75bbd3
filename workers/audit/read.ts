/**
 * Merges the entries of all runs in order of time. It reads the runs in the order of their starts, so an entry is final
 * once the next run starts later. A caller that stops after one page has therefore read few histories.
 */

import type { AuditEntry } from '../../core/audit/entry.ts';
import { positionMs, toMs } from './position.ts';
import { RunReader } from './run-reader.ts';
import type { AuditSource } from './temporal-source.ts';
import type { AuditRange, Run, RunSelection } from './types.ts';

const CONCURRENT_HISTORIES = 8;
/** About 15 MB. With more runs, the list is read again for each batch. */
const RUNS_PER_BATCH = 50_000;
/** The times in the list of runs differ slightly from those of the events. */
const LIST_SLACK_MS = 1_000;
/** A signal that arrives during a workflow task keeps its time, and is stored after that task's events. */
const EVENT_SLACK_MS = 120_000;

const toTime = (ms: number): string => new Date(Math.max(0, ms)).toISOString();
const compare = (left: string, right: string): number => Number(left > right) - Number(left < right);
const byPosition = (left: AuditEntry, right: AuditEntry): number => compare(left.position, right.position);
const byStart = (left: Run, right: Run): number => left.startMs - right.startMs || compare(left.runId, right.runId);

interface ReadOptions {
  runsPerBatch?: number;
  concurrency?: number;
  /** Called once all entries before that time have been yielded. */
  onProgress?(ms: number): void;
}

export async function* readAudit(
  source: AuditSource,
  selection: RunSelection,
  { sinceMs = 0, untilMs = Number.POSITIVE_INFINITY, after = '' }: AuditRange,
  { runsPerBatch = RUNS_PER_BATCH, concurrency = CONCURRENT_HISTORIES, onProgress }: ReadOptions = {},
): AsyncGenerator<AuditEntry> {
  const range = { sinceMs: Math.max(sinceMs, positionMs(after)), untilMs, after };
  const terms = [selection.query];
  if (range.sinceMs > 0)
    terms.push(`(ExecutionStatus = 'Running' OR CloseTime >= '${toTime(range.sinceMs - LIST_SLACK_MS)}')`);
  if (Number.isFinite(untilMs)) terms.push(`StartTime <= '${toTime(untilMs + LIST_SLACK_MS)}'`);
  let pending: AuditEntry[] = [];
  for await (const batch of listInOrder(source, { ...selection, query: terms.join(' AND ') }, runsPerBatch)) {
    for (let index = 0; index < batch.length; index += concurrency) {
      const runs = batch.slice(index, index + concurrency);
      const finalBeforeMs = (runs[0]?.startMs ?? 0) - LIST_SLACK_MS;
      const firstOpen = pending.findIndex(({ position }) => positionMs(position) >= finalBeforeMs);
      yield* pending.splice(0, firstOpen < 0 ? pending.length : firstOpen);
      onProgress?.(finalBeforeMs);
      const read = await Promise.all(runs.map((run) => readRun(source, run, range, selection)));
      pending = pending.concat(read.flat()).sort(byPosition);
    }
  }
  yield* pending;
}

/** Temporal's SQL stores have no ORDER BY, so each pass over the list keeps the earliest runs that are left. */
async function* listInOrder(source: AuditSource, selection: RunSelection, size: number): AsyncGenerator<Run[]> {
  for (let last: Run | undefined; ;) {
    const previous = last;
    const from = previous === undefined ? '' : ` AND StartTime >= '${toTime(previous.startMs)}'`;
    let batch: Run[] = [];
    for await (const page of source.listRuns(`${selection.query}${from}`)) {
      const left = page.filter(
        (run) => selection.includes(run) && (previous === undefined || byStart(run, previous) > 0),
      );
      const sorted = batch.concat(left).sort(byStart);
      batch = sorted.filter((run, index) => run.runId !== sorted[index - 1]?.runId).slice(0, size);
    }
    yield batch;
    if (batch.length < size) return;
    last = batch.at(-1);
  }
}

async function readRun(
  source: AuditSource,
  run: Run,
  range: Required<AuditRange>,
  { isSummary, pod }: RunSelection,
): Promise<AuditEntry[]> {
  const { sinceMs, untilMs, after } = range;
  // Most open runs belong to idle objects.
  if (run.isOpen && run.startMs < sinceMs && (await source.readLastEventMs(run)) < sinceMs) return [];
  const reader = new RunReader(run, pod);
  for await (const events of source.readHistory(run)) {
    for (const event of events) reader.add(event);
    if (toMs(events.at(-1)?.eventTime) > untilMs + EVENT_SLACK_MS) break;
  }
  const isInRange = ({ position }: AuditEntry): boolean =>
    position > after && positionMs(position) >= sinceMs && positionMs(position) < untilMs;
  return (isSummary ? reader.summarize() : reader.finish()).filter(isInRange);
}
