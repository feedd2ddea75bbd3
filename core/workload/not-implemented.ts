/**
 * Detects features that the CRDs accept but this release does not implement. They are reported in the Ready condition
 * rather than ignored, because users rely on the spec taking effect.
 */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';

const PREWARM_ANNOTATION = 'imageloader.webhook.bkbcs.tencent.com';

/** The path of an unimplemented field and the message to report. */
export interface NotImplemented {
  path: string;
  message: string;
}

/** Returns the first field or annotation that no planner implements. */
export function notImplementedField(workload: GameWorkload): NotImplemented | null {
  return checkAnnotations(workload);
}

/** Returns the first hook whose template uses an unimplemented provider. Such a hook is never run. */
export function notImplementedHook(
  { spec }: GameWorkload,
  templates: Record<string, HookTemplate>,
): NotImplemented | null {
  const steps = spec.updateStrategy?.canary?.steps ?? [];
  const uses: [string, HookStep | undefined][] = [
    ['spec.preDeleteUpdateStrategy.hook', spec.preDeleteUpdateStrategy?.hook],
    ['spec.preInplaceUpdateStrategy.hook', spec.preInplaceUpdateStrategy?.hook],
    ['spec.postInplaceUpdateStrategy.hook', spec.postInplaceUpdateStrategy?.hook],
    ...steps.map(({ hook }, index): [string, HookStep | undefined] => [
      `spec.updateStrategy.canary.steps[${index}].hook`,
      hook,
    ]),
  ];
  return uses.map(([path, hook]) => checkProviders(path, hook, templates)).find((found) => found !== null) ?? null;
}

function checkProviders(
  path: string,
  hook: HookStep | undefined,
  templates: Record<string, HookTemplate>,
): NotImplemented | null {
  const metrics = templates[hook?.templateName ?? '']?.spec.metrics ?? [];
  const index = metrics.findIndex(({ provider }) => provider.exec !== undefined);
  if (index < 0) return null;
  return buildNotImplemented(path, `HookTemplate ${hook?.templateName} has spec.metrics[${index}].provider.exec`);
}

/** Before rewording the message, see the note in core/workload/status/conditions.ts. */
const buildNotImplemented = (path: string, value?: unknown): NotImplemented => ({
  path,
  message: `This version of Holdfast does not implement ${path}${value === undefined ? '' : `: ${value}`}; nothing is updated until it is taken out.`,
});

const reportUnless = (isSupported: boolean, path: string, value?: unknown) =>
  isSupported ? null : buildNotImplemented(path, value);

function checkAnnotations({ metadata: { annotations = {} } }: KubernetesObject): NotImplemented | null {
  return reportUnless(annotations[PREWARM_ANNOTATION] === undefined, `metadata.annotations["${PREWARM_ANNOTATION}"]`);
}
