/** Warns of settings that are valid, but do not protect what they seem to. They are no blockers, so no exit code changes. */
import { isDeepStrictEqual } from 'node:util';
import { isExposedToKarpenter, KARPENTER_FIX } from '../../../core/admission/protection.ts';
import {
  HOT_PATCH_CONFIG_ANNOTATION,
  hotPatchConfigOf,
  isHotPatchMisplaced,
} from '../../../core/pods/hot-patch/config.ts';
import type { PreviewStep } from '../../../core/preview/types.ts';
import { pauseOf, restoreBareFields } from '../../../core/release/bare-fields.ts';
import { findLargeFirstStep } from '../../../core/rollout/large-first-step.ts';
import { deadlineSecondsOf } from '../../../core/rollout/progress-deadline.ts';
import type { RolloutKind } from '../../../core/rollout/target.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Stage } from '../../../crds/release/stage.ts';
import { canaryOf } from './canaries.ts';
import type { PreviewContext } from './context.ts';
import { type Draft, type DraftPlan, forEach, isAffected } from './drafts.ts';
import { listReleases } from './releases.ts';

type Workload = NonNullable<DraftPlan['workload']>;

/** Needs the previews and the memberships. The messages do not name their workload, so that a summary can group them. */
export async function addPitfalls(drafts: Draft[], context: PreviewContext): Promise<void> {
  await forEach(drafts, async ({ plan, live, applied }) => {
    if (applied === undefined || plan.workload === undefined || !isAffected(plan)) return;
    const stage = await findStage(plan, context);
    const game = plan.kind === 'Deployment' ? undefined : (applied as GameWorkload);
    const warnings = [
      game && checkHotPatch(game),
      game && checkTolerations(game),
      game && checkDeadline(game, stage),
      checkFirstStep(live, applied, plan.workload),
      checkBackgroundHook(applied, plan.workload, stage),
    ];
    plan.warnings.push(...warnings.filter((each) => each !== undefined));
  });
}

async function findStage({ namespace, member }: DraftPlan, context: PreviewContext): Promise<Stage | undefined> {
  if (member?.stage === undefined) return undefined;
  const release = (await listReleases(context, namespace)).find(({ metadata }) => metadata.name === member.release);
  return release && restoreBareFields(release).spec.stages.find(({ name }) => name === member.stage);
}

/** Does not wait for a new image, because by then the annotation can be added only by recreating pods with players. */
function checkHotPatch(workload: GameWorkload): string | undefined {
  const { updateStrategy, template } = workload.spec;
  if (updateStrategy?.type !== 'HotPatchUpdate' || hotPatchConfigOf(template) !== undefined) return undefined;
  if (isHotPatchMisplaced(workload))
    return `The annotation ${HOT_PATCH_CONFIG_ANNOTATION} works only in spec.template.metadata. Moving it there recreates the pods.`;
  return `HotPatchUpdate without the pod annotation ${HOT_PATCH_CONFIG_ANNOTATION} restarts containers while their pods stay in service, unless the nodes run the kubelet of BCS. Add the annotation, which recreates the pods, or use InplaceUpdate.`;
}

function checkTolerations(workload: GameWorkload): string | undefined {
  if (!isExposedToKarpenter(workload)) return undefined;
  return `The pods tolerate Karpenter's taint, so it would not wait for their players when a node expires or is deleted. ${KARPENTER_FIX}`;
}

/** A Deployment has a deadline by default. Without `onFailure: abort`, the Release waits for a person either way. */
function checkDeadline({ spec }: GameWorkload, stage: Stage | undefined): string | undefined {
  if (stage?.onFailure !== 'abort' || deadlineSecondsOf(spec) !== undefined) return undefined;
  return `Stage ${stage.name} has onFailure: abort, but would wait forever for new pods that do not start. Set spec.progressDeadlineSeconds on its members.`;
}

/** Says nothing at a scaling, or at another edit that neither changes the steps nor runs them. */
function checkFirstStep(
  live: KubernetesObject | undefined,
  applied: KubernetesObject,
  { rollout }: Workload,
): string | undefined {
  const { steps = [] } = canaryOf(applied) ?? {};
  if (live !== undefined && rollout?.state !== 'starts' && isDeepStrictEqual(steps, canaryOf(live)?.steps))
    return undefined;
  const { kind, spec } = applied as GameWorkload | Deployment;
  return findLargeFirstStep(kind as RolloutKind, steps, spec.replicas ?? 1);
}

const startsCanary = ({ pods, traffic }: PreviewStep): boolean =>
  (traffic?.canaryPods ?? 0) > 0 || pods.some(({ action }) => action !== 'create' && action !== 'scaleIn');

/** The hook is terminated when the rollout completes, so it can fail only while something else keeps the rollout open. */
function checkBackgroundHook(
  applied: KubernetesObject,
  { rollout, steps, outdated }: Workload,
  stage: Stage | undefined,
): string | undefined {
  if (rollout?.state !== 'starts' || rollout.backgroundHook === undefined) return undefined;
  const first = steps.find(startsCanary);
  if (first === undefined || outdated !== undefined || (stage && (stage.hook ?? pauseOf(stage)))) return undefined;
  const start = canaryOf(applied)?.backgroundHook?.fromStep ?? first.index ?? Number.POSITIVE_INFINITY;
  if (steps.some(({ index = -1, hook, pause }) => index >= start && (hook ?? pause) !== undefined)) return undefined;
  return `No pause follows the start of the background hook ${rollout.backgroundHook}, so the rollout can complete before that hook fails. Add a pause step that gives it time.`;
}
