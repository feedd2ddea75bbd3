/** Checks a new pod template as the controller does before it updates any pod. The CRDs accept most mistakes in one. */
import { UserFacingError } from '../../core/errors.ts';
import { validateHotPatch } from '../../core/hot-patch/config.ts';
import { newPod } from '../../core/pods/new-pod.ts';
import { toWorkloadFieldPath } from '../../core/revisions/dry-run-field.ts';
import { validateSelector } from '../../core/workload/selector-validation.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { type ApiError, isApiError } from '../../kubernetes/errors.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { unknownFieldOf } from '../../kubernetes/warnings.ts';

/** Any ordinal will do. The API server validates a pod before it looks for one with the same name. */
const POD_SUFFIX = '-0';

/** @throws UserFacingError if the controller would reject the template. */
export function checkTemplate(workload: GameWorkload): void {
  const problem = validateSelector(workload) ?? validateHotPatch(workload.spec.template);
  if (problem !== undefined) throw new UserFacingError(problem);
}

/** Returns warnings. @throws UserFacingError if the API server finds the pod invalid. */
export async function dryRunPod(client: KubernetesClient, workload: GameWorkload): Promise<string[]> {
  const revision = { name: 'plan', number: 0, template: workload.spec.template };
  // A policy may refuse a pod without an owner, and a new workload may have no UID yet.
  const owner = { ...workload, metadata: { uid: 'new', ...workload.metadata } };
  const pod = newPod(owner, revision, `${workload.metadata.name}${POD_SUFFIX}`);
  const warnings = new Set<string>();
  const onWarning = (text: string): void => {
    const field = unknownFieldOf(text);
    if (field !== undefined) warnings.add(`The unknown field ${toWorkloadFieldPath(workload, field)} has no effect.`);
  };
  try {
    await client.create(pods, pod, { dryRun: true, onWarning });
  } catch (cause) {
    if (isApiError(cause, 'invalid', 'badRequest')) throw new UserFacingError(describe(workload, cause), { cause });
    // The user may not create pods, or the pod needs a ServiceAccount or a quota that the same apply brings.
    if (!isApiError(cause, 'forbidden', 'alreadyExists', 'notFound')) throw cause;
  }
  return [...warnings];
}

function describe(workload: GameWorkload, { message, details }: ApiError): string {
  const causes = details?.causes?.map(
    (cause) => `${toWorkloadFieldPath(workload, cause.field ?? '')}: ${cause.message}`,
  );
  return `no pod can be created from the template: ${causes?.join('; ') ?? message}`;
}
