/**
 * Turns a Release's status into the notes of its workflow. The workflow passes a cursor to each sync, and gets the next
 * one with the notes. Both are in one activity result, so a retry neither loses nor repeats a note.
 */
import type { Release } from '../../crds/release/release.ts';
import type { ReleaseLogEntry, ReleaseStatus } from '../../crds/release/status.ts';
import { describeEditors, findEditors } from '../audit/editors.ts';
import { quote } from '../audit/text.ts';
import { ROLLOUT_COMMANDS } from '../rollout/types.ts';
import { listMemberNotes } from './member-notes.ts';
import type { ClusterView, NoteCursor } from './types.ts';

const MAX_MESSAGE_LENGTH = 260;

/** For a new run, which leaves the entries of `status.log` to the runs that wrote them. */
export const startCursor = ({ log = [] }: ReleaseStatus, nowMs: number): NoteCursor => ({
  sinceMs: nowMs,
  log: positionAfter(log),
});

/** Entries have no number, and several can have one time. */
function positionAfter(log: readonly ReleaseLogEntry[]): NoteCursor['log'] {
  const time = log.at(-1)?.time ?? '';
  return { time, count: log.filter((entry) => entry.time === time).length };
}

function listNewEntries(log: readonly ReleaseLogEntry[], { sinceMs, log: position }: NoteCursor): ReleaseLogEntry[] {
  if (position === undefined) return log.filter(({ time }) => Date.parse(time) > sinceMs - 1000);
  const last = log
    .filter(({ time }) => time === position.time)
    .slice(0, position.count)
    .at(-1);
  return last === undefined ? log.filter(({ time }) => time > position.time) : log.slice(log.indexOf(last) + 1);
}

/** `release` must be from the API server, because the caches drop its field managers. */
export function listReleaseNotes(
  release: Release,
  clusters: readonly ClusterView[],
  cursor: NoteCursor,
): { notes: string[]; cursor: NoteCursor } {
  const log = release.status?.log ?? [];
  const members = listMemberNotes(release, clusters, cursor);
  const entries = listNewEntries(log, cursor).flatMap((entry) => describeEntry(release, entry));
  // What the members did has caused these entries, so it comes first.
  return { notes: [...members.notes, ...entries], cursor: { ...cursor, ...members.cursor, log: positionAfter(log) } };
}

function describeEntry(release: Release, { time, version, reason, message }: ReleaseLogEntry): string[] {
  // The workflow notes a command itself, with its sender.
  if (ROLLOUT_COMMANDS.some((verb) => verb === reason)) return [];
  const subject = `version ${quote(version)}`;
  if (reason !== 'ReleaseStarted') {
    const isPlain = reason === 'StageStarted' || reason === 'StagePassed';
    return [`${subject}${isPlain ? '' : `, ${reason}`}: ${quote(message, MAX_MESSAGE_LENGTH)}`];
  }
  const { spec, status: { history = [], startTime, rollback } = {} } = release;
  const isCurrent = version === spec.version && time === startTime;
  const editors = describeEditors(isCurrent ? findEditors(release, [['spec', 'version']]) : []);
  const previous = history.findLast(({ endTime }) => endTime === time);
  return [
    ...(previous?.outcome === 'Superseded' ? [`version ${quote(previous.version)} was superseded by ${subject}`] : []),
    `${subject} began${isCurrent && rollback ? ' as a rollback' : ''}, set by ${editors}`,
  ];
}
