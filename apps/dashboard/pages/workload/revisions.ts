/** The earlier rollouts of a workload, and what the latest one changes. */

import { listContentChanges } from '../../../../core/config-maps/keys.ts';
import type { StepLogEntry } from '../../../../core/rollout/types.ts';
import { isFields, itemsOf } from '../../../../core/util/plain-json.ts';
import { printable } from '../../../../core/util/printable.ts';
import type { Command } from '../../../../crds/command.ts';
import { hasInvalidTemplate, type Rollout } from '../../../client/overview/rollout.ts';
import { findRole, type History, toHistory } from '../../../client/revisions/history.ts';
import { listTemplateImages } from '../../../client/revisions/summary.ts';
import { type Comparison, formatTemplateDiff, readChangedKeys } from '../../../client/revisions/template-diff.ts';
import type { HistoryEntry } from '../../../client/workload/view.ts';
import type { Activity, Badge } from '../../protocol/pages.ts';
import type { RevisionRow, Revisions, RolloutRow } from '../../protocol/workload-page.ts';
import { badgeOf } from '../badges.ts';
import { toActivity } from '../object-page.ts';
import type { Sources } from '../sources.ts';

/** Returns the address of a run of the rollout workflow, by default the latest. */
type LinkRun = (runId?: string) => string | undefined;

/** `commands` are the applied ones, oldest first. */
export function toRevisions(
  sources: Sources,
  rollout: Rollout,
  entries: HistoryEntry[],
  commands: readonly Command[],
  linkRun: LinkRun,
): Revisions {
  const history = toHistory(rollout.workload, entries);
  const toRow = (entry: HistoryEntry): RevisionRow => {
    const { name, number, createdAt, template, changeCause } = entry;
    const sent = commands.filter(({ status }) => status?.revision === name);
    return {
      ...{ name, number, createdAt, role: findRole(rollout, name), images: listTemplateImages(template), changeCause },
      isRestorable: entry !== history.update,
      rollouts: listRollouts(rollout, entry, sent, linkRun),
    };
  };
  return { history: entries.toReversed().map(toRow), diff: findDiff(sources, history) };
}

function listRollouts(rollout: Rollout, entry: HistoryEntry, sent: Command[], linkRun: LinkRun): RolloutRow[] {
  const { name, results = [] } = entry;
  const toBadge = (outcome: unknown): Badge | undefined => (typeof outcome === 'string' ? badgeOf(outcome) : undefined);
  // A summary is an annotation, which anyone who may edit the revision can change.
  const ended = results.map(({ outcome, startedAt, endedAt, steps, runId }) => ({
    ...{ outcome: toBadge(outcome), startedAt, endedAt },
    log: itemsOf(steps)
      .filter(isLogEntry)
      .map((each) => fromLogEntry(each, sent)),
    url: typeof runId === 'string' ? linkRun(printable(runId)) : undefined,
  }));
  const lastEndMs = Date.parse(ended[0]?.endedAt ?? '') || 0;
  const log = sent.filter(({ metadata }) => Date.parse(metadata.creationTimestamp ?? '') > lastEndMs).map(toActivity);
  if (name === rollout.open?.revision && !hasInvalidTemplate(rollout))
    return [{ outcome: badgeOf(rollout.open.isAborted ? 'Aborted' : 'InProgress'), log, url: linkRun() }, ...ended];
  return ended.length > 0 ? ended : [{ outcome: toBadge(entry.outcome), log }];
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
function findDiff(sources: Sources, { workload, entries, stable, update }: History): Revisions['diff'] {
  if (update === undefined) return undefined;
  const replaced = entries.find(({ name }) => name === update.result?.fromRevision && name !== update.name);
  const from = stable !== undefined && stable !== update ? stable : (replaced ?? entries[entries.indexOf(update) - 1]);
  if (from === undefined) return undefined;
  const text = diffTemplates(sources, { workload, from: from.template, to: update.template });
  return text === undefined ? undefined : { from: from.name, to: update.name, text };
}

/** A page is built many times a second during a rollout. Cached objects keep their identity while they are unchanged. */
const diffs = new WeakMap<object, { inputs: unknown[]; text: string }>();

/** Undefined while the keys are being read. */
function diffTemplates(sources: Sources, comparison: Comparison): string | undefined {
  const { workload, from, to } = comparison;
  const contents = listContentChanges(from, to);
  const changes =
    contents.length > 0 ? sources.ask(JSON.stringify(contents), (client) => readChangedKeys(client, comparison)) : null;
  if (changes === undefined) return undefined;
  const inputs = [from.spec ?? from, changes, workload.spec.updateStrategy?.type];
  const known = diffs.get(to.spec ?? to);
  if (known?.inputs.every((input, index) => input === inputs[index])) return known.text;
  const text = formatTemplateDiff(comparison, changes ?? []);
  diffs.set(to.spec ?? to, { inputs, text });
  return text;
}
