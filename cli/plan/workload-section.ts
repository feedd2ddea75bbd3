/** The text of a workload's plan. */
import type { ObjectPlan } from '../../client/plan/types.ts';
import {
  POD_ACTIONS,
  type PodAction,
  type PodGroup,
  type PreviewStep,
  type RolloutPreview,
  type WaitReason,
} from '../../core/preview/types.ts';
import { count, describeAdmission, describeChecks, type Row, type Section, underLabel } from './text.ts';

type Workload = NonNullable<ObjectPlan['workload']>;

const MAX_NAMED_PODS = 3;

const PHRASES: Record<PodAction, (pods: string) => string> = {
  recreate: (pods) => `recreates ${pods}`,
  surgeDelete: (pods) => `deletes ${pods} for the surge`,
  scaleIn: (pods) => `deletes ${pods} to scale in`,
  restart: (pods) => `restarts ${pods} in place`,
  hotPatch: (pods) => `hot patches ${pods}`,
  resize: (pods) => `resizes ${pods}`,
  relabel: (pods) => `relabels ${pods}`,
  create: (pods) => `creates ${pods}`,
};

export const describeTotals = (totals: Record<PodAction, number>): string[] =>
  POD_ACTIONS.flatMap((action) => (totals[action] === 0 ? [] : PHRASES[action](count(totals[action], 'pod'))));

export function describeWorkload(plan: ObjectPlan, workload: Workload): Section {
  const { steps, totals, rollout, outdated } = workload;
  const groups = steps.flatMap(({ pods }) => pods);
  const effects = describeTotals(totals);
  const reasons = new Set(groups.filter(({ action }) => action !== 'create').map(({ reason }) => reason));
  const [only] = effects.length === 1 && reasons.size === 1 ? reasons : [];
  const summary = effects.join(', ') + (only === undefined ? '' : `, because ${only}`);
  const isMixed = new Set(groups.flatMap(({ revision }) => revision ?? [])).size > 1;
  const style = { showsReason: only === undefined, isMixed, admission: plan.admission };
  const isObvious = steps.length === 1 && groups.length === 1 && totals.create > 0 && rollout === undefined;
  return {
    headline: describeHeadline(plan, summary),
    rows: [
      ...underLabel('rollout', rollout === undefined ? [] : describeRollout(rollout)),
      ...(isObvious
        ? []
        : steps.flatMap((step, index) => underLabel(labelOf(steps, index), describeStep(step, style)))),
      ...underLabel('pace', describePace(workload)),
      ...describeRest(workload, effects.length > 0 || outdated !== undefined),
    ],
  };
}

function describeHeadline({ change }: ObjectPlan, summary: string): string {
  if (change === 'create') return `new, ${summary || 'without pods'}`;
  if (change === 'none') return summary === '' ? 'unchanged' : `unchanged, and still ${summary}`;
  return summary || 'no pod changes';
}

function labelOf(steps: PreviewStep[], position: number): string {
  const { index } = steps[position]!;
  if (index !== undefined) return `step ${index}`;
  if (steps.length === 1) return 'pods';
  return position === 0 ? 'first' : 'then';
}

const SKIP_REASONS = { rollbackWindow: 'it is within rollbackWindow', skipStepsOnRestart: 'it is only a restart' };

function describeRollout(rollout: RolloutPreview): string[] {
  const { state, fromRevision: from, toRevision: to, supersedes, skipReason, backgroundHook } = rollout;
  const first = {
    starts: `from ${from} to ${to}${skipReason ? `, without steps because ${SKIP_REASONS[skipReason]}` : ''}`,
    rollsBack: `returns to the stable revision ${to}, without steps`,
    continues: `continues from ${from} to ${to}`,
    staysAborted: `to ${to} stays aborted, so pods keep or return to ${from}`,
  };
  return [
    first[state],
    ...(supersedes === undefined ? [] : [`supersedes the open rollout to ${supersedes}`]),
    ...(backgroundHook === undefined ? [] : [`runs hook ${backgroundHook} in the background`]),
  ];
}

interface Style extends Pick<ObjectPlan, 'admission'> {
  showsReason: boolean;
  /** Pods of several revisions change. */
  isMixed: boolean;
}

function describeStep(step: PreviewStep, style: Style): string[] {
  const { admission } = style;
  const waits: Record<WaitReason, string> = {
    Suspended: 'waits until the annotation holdfast.dev/suspend is removed',
    Paused: 'waits until the spec is no longer paused',
    Prewarm: 'waits until the nodes have pulled the new images',
    Release: `waits for ${admission === undefined ? 'its Release' : describeAdmission(admission)}`,
  };
  const lines = [
    ...step.pods.map((group) => describeGroup(group, style)),
    ...describeChecks(step),
    ...(step.waitsFor ?? []).map((reason) => waits[reason]),
  ];
  return lines.length === 0 ? ['changes no pod'] : lines;
}

function describeGroup(group: PodGroup, { showsReason, isMixed }: Style): string {
  const { action, reason, revision, hookBefore, hookAfter } = group;
  const pods = `${count(group.count, 'pod')}${isMixed && revision !== undefined ? ` of ${revision}` : ''}`;
  const isSelfEvident = action === 'surgeDelete' || reason === undefined;
  return [
    `${PHRASES[action](pods)}${listPods(group)}`,
    ...(showsReason && !isSelfEvident ? [`because ${reason}`] : []),
    ...(hookBefore === undefined ? [] : [`after hook ${hookBefore}`]),
    ...(hookAfter === undefined ? [] : [`followed by hook ${hookAfter}`]),
  ].join(', ');
}

function listPods({ pods, count: total, revision }: PodGroup): string {
  if (revision === undefined) return '';
  const named = pods.slice(0, MAX_NAMED_PODS);
  const others = [
    ...(pods.length > named.length ? [`${pods.length - named.length} more`] : []),
    ...(total > pods.length ? [`${total - pods.length} not yet created`] : []),
  ];
  return ` (${[named.join(', '), ...others].filter(Boolean).join(' and ')})`;
}

function describePace({ totals, pace: { maxUnavailable, maxSurge } }: Workload): string[] {
  if (totals.recreate + totals.restart < 2) return [];
  const unavailable = maxUnavailable === 0 ? 'no pod' : `at most ${count(maxUnavailable, 'pod')}`;
  return [`${unavailable} unavailable${maxSurge === 0 ? '' : `, with up to ${count(maxSurge, 'extra pod')}`}`];
}

function describeRest({ untouched, outdated }: Workload, isRelevant: boolean): Row[] {
  const lines = [
    ...(isRelevant && untouched > 0 && untouched !== outdated?.count ? [`${count(untouched, 'pod')} alone`] : []),
    ...(outdated ? [`${count(outdated.count, 'pod')} at an old revision, because ${outdated.reason}`] : []),
  ];
  return underLabel('leaves', lines);
}
