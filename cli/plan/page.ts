/** The text of `holdfast plan`. */
import type { ApplyPlan, ObjectPlan } from '../../client/plan/types.ts';
import { type FieldChange, POD_ACTIONS, type PodAction, type StagePreview } from '../../core/preview/types.ts';
import { truncateList } from '../../core/util/truncate.ts';
import { wrapText } from '../terminal.ts';
import { count, describeAdmission, describeChecks, type Row, type Section, underLabel } from './text.ts';
import { describeTotals, describeWorkload } from './workload-section.ts';

const MAX_FIELDS = 8;
const MAX_NAMES = 5;
const MIN_LABEL_WIDTH = 7;

export const objectName = ({ kind, name }: Pick<ObjectPlan, 'kind' | 'name'>): string =>
  `${kind.toLowerCase()}/${name}`;

export function formatPlan({ objects, skipped }: ApplyPlan, width: number): string {
  const showsNamespace = new Set(objects.map(({ namespace }) => namespace)).size > 1;
  const all = objects.map((plan) => ({ plan, text: formatObject(plan, showsNamespace, width) }));
  const isQuiet = ({ text }: { text: string }): boolean => objects.length > 1 && text.endsWith(`: ${CHANGES.none}`);
  const blocks = all.filter((each) => !isQuiet(each)).map(({ text }) => text);
  const list = (label: string, some: Pick<ObjectPlan, 'kind' | 'name'>[]): string[] =>
    some.length === 0 ? [] : [`${label}: ${truncateList(some, MAX_NAMES, objectName)}.`];
  const footer = [
    ...list(
      'Unchanged',
      all.filter(isQuiet).map(({ plan }) => plan),
    ),
    ...list('Skipped', skipped),
    ...(objects.length === 1 ? [] : [summarize(objects)]),
  ].map((line) => wrapText(line, width, '', '  '));
  // One-line entries stay together, so that many new objects take little room.
  const text = blocks.reduce((joined, block, index) => {
    const isApart = block.includes('\n') || blocks[index - 1]?.includes('\n');
    return index === 0 ? block : `${joined}${isApart ? '\n\n' : '\n'}${block}`;
  }, '');
  return [text, footer.join('\n')].filter(Boolean).join('\n\n');
}

function summarize(objects: ObjectPlan[]): string {
  if (objects.length === 0) return 'The input has no workload, VM or Release.';
  const changed = objects.filter(({ change }) => change === 'create' || change === 'update');
  const affected = objects.filter((plan) => changed.includes(plan) || plan.affectedBy !== undefined);
  const sum = (action: PodAction): number =>
    affected.reduce((all, { workload }) => all + (workload?.totals[action] ?? 0), 0);
  const totals = Object.fromEntries(POD_ACTIONS.map((action) => [action, sum(action)])) as Record<PodAction, number>;
  const failed = objects.filter(({ change }) => change === 'error').length;
  const effects = [`changes ${changed.length} of ${count(objects.length, 'object')}`, ...describeTotals(totals)];
  return `In all, the apply ${effects.join(', ')}.${failed === 0 ? '' : ` ${count(failed, 'object')} could not be planned.`}`;
}

function formatObject(plan: ObjectPlan, showsNamespace: boolean, width: number): string {
  const section = describeObject(plan);
  const isAssumed = plan.change === 'update' && plan.appliedAs !== 'kubectl apply';
  const rows: Row[] = [
    ...underLabel('edit', [...listFields(plan.fields), ...(isAssumed ? [`as a ${plan.appliedAs}`] : [])]),
    ...underLabel('cause', plan.affectedBy ? [`the apply of ${plan.affectedBy.join(', ')} sets it going`] : []),
    ...section.rows,
    ...plan.blockers.map((text): Row => ['blocked', text]),
    ...plan.warnings.map((text): Row => ['warning', text]),
  ];
  const labelWidth = Math.max(MIN_LABEL_WIDTH, ...rows.map(([label]) => label.length)) + 2;
  const name = `${objectName(plan)}${showsNamespace ? ` in ${plan.namespace}` : ''}`;
  return [
    wrapText(`${name}: ${section.headline}`, width, '', '    '),
    ...rows.map(([label, text]) => wrapText(text, width, `  ${label.padEnd(labelWidth)}`, ' '.repeat(labelWidth + 4))),
  ].join('\n');
}

function listFields(fields: FieldChange[]): string[] {
  const lines = fields.slice(0, MAX_FIELDS).map(({ path, change, from, to }) => {
    const name = path.replace(/^spec\.template\.spec\.(?=containers|initContainers)/, '');
    return from !== undefined && to !== undefined ? `${name}: ${from} -> ${to}` : `${name} ${change}`;
  });
  return fields.length > MAX_FIELDS ? [...lines, `and ${count(fields.length - MAX_FIELDS, 'more field')}`] : lines;
}

const CHANGES = { create: 'new', update: 'changed', none: 'unchanged', error: 'cannot be planned' };

function describeObject(plan: ObjectPlan): Section {
  const { change, workload, vm, release } = plan;
  if (change === 'error') return { headline: CHANGES.error, rows: [] };
  if (workload !== undefined) return describeWorkload(plan, workload);
  if (vm !== undefined) return describeVm(plan, vm);
  return release === undefined ? { headline: CHANGES[change], rows: [] } : describeRelease(plan, release);
}

function describeVm({ change, admission, affectedBy }: ObjectPlan, vm: NonNullable<ObjectPlan['vm']>): Section {
  const { power, machineChange, growsDiskToGiB } = vm;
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
  return {
    headline: power === 'none' ? (change === 'none' && !affectedBy ? CHANGES.none : idle) : effects[power],
    rows: [
      ...underLabel('machine', machineChange ? [`${subject} ${moments[machineChange.appliesAt]}`] : []),
      ...underLabel('disk', growsDiskToGiB === undefined ? [] : [`grows to ${growsDiskToGiB} GiB`]),
    ],
  };
}

function describeRelease({ change }: ObjectPlan, release: NonNullable<ObjectPlan['release']>): Section {
  const { version, starts, supersedes, stages } = release;
  const start = `starts version ${version}${supersedes === undefined ? '' : `, which supersedes the open version ${supersedes}`}`;
  const isIdle = change === 'none' && stages.every(({ waiting }) => waiting.length === 0);
  if (isIdle) return { headline: CHANGES.none, rows: [] };
  return {
    headline: starts ? `${change === 'create' ? 'new, ' : ''}${start}` : `${CHANGES[change]}, at version ${version}`,
    rows: stages.flatMap((stage) => underLabel(`stage ${stage.name}`, describeStage(stage))),
  };
}

function describeStage(stage: StagePreview): string[] {
  const { members, waiting, otherClusters, maxConcurrent, windows = [] } = stage;
  const share = waiting.length < members.length ? ` (${waiting.length} of ${members.length} members)` : '';
  const pace = waiting.length > 1 ? `, ${maxConcurrent} at a time` : '';
  const times = windows.map(
    ({ days, start, minutes, timeZone }) =>
      `${days?.join(', ') ?? 'daily'} from ${start} ${timeZone ?? 'UTC'} for ${minutes} minutes`,
  );
  const local =
    waiting.length > 0
      ? `admits ${truncateList(waiting, MAX_NAMES)}${share}${pace}`
      : `has ${count(members.length, 'member')}, with nothing to admit`;
  return [
    ...(members.length > 0 || otherClusters.length === 0 ? [local] : []),
    ...(otherClusters.length > 0
      ? [`admits the members in ${otherClusters.join(', ')}, which the plan does not read`]
      : []),
    ...(times.length > 0 ? [`only ${times.join(', or ')}`] : []),
    ...describeChecks(stage),
  ];
}
