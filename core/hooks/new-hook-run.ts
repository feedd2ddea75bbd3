/** Builds a HookRun manifest from a HookTemplate. */

import { API_VERSION, HOOK_RUN } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookArgument, HookTemplate } from '../../crds/hook-template.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { controllerReferenceTo } from '../util/ownership.ts';
import {
  ATTEMPT_LABEL,
  BACKGROUND_HOOK_LABEL,
  CANARY_STEP_LABEL,
  HOOK_RUN_TYPE_LABEL,
  INSTANCE_LABEL,
  POD_UID_LABEL,
  WORKLOAD_REVISION_LABEL,
} from '../well-known-keys.ts';
import {
  describeUnresolved,
  type GivenArgument,
  isBuiltInArgument,
  resolveArguments,
  withDefaults,
} from './arguments.ts';
import { withErrorLimit } from './background.ts';
import {
  backgroundRunName,
  canaryRunName,
  type LifecycleHookType,
  lifecycleRunName,
  revisionLabelValue,
} from './names.ts';
import { ADDRESS_ARGUMENTS, NAMESPACE_ARGUMENTS } from './pod-arguments.ts';
import { referencesArgument } from './template.ts';

/** Comma-separated arguments that the template does not declare. The run reports them in its status message. */
export const DROPPED_ARGUMENTS_ANNOTATION = 'holdfast.dev/dropped-arguments';

/** Comma-separated addresses and namespaces from `hook.args`, which each measurement checks against the namespace. */
export const UNVERIFIED_ARGUMENTS_ANNOTATION = 'holdfast.dev/unverified-arguments';

/** What asked for the run, in words, for its page in Temporal's UI. */
export const CAUSE_ANNOTATION = 'holdfast.dev/cause';

/** Values of the label `hookrun-type`. */
export type HookRunType =
  | 'canary-step'
  | 'pre-delete-step'
  | 'pre-inplace-step'
  | 'post-inplace-step'
  | 'release-stage'
  | 'countdown'
  | 'backup';

/** Determines the name and labels of a run. `gate` denotes a lifecycle hook. */
export type HookRunPurpose =
  | { type: 'canary'; revision: string; stepIndex: number; attempt: number }
  | { type: 'background'; revision: string; attempt: number }
  | { type: 'release'; name: string; attempt: number }
  | { type: 'countdown'; name: string; podUid: string }
  | { type: 'backup'; name: string; podUid: string }
  | {
      type: 'gate';
      gate: LifecycleHookType;
      podRevision: string;
      instanceId: string;
      podUid: string;
      attempt: number | string;
    };

interface BuildHookRunOptions {
  template: HookTemplate;
  /** The canary step or lifecycle hook from the workload spec. */
  step: HookStep;
  /** The workload. It is set as the controller owner, so its runs are garbage collected with it. */
  owner: KubernetesObject & { metadata: { uid?: string } };
  purpose: HookRunPurpose;
  /** Such as `scale-in`. Absent where the labels say it all. */
  cause?: string;
  /** From `podArguments`. Absent for a canary step. */
  builtIns?: readonly GivenArgument[];
  /** From `rolloutArguments` or `stopArguments`. */
  defaults?: readonly GivenArgument[];
}

/** The object to create, or the unresolved arguments that prevent it. */
export type BuiltHookRun = { hookRun: HookRun; dropped: string[] } | { unresolved: string[]; message: string };

/** The `hookrun-type` label value for each lifecycle hook. */
export const LIFECYCLE_RUN_TYPES: Readonly<Record<LifecycleHookType, HookRunType>> = {
  predelete: 'pre-delete-step',
  preinplace: 'pre-inplace-step',
  postinplace: 'post-inplace-step',
};

/** Undefined for a run of a canary step. */
export function getLifecycleHookType({ metadata }: HookRun): LifecycleHookType | undefined {
  const type = metadata.labels?.[HOOK_RUN_TYPE_LABEL];
  return (Object.keys(LIFECYCLE_RUN_TYPES) as LifecycleHookType[]).find((gate) => LIFECYCLE_RUN_TYPES[gate] === type);
}

/** The step's deadline and TTL override those of the template. */
export function buildHookRun(options: BuildHookRunOptions): BuiltHookRun {
  const { template, step, purpose, builtIns = [], defaults = [] } = options;
  const declared = (template.spec.args ?? []).filter((argument) => !isUnusedBuiltIn(template, purpose, argument));
  const resolution = resolveArguments(withDefaults(declared, defaults), step.args ?? [], builtIns);
  if (!resolution.resolved) {
    const { unresolved } = resolution;
    return { unresolved, message: describeUnresolved(template.metadata.name, unresolved) };
  }
  const { args, dropped } = resolution;
  return { hookRun: assemble(options, args, dropped), dropped };
}

/**
 * A canary step has no pod. Omitting built-in arguments that no metric references lets one template serve both
 * lifecycle hooks and canary steps. A referenced built-in stays unresolved.
 */
function isUnusedBuiltIn({ spec }: HookTemplate, purpose: HookRunPurpose, { name, value }: HookArgument): boolean {
  if (purpose.type === 'gate' || value !== undefined || !isBuiltInArgument(name)) return false;
  return !referencesArgument(spec.metrics, name);
}

/** The pod's own values override those of the step. A template's default is its author's, who may call any address. */
function listUnverified({ step, builtIns = [] }: BuildHookRunOptions): string[] {
  const isIn = (args: readonly GivenArgument[], name: string): boolean => args.some((each) => each.name === name);
  const names = [...ADDRESS_ARGUMENTS, ...NAMESPACE_ARGUMENTS];
  return names.filter((name) => isIn(step.args ?? [], name) && !isIn(builtIns, name));
}

function hookRunName(purpose: HookRunPurpose, templateName: string): string {
  if ('name' in purpose) return purpose.name;
  if (purpose.type === 'canary') {
    const { revision, stepIndex, attempt } = purpose;
    return canaryRunName({ updateRevision: revision, stepIndex, templateName, attempt });
  }
  if (purpose.type === 'background')
    return backgroundRunName({ updateRevision: purpose.revision, templateName, attempt: purpose.attempt });
  const { gate, podRevision, instanceId, attempt } = purpose;
  return lifecycleRunName({ gate, podRevision, instanceId, templateName, attempt });
}

function assemble(options: BuildHookRunOptions, args: GivenArgument[], dropped: string[]): HookRun {
  const { template, step, owner, purpose, cause } = options;
  const unverified = listUnverified(options);
  const { metrics, policy } = template.spec;
  const activeDeadlineSeconds = step.activeDeadlineSeconds ?? template.spec.activeDeadlineSeconds;
  const ttlSecondsAfterFinished = step.ttlSecondsAfterFinished ?? template.spec.ttlSecondsAfterFinished;
  const annotations = {
    ...(cause !== undefined && { [CAUSE_ANNOTATION]: cause }),
    ...(dropped.length > 0 && { [DROPPED_ARGUMENTS_ANNOTATION]: dropped.join(',') }),
    ...(unverified.length > 0 && { [UNVERIFIED_ARGUMENTS_ANNOTATION]: unverified.join(',') }),
  };
  return {
    apiVersion: API_VERSION,
    kind: HOOK_RUN.kind,
    metadata: {
      name: hookRunName(purpose, template.metadata.name),
      namespace: owner.metadata.namespace,
      labels: buildLabels(purpose),
      ...(Object.keys(annotations).length > 0 && { annotations }),
      ownerReferences: [controllerReferenceTo(owner)],
    },
    spec: {
      metrics: purpose.type === 'background' ? metrics.map(withErrorLimit) : metrics,
      args,
      ...(policy !== undefined && { policy }),
      ...(activeDeadlineSeconds !== undefined && { activeDeadlineSeconds }),
      ...(ttlSecondsAfterFinished !== undefined && { ttlSecondsAfterFinished }),
    },
  };
}

function buildLabels(purpose: HookRunPurpose): Record<string, string> {
  if (purpose.type === 'release')
    return { [HOOK_RUN_TYPE_LABEL]: 'release-stage', [ATTEMPT_LABEL]: String(purpose.attempt) };
  if (purpose.type === 'countdown' || purpose.type === 'backup')
    return { [HOOK_RUN_TYPE_LABEL]: purpose.type, [POD_UID_LABEL]: purpose.podUid };
  if (purpose.type !== 'gate') {
    return {
      [HOOK_RUN_TYPE_LABEL]: 'canary-step',
      [WORKLOAD_REVISION_LABEL]: revisionLabelValue(purpose.revision),
      ...(purpose.type === 'canary'
        ? { [CANARY_STEP_LABEL]: String(purpose.stepIndex) }
        : { [BACKGROUND_HOOK_LABEL]: 'true' }),
      [ATTEMPT_LABEL]: String(purpose.attempt),
    };
  }
  return {
    [HOOK_RUN_TYPE_LABEL]: LIFECYCLE_RUN_TYPES[purpose.gate],
    [WORKLOAD_REVISION_LABEL]: purpose.podRevision,
    [INSTANCE_LABEL]: purpose.instanceId,
    [POD_UID_LABEL]: purpose.podUid,
    [ATTEMPT_LABEL]: String(purpose.attempt),
  };
}
