/** Builds the HookRun that a pod's mark refers to. */
import type { GameWorkload } from '../../../../crds/game-workload.ts';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { Metric } from '../../../../crds/metric.ts';
import { withLastClaim } from '../../../game-stop/outdated-run.ts';
import { resolveMetricRules } from '../../../hooks/metric-defaults.ts';
import { type BuiltHookRun, buildHookRun } from '../../../hooks/new-hook-run.ts';
import { withWaitEnd, withWaitingSince } from '../../../players/deadline.ts';
import { getMoveMark, type Mark } from '../../../pods/marks.ts';
import type { Revision } from '../../../pods/new-pod.ts';
import { instanceIdOf, revisionOf } from '../../../pods/predicates.ts';
import { getBuiltInHookArguments, getHookForMark, getHookTypeForMark, getStopArguments } from './pod-hooks.ts';

interface HookRunSources {
  workload: GameWorkload;
  template: HookTemplate;
  revisions: readonly Revision[];
  /** That of the move which marks the pod. */
  reason?: string;
}

function describeCause(pod: Pod, { kind, revision, containers, hookRun }: Mark, reason: string | undefined): string {
  if (kind === 'update') return revision === undefined ? 'an update' : `the update to revision ${revision}`;
  if (kind === 'updated') return containers ? 'a canceled update' : `the update to revision ${revisionOf(pod)}`;
  // A move that only creates the missing run of an existing mark has that as its reason.
  return reason === undefined || getMoveMark(pod)?.hookRun === hookRun ? 'scale-in' : `scale-in: ${reason}`;
}

/** The polls that end a hook. They can be repeated, which a one-time action cannot, nor a poll that such an action follows. */
export function listFinalPolls({ spec: { metrics, policy } }: HookTemplate): Metric[] {
  const polls = (policy === 'Ordered' ? metrics.slice(-1) : metrics).filter(
    (metric) => resolveMetricRules(metric).mode === 'poll',
  );
  return polls.map(({ initialDelay: _, ...metric }) => metric);
}

function adaptTemplate({ isRecheck }: Mark, template: HookTemplate): HookTemplate {
  const metrics = isRecheck ? listFinalPolls(template) : [];
  return metrics.length === 0 ? template : { ...template, spec: { ...template.spec, metrics } };
}

/**
 * Returns undefined if the workload has no such hook. The run takes its name from the mark, even if the spec has
 * changed since.
 */
export function buildHookRunForMark(pod: Pod, mark: Mark, sources: HookRunSources): BuiltHookRun | undefined {
  const { workload, revisions } = sources;
  const hookType = getHookTypeForMark(mark);
  const step = getHookForMark(workload, mark);
  if (step === undefined) return undefined;
  const built = buildHookRun({
    template: adaptTemplate(mark, sources.template),
    step,
    owner: workload,
    purpose: {
      type: 'gate',
      gate: hookType,
      podRevision: revisionOf(pod),
      instanceId: instanceIdOf(pod),
      podUid: pod.metadata.uid ?? '',
      attempt: mark.attempt,
    },
    cause: describeCause(pod, mark, sources.reason),
    defaults: getStopArguments(workload, mark),
    builtIns: getBuiltInHookArguments(pod, mark, revisions),
  });
  if ('unresolved' in built) return built;
  const { hookRun, dropped } = built;
  const named = withWaitEnd({ ...hookRun, metadata: { ...hookRun.metadata, name: mark.hookRun } }, mark.waitEnd);
  return { hookRun: withLastClaim(withWaitingSince(named, mark.waitingSince), mark.claimedAt), dropped };
}
