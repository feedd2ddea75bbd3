/** Says what a HookRun is for, and what asked for it, for its page in Temporal's UI. */
import type { HookRun } from '../../crds/hook-run.ts';
import { quote } from '../audit/text.ts';
import { controllerOf } from '../util/ownership.ts';
import { CANARY_STEP_LABEL, HOOK_RUN_TYPE_LABEL } from '../well-known-keys.ts';
import { isCanaryStepRun } from './expiry.ts';
import type { LifecycleHookType } from './names.ts';
import { isWaitRun } from './names.ts';
import { CAUSE_ANNOTATION, getLifecycleHookType } from './new-hook-run.ts';

/** Users' text in it is quoted. */
export interface HookOccasion {
  /** Such as "pre-delete hook of pod `lobby-x7k2p`". */
  subject: string;
  /** Not quoted. `holdfast audit --pod` selects by it. */
  pod?: string;
  cause?: string;
  /** Absent if the HookRun has no creation time. */
  createdAtMs?: number;
}

const LIFECYCLE_NAMES: Record<LifecycleHookType, string> = {
  predelete: 'pre-delete',
  preinplace: 'pre-update',
  postinplace: 'post-update',
};

export function describeOccasion(run: HookRun): HookOccasion {
  const { annotations, creationTimestamp } = run.metadata;
  const cause = annotations?.[CAUSE_ANNOTATION];
  const pod = findHookPod(run);
  return {
    subject: describeSubject(run),
    ...(pod && { pod }),
    ...(cause && { cause: quote(cause) }),
    ...(creationTimestamp && { createdAtMs: Date.parse(creationTimestamp) }),
  };
}

/** The pod that a lifecycle hook is for. */
export const findHookPod = (run: HookRun): string | undefined =>
  getLifecycleHookType(run) && run.spec.args?.find(({ name }) => name === 'PodName')?.value;

function describeSubject(run: HookRun): string {
  const { name, labels = {} } = run.metadata;
  const type = getLifecycleHookType(run);
  const pod = findHookPod(run);
  if (pod !== undefined && isWaitRun(run)) return `wait for the players on pod ${quote(pod)}`;
  if (type !== undefined && pod !== undefined) return `${LIFECYCLE_NAMES[type]} hook of pod ${quote(pod)}`;
  const owner = controllerOf(run);
  if (owner === undefined) return `HookRun ${quote(name)}`;
  if (labels[HOOK_RUN_TYPE_LABEL] === 'release-stage') return `stage hook of Release ${quote(owner.name)}`;
  if (!isCanaryStepRun(run)) return `HookRun ${quote(name)}`;
  const step = labels[CANARY_STEP_LABEL];
  return `${step === undefined ? 'background hook' : `hook at step ${Number(step)}`} of ${quote(owner.name)}`;
}
