/** The plugin that refuses a HookTemplate whose runs could only end with an error. */
import { isDeepStrictEqual } from 'node:util';
import { describeProblems, validateHookTemplate } from '../../core/hooks/validation.ts';
import type { HookTemplateSpec } from '../../crds/hook-template.ts';
import { type AdmissionRequest, ALLOWED, type Verdict } from './plugin.ts';

export function reviewHookTemplate({ object, oldObject }: AdmissionRequest): Verdict {
  // A template that is already stored must still accept labels and the removal of finalizers.
  if (object?.spec === undefined || isDeepStrictEqual(object.spec, oldObject?.spec)) return ALLOWED;
  // The API server checks the schema before it calls validating webhooks.
  const problems = validateHookTemplate(object.spec as HookTemplateSpec);
  return problems.length === 0 ? ALLOWED : { allowed: false, message: describeProblems(problems) };
}
