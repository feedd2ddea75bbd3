/** The text of `holdfast plan`. */

import { DEFAULT_STORAGE } from '../../../core/compute-node/defaults.ts';
import type { FieldChange, StagePreview } from '../../../core/preview/types.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import { describeApplier } from '../../client/plan/applier.ts';
import type { ApplyPlan, Deletion, ObjectPlan } from '../../client/plan/types.ts';
import { wrapText } from '../terminal.ts';
import { summarizeEdits, summarizeEffects, summarizeFindings, sumTotals } from './summary.ts';
import {
  count,
  describeAdmission,
  describeChecks,
  describeField,
  objectName,
  type Row,
  type Section,
  underLabel,
} from './text.ts';
import { describeTotals, describeWorkload } from './workload-section.ts';

const MAX_FIELDS = 8;
const MAX_NAMES = 5;
const MAX_SUMMARY_NAMES = 2;
const MIN_LABEL_WIDTH = 7;
/** More workloads and VMs than this do not fit on a screen one by one. */
const MAX_DETAILED = 5;
const AND_LIST = new Intl.ListFormat('en-GB');

interface Block extends Section {
  title: string;
}

interface Style {
  showsNamespace: boolean;
  /** The length at which a list is cut off. */
  maxNames: number;
}

export function formatPlan(result: ApplyPlan, width: number, hasDetails = false): string {
  const { objects, skipped, deletions, blockers, notes } = result;
  const namespaces = new Set([...objects, ...deletions].flatMap(({ namespace }) => namespace || []));
  const style = { showsNamespace: namespaces.size > 1, maxNames: hasDetails ? Number.POSITIVE_INFINITY : MAX_NAMES };
  const isAlone = objects.length === 1 && deletions.length === 0;
  const { quiet = [], shown = [] } = Object.groupBy(objects, (plan) => {
    const { isUnchanged, rows } = toBlock(plan, style);
    return !isAlone && isUnchanged && rows.length === 0 ? 'quiet' : 'shown';
  });
  const isSummary = !hasDetails && shown.filter(isSummable).length > MAX_DETAILED;
  const blocks = [
    ...(isSummary ? summarizeObjects(shown, style) : shown.map((plan) => toBlock(plan, style))),
    ...describeDeletions(deletions, style),
  ].map((block) => formatBlock(block, width));
  const list = (label: string, some: Pick<ObjectPlan, 'kind' | 'name'>[]): string[] =>
    some.length === 0 ? [] : [`${label}: ${truncateList(some, style.maxNames, objectName)}.`];
  const lines = (label: string, texts: string[]): string[] => shorten(texts, style).map((each) => `${label}: ${each}`);
  const causes = new Set(objects.flatMap(({ affectedBy = [] }) => affectedBy));
  const ignored = skipped.filter((each) => !causes.has(objectName(each)));
  const footer = [
    ...lines(
      'Blocked',
      blockers.map(({ message }) => message),
    ),
    ...lines('Note', notes),
    ...list('Unchanged', quiet),
    ...list('Skipped', ignored),
    ...(isAlone ? [] : [summarize(result)]),
    ...(isSummary ? ['--details shows each object.'] : []),
  ].map((line) => wrapText(line, width, '', '  '));
  // One-line entries stay together, so that many new objects take little room.
  const text = blocks.reduce((joined, block, index) => {
    const isApart = block.includes('\n') || blocks[index - 1]?.includes('\n');
    return index === 0 ? block : `${joined}${isApart ? '\n\n' : '\n'}${block}`;
  }, '');
  return [text, footer.join('\n')].filter(Boolean).join('\n\n');
}

const shorten = (lines: string[], { maxNames }: Style): string[] =>
  lines.length > maxNames
    ? [...lines.slice(0, maxNames), `and ${lines.length - maxNames} more, which --details shows`]
    : lines;

const locate = (name: string, namespace: string, { showsNamespace }: Style): string =>
  showsNamespace && namespace !== '' ? `${name} in ${namespace}` : name;

function summarize({ objects, deletions }: ApplyPlan): string {
  if (objects.length === 0) return 'The input has no workload, VM or Release.';
  const changed = objects.filter(({ change }) => change === 'create' || change === 'update');
  const affected = objects.filter((plan) => changed.includes(plan) || plan.affectedBy !== undefined);
  const failed = objects.filter(({ change }) => change === 'error').length;
  const effects = [
    `changes ${changed.length} of ${count(objects.length, 'object')}`,
    ...describeTotals(sumTotals(affected)),
    ...(deletions.length > 0 ? [countDeletions(deletions)] : []),
  ];
  return `In all, the apply ${AND_LIST.format(effects)}.${failed === 0 ? '' : ` ${count(failed, 'object')} could not be planned.`}`;
}

const withPods = (text: string, pods = 0): string => (pods === 0 ? text : `${text} with ${count(pods, 'pod')}`);

function countDeletions(deletions: Deletion[]): string {
  const pods = deletions.reduce((sum, each) => sum + (each.pods ?? 0), 0);
  return withPods(`deletes ${count(deletions.length, 'object')}`, pods);
}

function warnAboutMatches(deletions: Deletion[]): string[] {
  const claimed = deletions.reduce((sum, each) => sum + (each.claimed ?? 0), 0);
  return claimed === 0
    ? []
    : [`This waits for the matches on ${count(claimed, 'claimed pod')}, or ends them without the chart's webhooks.`];
}

/** What holds players or data comes first, because the list may be cut off. */
function describeDeletions(deletions: Deletion[], style: Style): Block[] {
  const isCostly = ({ kind, pods }: Deletion): boolean =>
    pods !== undefined || ['ComputeNode', 'PersistentVolumeClaim', 'Namespace'].includes(kind);
  const sorted = deletions.toSorted((a, b) => Number(isCostly(b)) - Number(isCostly(a)));
  return [...Map.groupBy(sorted, ({ by }) => by)].map(([title, all]) => {
    const names = all.map((each) => withPods(locate(objectName(each), each.namespace, style), each.pods));
    return {
      title,
      headline: `${countDeletions(all)}, which the input lacks`,
      rows: [...underLabel('deletes', shorten(names, style)), ...underLabel('warning', warnAboutMatches(all))],
    };
  });
}

const isSummable = ({ kind }: ObjectPlan): boolean => kind !== 'Release' && kind !== 'HookTemplate';

/** Members go under the stages of their Release. The others form one block, or one for each stage. */
function summarizeObjects(plans: ObjectPlan[], style: Style): Block[] {
  const rest = new Set(plans.filter(isSummable));
  const blocks = plans
    .filter((plan) => !isSummable(plan))
    .map((plan) => {
      const members = [...rest].filter(
        ({ namespace, member, change }) =>
          plan.release &&
          change !== 'error' &&
          namespace === plan.namespace &&
          member?.release === plan.name &&
          member.stage,
      );
      for (const member of members) rest.delete(member);
      return toBlock(plan, style, members);
    });
  const groups = Map.groupBy(rest, ({ change, member, namespace }) => {
    if (change === 'error') return CHANGES.error;
    return member === undefined ? 'in no Release' : locate(describeAdmission(member), namespace, style);
  });
  const others = [...groups].map(([title, all]): Block => {
    if (all.length === 1) return toBlock(all[0]!, style);
    const rows = [
      ...underLabel('edit', summarizeEdits(all)),
      ...underLabel('effect', summarizeEffects(all)),
      ...summarizeFindings(all),
    ];
    return { title, headline: truncateList(all, MAX_SUMMARY_NAMES, objectName), rows };
  });
  return [...blocks, ...others];
}

/** `members` are the plans that the block of a Release sums up. */
function toBlock(plan: ObjectPlan, style: Style, members: ObjectPlan[] = []): Block {
  const section = describeObject(plan, members);
  const isAssumed = plan.change === 'update' && plan.appliedAs !== describeApplier({ method: 'kubectl' });
  const rows: Row[] = [
    ...underLabel('edit', [...listFields(plan.fields), ...(isAssumed ? [`as a ${plan.appliedAs}`] : [])]),
    ...underLabel('members', summarizeEdits(members)),
    ...underLabel('cause', plan.affectedBy ? [`the apply of ${plan.affectedBy.join(', ')} sets it going`] : []),
    ...section.rows,
    ...shorten(plan.blockers, style).map((text): Row => ['blocked', text]),
    ...shorten(plan.warnings, style).map((text): Row => ['warning', text]),
    ...summarizeFindings(members),
  ];
  return { ...section, title: locate(objectName(plan), plan.namespace, style), rows };
}

function formatBlock({ title, headline, rows }: Block, width: number): string {
  const labelWidth = Math.max(MIN_LABEL_WIDTH, ...rows.map(([label]) => label.length)) + 2;
  return [
    wrapText(`${title}: ${headline}`, width, '', '    '),
    ...rows.map(([label, text]) => wrapText(text, width, `  ${label.padEnd(labelWidth)}`, ' '.repeat(labelWidth + 4))),
  ].join('\n');
}

function listFields(fields: FieldChange[]): string[] {
  const lines = fields.slice(0, MAX_FIELDS).map(describeField);
  return fields.length > MAX_FIELDS ? [...lines, `and ${count(fields.length - MAX_FIELDS, 'more field')}`] : lines;
}

const CHANGES = { create: 'new', update: 'changed', none: 'unchanged', error: 'cannot be planned' };

function describeObject(plan: ObjectPlan, members: ObjectPlan[]): Section {
  const { change, workload, vm, release } = plan;
  if (change === 'error') return { headline: CHANGES.error, rows: [] };
  if (workload !== undefined) return describeWorkload(plan, workload);
  if (vm !== undefined) return describeVm(plan, vm);
  if (release !== undefined) return describeRelease(plan, release, members);
  return { headline: CHANGES[change], rows: [], isUnchanged: change === 'none' };
}

function describeVm({ change, admission, affectedBy }: ObjectPlan, vm: NonNullable<ObjectPlan['vm']>): Section {
  const { power, machineChange, growsDiskToGiB, settings } = vm;
  const moments = {
    now: `applies at this ${power}`,
    nextRestart: 'waits for the next restart',
    nextStart: 'waits for the next start',
    release: `waits for ${admission && describeAdmission(admission)}, which restarts the VM`,
  };
  const effects = {
    create: 'new, creates the VM',
    start: 'starts the VM',
    stop: 'stops the VM',
    restart: 'restarts the VM',
  };
  const subject = machineChange?.fields.length
    ? `the change of ${machineChange.fields.join(', ')}`
    : `the upgrade (${machineChange?.upgrade})`;
  const idle = machineChange?.appliesAt === 'release' ? 'its Release restarts the VM' : 'no restart';
  const isUnchanged = power === 'none' && change === 'none' && !affectedBy;
  return {
    isUnchanged,
    headline: power === 'none' ? (isUnchanged ? CHANGES.none : idle) : effects[power],
    rows: [
      ...underLabel('network', settings ? [settings.networkMode] : []),
      ...underLabel('disk', settings && !settings.isExistingDisk ? [settings.storage ?? DEFAULT_STORAGE] : []),
      ...underLabel('machine', machineChange ? [`${subject} ${moments[machineChange.appliesAt]}`] : []),
      ...underLabel('disk', growsDiskToGiB === undefined ? [] : [`grows to ${growsDiskToGiB} GiB`]),
    ],
  };
}

function describeRelease(
  { change }: ObjectPlan,
  release: NonNullable<ObjectPlan['release']>,
  members: ObjectPlan[],
): Section {
  const { version, starts, supersedes, rollback, stages } = release;
  const start = `${rollback ? 'rolls back to' : 'starts'} version ${version}${supersedes === undefined ? '' : `, which supersedes the open version ${supersedes}`}`;
  const isIdle = change === 'none' && members.length === 0 && stages.every(({ waiting }) => waiting.length === 0);
  if (isIdle) return { headline: CHANGES.none, rows: [], isUnchanged: true };
  return {
    headline: starts ? `${change === 'create' ? 'new, ' : ''}${start}` : `${CHANGES[change]}, at version ${version}`,
    rows: [
      ...underLabel('skips', rollback ? ["hooks, pauses, windows and the members' steps"] : []),
      ...stages.flatMap((stage) =>
        underLabel(
          `stage ${stage.name}`,
          describeStage(
            stage,
            members.filter(({ member }) => member?.stage === stage.name),
          ),
        ),
      ),
    ],
  };
}

function describeStage(stage: StagePreview, plans: ObjectPlan[]): string[] {
  const { members, waiting, otherClusters, maxConcurrent, windows = [] } = stage;
  const share = waiting.length < members.length ? ` (${waiting.length} of ${members.length} members)` : '';
  const pace = waiting.length > 1 ? `, ${maxConcurrent} at a time` : '';
  const times = windows.map(
    ({ days, start, minutes, timeZone }) =>
      `${days?.join(', ') ?? 'daily'} from ${start} ${timeZone ?? 'UTC'} for ${minutes} minutes`,
  );
  const local =
    waiting.length > 0
      ? `admits ${truncateList(waiting, plans.length > 0 ? MAX_SUMMARY_NAMES : MAX_NAMES)}${share}${pace}`
      : `has ${count(members.length, 'member')}, with nothing to admit`;
  return [
    ...(members.length > 0 || otherClusters.length === 0 ? [local] : []),
    ...(otherClusters.length > 0
      ? [`admits the members in ${otherClusters.join(', ')}, which the plan does not read`]
      : []),
    ...(times.length > 0 ? [`only ${times.join(', or ')}`] : []),
    ...summarizeEffects(plans),
    ...describeChecks(stage),
    ...(stage.waitForMatches ? ['then waits for the matches of other versions'] : []),
  ];
}
