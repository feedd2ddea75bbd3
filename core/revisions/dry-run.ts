/** The pod with which a template is validated, and the meaning of its rejection. The controller and the plan share both. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import { isGameStatefulSet, resolveReplicas } from '../kinds.ts';
import { hasAgonesSdk } from '../pods/agones-sdk.ts';
import { hotPatchConfigOf } from '../pods/hot-patch/config.ts';
import type { Revision } from '../pods/new-pod.ts';
import { lastOrdinal, ordinalPodName } from '../pods/ordinals.ts';
import { toWorkloadFieldPath } from './dry-run-field.ts';

/** Has the length of a real instance ID, so that the dry run also catches names that are too long. */
export const DRY_RUN_ID = 'proof';

export const REJECTION_REASONS = ['invalid', 'badRequest', 'forbidden', 'alreadyExists', 'notFound'] as const;

/** The parts of an `ApiError` that matter here. */
interface Rejection {
  reason: string;
  message: string;
  details?: { causes?: readonly { field?: string; message: string }[] };
}

/** A representative pod name. For a GameStatefulSet it is the longest one. */
export function dryRunPodName(workload: GameWorkload): string {
  const { name } = workload.metadata;
  if (!isGameStatefulSet(workload)) return `${name}-${DRY_RUN_ID}`;
  const { spec } = workload;
  return ordinalPodName(name, lastOrdinal(Math.max(1, resolveReplicas(spec)), new Set(spec.reserveOrders)));
}

/** Undefined for a quota or policy rejection, because it may be over by the time a pod is created. */
export function findTemplateProblem(
  workload: GameWorkload,
  { template }: Revision,
  error: Rejection,
): string | undefined {
  const { reason, message } = error;
  if (reason === 'invalid' || reason === 'badRequest') return describeInvalid(workload, error);
  // Holdfast's sidecars need some memory, so a LimitRange that leaves them less would reject every replacement.
  if (reason !== 'forbidden' || !/per Container/.test(message)) return undefined;
  if (hasAgonesSdk(template)) return `A LimitRange rejects the pod with its sidecar for the Agones SDK: ${message}`;
  return hotPatchConfigOf(template) && `A LimitRange rejects the pod with its hot patch loader: ${message}`;
}

function describeInvalid(workload: GameWorkload, { message, details }: Rejection): string {
  const [first, ...others] = details?.causes ?? [];
  if (first === undefined) return `The API server rejected spec.template: ${message}`;
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  const detail = first.message.replace(/[.\s]+$/, '');
  return `The API server rejected ${toWorkloadFieldPath(workload, first.field ?? '')}: ${detail}${more}`;
}
