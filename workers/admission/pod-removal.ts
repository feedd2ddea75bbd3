/**
 * The plugin that makes evictions and deletions wait for the pod's claim, hook and players. Requests from Holdfast never
 * arrive here, and those from Kubernetes components only for guarded pods: see the matchConditions in deploy/chart/templates/admission-webhooks.yaml.
 */
import { ownerKeyOf, workloadTypeOf } from '../../activities/workload/kinds.ts';
import { isDraining } from '../../core/admission/drains.ts';
import { toEviction } from '../../core/admission/protection.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { Stop } from '../../core/game-stop/types.ts';
import { isGuarded } from '../../core/guards/select.ts';
import { describeDrainDeadline } from '../../core/pods/drain-cap.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { isApiServerOutage } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { nodes } from '../../kubernetes/resource-types.ts';
import { readDrainDeadline } from './drain-clock.ts';
import { findPodOnDrainingNode, findTargetPod, NodeUnknownError } from './draining-node.ts';
import { findGuardedStop, isOwnerDeletion, leaveBudget } from './guarded-pods.ts';
import { judgeStop, type PodRemovalPorts, type Review } from './judge-stop.ts';
import {
  type AdmissionPlugin,
  type AdmissionResponse,
  ALLOWED,
  describeRemoval,
  isEviction,
  readTarget,
  type Target,
} from './plugin.ts';
import { ReviewTimeoutError, runWithTimeout } from './timeout.ts';

/** Below the time limit of a review, after which the failure policy would decide. */
const DECISION_MS = 6_000;
/** If no check succeeds for this long, the failure policy decides, so that the pods of other owners can be evicted. */
const PATIENCE_MS = 120_000;
const RETIRE_ATTEMPTS = 5;

/** A drain loads the cluster, and repeats a refused request. So a slow API server must not let a game server go. */
export function createPodRemovalPlugin(ports: PodRemovalPorts): AdmissionPlugin {
  let failing: { sinceMs: number; lastMs: number } | undefined;
  const isPassingFailure = (error: unknown): boolean => {
    const isTransient = isApiServerOutage(error instanceof NodeUnknownError ? error.cause : error);
    const nowMs = ports.clocks.monotonicMs();
    failing = { sinceMs: failing && nowMs - failing.lastMs < PATIENCE_MS ? failing.sinceMs : nowMs, lastMs: nowMs };
    return (isTransient || error instanceof ReviewTimeoutError) && nowMs - failing.sinceMs < PATIENCE_MS;
  };
  return async (request) => {
    const isByOwner = isOwnerDeletion(request);
    if (ports.removalScope === 'drains' && !isEviction(request) && !isByOwner) return ALLOWED;
    const target = { ...readTarget(request), cause: describeRemoval(request), isByOwner };
    try {
      const response = await runWithTimeout((signal) => decide(ports, target, signal), DECISION_MS);
      if (!isByOwner) failing = undefined;
      return response;
    } catch (error) {
      // Only guarded pods get an owner's deletion here, so refusing it blocks nobody else.
      if (!isByOwner && !isPassingFailure(error)) throw error;
      const problem = formatErrorLine(error);
      ports.log.warn({ namespace: request.namespace, problem }, 'failed to check a removal in time');
      const message = `Holdfast could not check whether the pod may be removed (${problem}). Repeat the request.`;
      return { allowed: false, message, isError: true };
    }
  };
}

type Request = Target & Pick<Review, 'cause'> & { isByOwner: boolean };

/** Starts over if the pod changes before it is retired, because that change may be a claim or a join. */
async function decide(
  ports: PodRemovalPorts,
  target: Request,
  signal: AbortSignal,
  attempt = 1,
): Promise<AdmissionResponse> {
  const { isDryRun, cause, isByOwner } = target;
  const { pod, node } = (await findPodInScope(ports, target, signal)) ?? {};
  if (pod === undefined || !isInCharge(pod, target)) return ALLOWED;
  const requester = isByOwner ? 'Owner' : isDraining(node) ? 'Drain' : 'User';
  const review = { isDryRun, cause, requester, signal } as const;
  // Before anything that a team can make slow or fail. An update on a cordoned node is no part of its drain.
  const deadline = isByOwner ? undefined : await readDrainDeadline(ports, node, review);
  const found = deadline?.hasPassed
    ? ({
        allowed: true,
        warning: `The cap on drains has passed, so nothing waits for pod ${pod.metadata.name}.`,
      } as const)
    : await findStop(ports, pod, node, review);
  const response = 'allowed' in found ? found : await judgeStop(ports, found, review, attempt < RETIRE_ATTEMPTS);
  if (response === 'changed') return await decide(ports, target, signal, attempt + 1);
  if (response.allowed && !isByOwner && !isDryRun) await leaveBudget(ports, pod, signal);
  if (response.allowed || deadline === undefined) return response;
  return { ...response, message: `${describeDrainDeadline(deadline)} ${response.message}` };
}

const isInCharge = (pod: Pod, { isByOwner }: Request): boolean =>
  isGuarded(pod) || (!isByOwner && ownerKeyOf(pod) !== undefined);

async function findPodInScope(
  ports: PodRemovalPorts,
  target: Request,
  signal: AbortSignal,
): Promise<{ pod?: Pod; node?: Node } | undefined> {
  if (ports.removalScope === 'drains' && !target.isByOwner) return await findPodOnDrainingNode(ports, target, signal);
  const pod = await findTargetPod(ports, target, signal);
  const name = pod && isInCharge(pod, target) && pod.spec.nodeName;
  return { pod, node: name ? await findObject(ports.client, nodes, { name }, { signal }) : undefined };
}

/**
 * Returns a response if there is no stop to judge. Everything is read from the API server: an override or a result must
 * count at once, and hook arguments must not come from the request, whose sender is not authenticated.
 */
async function findStop(
  ports: PodRemovalPorts,
  pod: Pod,
  node: Node | undefined,
  { requester, signal }: Review,
): Promise<Stop | AdmissionResponse> {
  if (!pod.spec.nodeName) return ALLOWED;
  const owner = ownerKeyOf(pod);
  const nowMs = ports.clocks.earliestMs();
  if (owner === undefined)
    return await findGuardedStop(ports, pod, { node, nowMs, isByOwner: requester === 'Owner' }, signal);
  const workload = await findObject(ports.client, workloadTypeOf(owner.kind), owner, { signal });
  return (workload && toEviction(pod, workload, node, nowMs)) ?? ALLOWED;
}
