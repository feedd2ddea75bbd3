/** Invalid canary steps and lifecycle hooks. */
import type { InvalidCase } from './invalid.ts';
import { makeGameDeployment, makeGameStatefulSet } from './objects.ts';

const STEPS = 'spec.updateStrategy.canary.steps';

/** A GameDeployment with one invalid step. `path` is relative to the step. */
function invalidStep(name: string, step: unknown, path: string, wantMessage?: string): InvalidCase {
  return { name, object: makeGameDeployment, set: { [STEPS]: [step] }, wantPath: `${STEPS}[0]${path}`, wantMessage };
}

export const INVALID_STEPS: readonly InvalidCase[] = [
  {
    name: 'a background hook from a step that does not exist',
    object: makeGameDeployment,
    set: { 'spec.updateStrategy.canary': { backgroundHook: { templateName: 'errors', fromStep: 1 } } },
    wantPath: 'spec.updateStrategy.canary.backgroundHook.fromStep',
  },
  {
    name: 'an invalid duration in the second step',
    object: makeGameStatefulSet,
    set: { [STEPS]: [{ pause: {} }, { pause: { duration: '5 minutes' } }] },
    wantPath: `${STEPS}[1].pause.duration`,
    wantMessage: 'such as 300, 5m or 1h30m',
  },
  invalidStep('a step whose partition is not a percentage', { partition: 'half' }, '.partition', '100)%'),
  invalidStep('a step whose partition is above 100%', { partition: '101%' }, '.partition', '100)%'),
  invalidStep('a step whose partition is negative', { partition: -1 }, '.partition'),
  invalidStep('a step with 0 canaryReplicas', { canaryReplicas: 0 }, '.canaryReplicas'),
  invalidStep('a step with 0% canaryReplicas', { canaryReplicas: '0%' }, '.canaryReplicas', '100)%'),
  invalidStep(
    'a step with canaryReplicas and partition',
    { canaryReplicas: 1, partition: 4 },
    '.partition',
    'cannot have both',
  ),
  invalidStep('a negative pause duration', { pause: { duration: -1 } }, '.pause.duration'),
  ...['1d', '-5m', '-5', '1.5', ''].map((duration) =>
    invalidStep(`the pause duration "${duration}"`, { pause: { duration } }, '.pause.duration', 'such as 300, 5m'),
  ),
  invalidStep('onFailure without a hook', { pause: {}, onFailure: 'abort' }, '.onFailure', 'needs a hook'),
  invalidStep('an unknown onFailure', { hook: { templateName: 'drained' }, onFailure: 'ignore' }, '.onFailure'),
  invalidStep('a hook without a template', { hook: {} }, '.hook.templateName'),
  invalidStep('a hook with an empty template', { hook: { templateName: '' } }, '.hook.templateName'),
  invalidStep(
    'a hook whose argument has no value',
    { hook: { templateName: 'drained', args: [{ name: 'map' }] } },
    '.hook.args[0].value',
  ),
  {
    name: 'a lifecycle hook without a template',
    object: makeGameStatefulSet,
    set: { 'spec.preDeleteUpdateStrategy.hook': {} },
    wantPath: 'spec.preDeleteUpdateStrategy.hook.templateName',
  },
  {
    name: 'a lifecycle hook with a deadline of 0',
    object: makeGameDeployment,
    set: { 'spec.preInplaceUpdateStrategy.hook': { templateName: 'drained', activeDeadlineSeconds: 0 } },
    wantPath: 'spec.preInplaceUpdateStrategy.hook.activeDeadlineSeconds',
  },
  {
    name: 'a lifecycle hook with retry given as a string',
    object: makeGameDeployment,
    set: { 'spec.postInplaceUpdateStrategy.retry': 'true' },
    wantPath: 'spec.postInplaceUpdateStrategy.retry',
  },
];
