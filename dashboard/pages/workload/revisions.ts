/** The earlier rollouts of a workload, and what the latest one changes. */
import { printable } from '../../../client/compute-node/status-text.ts';
import type { Rollout } from '../../../client/overview/rollout.ts';
import { diffLines } from '../../../client/revisions/diff.ts';
import { type History, toHistory } from '../../../client/revisions/history.ts';
import { listTemplateImages } from '../../../client/revisions/summary.ts';
import type { HistoryEntry } from '../../../client/workload/view.ts';
import { toYaml } from '../../../client/yaml.ts';
import type { StepLogEntry } from '../../../core/rollout/types.ts';
import { isFields, itemsOf } from '../../../core/util/plain-json.ts';
import type { Command } from '../../../crds/command.ts';
import type { Activity, RevisionRole, RevisionRow, Revisions } from '../../protocol/pages.ts';
import { badgeOf } from '../badges.ts';
import { toActivity } from '../object-page.ts';

export function findRole({ workload: { status = {} } }: Rollout, revision: string): RevisionRole {
  if (revision === status.currentRevision) return 'stable';
  return revision === status.updateRevision ? 'update' : 'old';
}

/** `commands` are the applied ones, oldest first. */
export function toRevisions(rollout: Rollout, entries: HistoryEntry[], commands: readonly Command[]): Revisions {
  const history = toHistory(rollout.workload, entries);
  return {
    history: entries
      .toReversed()
      .map((entry) => ({ ...toRow(rollout, entry, commands), isRestorable: entry !== history.update })),
    diff: findDiff(history),
  };
}

function toRow(rollout: Rollout, entry: HistoryEntry, commands: readonly Command[]): Omit<RevisionRow, 'isRestorable'> {
  const { name, number, createdAt, template, changeCause } = entry;
  const isOpen = name === rollout.open?.revision;
  // The stored result of an open rollout's revision is that of an earlier rollout.
  const { result, outcome } = isOpen
    ? { outcome: rollout.open?.isAborted ? 'Aborted' : 'InProgress', result: undefined }
    : entry;
  const sent = commands.filter(({ status }) => status?.revision === name);
  // The summary is an annotation, which anyone who may edit the revision can change.
  const log = itemsOf(result?.steps).filter(isLogEntry);
  return {
    ...{ name, number, createdAt, role: findRole(rollout, name), images: listTemplateImages(template), changeCause },
    outcome: typeof outcome === 'string' ? badgeOf(outcome) : undefined,
    startedAt: result?.startedAt,
    endedAt: result?.endedAt,
    log: log.length === 0 ? sent.map(toActivity) : log.map((each) => fromLogEntry(each, sent)),
  };
}

const isLogEntry = (value: unknown): value is StepLogEntry =>
  isFields(value) &&
  Object.entries(value).every(([key, field]) => typeof field === (key === 'step' ? 'number' : 'string'));

function fromLogEntry(entry: StepLogEntry, commands: readonly Command[]): Activity {
  const { step, what, startedAt, endedAt, outcome, by, commandUid, reason } = entry;
  return {
    time: endedAt ?? startedAt,
    what: printable(`Step ${step}, ${what}${outcome === undefined ? '' : `: ${outcome}`}`),
    by: printable(by) || undefined,
    isVerified: commands.some(({ metadata, spec }) => metadata.uid === commandUid && spec.user === by),
    detail: printable(reason) || undefined,
  };
}

/** What the open rollout changes, or else what the last one did. */
function findDiff({ entries, stable, update }: History): Revisions['diff'] {
  if (update === undefined) return undefined;
  const replaced = entries.find(({ name }) => name === update.result?.fromRevision && name !== update.name);
  const from = stable !== undefined && stable !== update ? stable : (replaced ?? entries[entries.indexOf(update) - 1]);
  return from && { from: from.name, to: update.name, text: diffTemplates(from.template, update.template) };
}

/** A page is built many times a second during a rollout. Cached objects keep their identity while they are unchanged. */
const diffs = new WeakMap<object, { before: object; text: string }>();

function diffTemplates(before: HistoryEntry['template'], after: HistoryEntry['template']): string {
  const [beforeKey, afterKey] = [before.spec ?? before, after.spec ?? after];
  const known = diffs.get(afterKey);
  if (known?.before === beforeKey) return known.text;
  const text = diffLines(toYaml(before), toYaml(after));
  diffs.set(afterKey, { before: beforeKey, text });
  return text;
}
