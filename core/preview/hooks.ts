/** Finds the hooks of a preview that could not start. */
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { describeUnresolved, isBuiltInArgument, resolveArguments } from '../hooks/arguments.ts';
import type { Finding, PreviewStep, RolloutPreview } from './types.ts';

export type HookTemplates = Readonly<Record<string, HookTemplate>>;

export function checkHooks(hooks: readonly (HookStep | undefined)[], templates: HookTemplates): Finding[] {
  const code = 'HookUnusable';
  const problems = hooks.flatMap((hook): Finding[] => {
    if (hook === undefined) return [];
    const { templateName: name, args = [] } = hook;
    if (!Object.hasOwn(templates, name))
      return [{ code, subject: name, message: `HookTemplate ${name} is neither in the namespace nor in the input.` }];
    const result = resolveArguments(templates[name]?.spec.args ?? [], args);
    const unresolved = result.resolved ? [] : result.unresolved.filter((each) => !isBuiltInArgument(each));
    if (unresolved.length === 0) return [];
    return [{ code, subject: [name, ...unresolved].join('/'), message: describeUnresolved(name, unresolved) }];
  });
  return [...new Map(problems.map((each) => [each.subject, each])).values()];
}

/** Leaves out the hooks that this apply does not run. */
export function filterUsedHooks(
  hooks: readonly (HookStep | undefined)[],
  steps: readonly PreviewStep[],
  rollout: RolloutPreview | undefined,
): HookStep[] {
  const perPod = steps.flatMap(({ pods }) => pods).flatMap(({ hookBefore, hookAfter }) => [hookBefore, hookAfter]);
  const used = new Set([rollout?.backgroundHook, ...steps.map(({ hook }) => hook), ...perPod]);
  return hooks.filter((hook): hook is HookStep => hook !== undefined && used.has(hook.templateName));
}
