/** Claims and unclaims for a command that runs once. It lists the fleet once, and explains why a claim has failed. */

import { setTimeout as sleep } from 'node:timers/promises';
import { isClaimed } from '../../../core/claims/claim.ts';
import { isJoined, listHolderIds } from '../../../core/claims/joins.ts';
import { countRoom, findOpenClaim } from '../../../core/claims/matches.ts';
import type { Candidate } from '../../../core/claims/pick.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { isControlledBy } from '../../../core/util/ownership.ts';
import { STATE_LABEL } from '../../../crds/api.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { gameDeployments, type ObjectRef, pods as podType } from '../../../kubernetes/resource-types.ts';
import { canI } from '../../../kubernetes/self-review.ts';
import { describeCause } from '../compute-node/status-text.ts';
import { NoObjectError } from '../errors.ts';
import { formatWorkloadName } from '../workload/view.ts';
import { Claimant, ClaimError, type Grant } from './claimant.ts';
import { FREE_OR_CLAIMED, readHolders } from './holders.ts';
import { OutcomeUnknownError } from './send.ts';

/** Trying again later may succeed. */
export const NO_FREE_POD_EXIT_CODE = 3;

interface ClaimOptions {
  /** Text for the server, of at most `MAX_CLAIM_DATA_BYTES`. */
  data?: string;
  /** Label selectors in order of preference. If there are any, the pod must match one. */
  selectors?: readonly string[];
}

/** Returns the pod that has the claim `id`, and claims one if there is none. */
export async function claimPod(
  client: KubernetesClient,
  ref: ObjectRef,
  id: string,
  { data, selectors = [] }: ClaimOptions = {},
): Promise<Grant> {
  const workload = await readGameDeployment(client, ref);
  const pods = await listPods(client, workload, FREE_OR_CLAIMED);
  if (!pods.some((pod) => findOpenClaim(pod, id))) requireFleet(workload);
  const tests = await Promise.all(selectors.map((selector) => readSelector(client, workload, selector)));
  const claimant = createClaimant(client, workload, pods);
  try {
    return await claimant.claim({ id, data, selectors: tests.map((matches) => ({ matches })) });
  } catch (error) {
    if (!(error instanceof ClaimError) || error.reason === 'otherData') throw explain(error);
    if (error.reason === 'contended') throw noFreePod(workload, error.message);
    throw explainNoPod(workload, claimant.listPods(), selectors);
  }
}

interface Unclaimed {
  /** The pods that had the claim. Two commands that use one ID at the same time can each get a pod. */
  pods: string[];
  /** For those that were joined and stay claimed, the IDs that still hold them. */
  heldBy?: Record<string, string[]>;
}

export async function unclaimPods(client: KubernetesClient, ref: ObjectRef, id: string): Promise<Unclaimed> {
  const workload = await readGameDeployment(client, ref);
  // A join has no label to list by.
  const claimed = await listPods(client, workload, `${STATE_LABEL}=claimed`);
  const claimant = createClaimant(client, workload, claimed);
  const pods = await claimant.unclaim(id).catch(async (error: unknown) => {
    await requireRole(client, workload, error);
    throw explain(error);
  });
  if (pods.length === 0) requireFleet(workload);
  const held = claimant.listPods().filter((pod) => pods.includes(pod.metadata.name) && isJoined(pod));
  if (held.length === 0) return { pods };
  return { pods, heldBy: Object.fromEntries(held.map((pod) => [pod.metadata.name, listHolderIds(pod)])) };
}

function createClaimant(client: KubernetesClient, workload: GameDeployment, pods: readonly Pod[]): Claimant {
  const { namespace, uid } = workload.metadata;
  return new Claimant({
    ...{ client, sleep, nowMs: Date.now, random: Math.random },
    listPods: () => pods,
    readHolders: async (id) =>
      (await readHolders(client, namespace, id)).filter((pod) => isControlledBy(pod, { namespace, uid })),
    onRefusal: (error) => requireRole(client, workload, error),
  });
}

const explain = (error: unknown): unknown =>
  error instanceof OutcomeUnknownError
    ? new UserFacingError(`${error.message}. Repeat the command with the same ID`, { cause: error })
    : error;

async function requireRole(client: KubernetesClient, { metadata }: GameDeployment, error: unknown): Promise<void> {
  const { namespace } = metadata;
  if (isApiError(error, 'forbidden') && !(await canI(client, { ...PATCH_PODS, namespace }))) throw lacksRole(error);
}

function throwIfForbidden(cause: unknown): never {
  throw isApiError(cause, 'forbidden') ? lacksRole(cause) : cause;
}

const PATCH_PODS = { verb: 'patch', group: '', resource: 'pods' };

const lacksRole = (cause: unknown): Error =>
  new UserFacingError(`${formatErrorLine(cause)}. Ask for the ClusterRole holdfast-claimant in this namespace`, {
    cause,
  });

async function readGameDeployment(client: KubernetesClient, ref: ObjectRef): Promise<GameDeployment> {
  return await client.get(gameDeployments, ref).catch((cause: unknown) => {
    if (!isApiError(cause, 'notFound')) throwIfForbidden(cause);
    throw new NoObjectError({ ...ref, kind: gameDeployments.kind }, { cause });
  });
}

async function listPods(client: KubernetesClient, { metadata }: GameDeployment, labelSelector: string): Promise<Pod[]> {
  const { items } = await client
    .list(podType, { namespace: metadata.namespace, labelSelector })
    .catch(throwIfForbidden);
  return items.filter((pod) => isControlledBy(pod, metadata) && isActive(pod));
}

/** The API server evaluates the selector, so it has the syntax of `kubectl get -l`. An empty one matches every pod. */
async function readSelector(
  client: KubernetesClient,
  workload: GameDeployment,
  selector: string,
): Promise<(candidate: Candidate) => boolean> {
  if (selector.trim() === '') return () => true;
  const takingClaims = workload.spec.fleet?.claimsPerPod === undefined ? `${STATE_LABEL}=free` : FREE_OR_CLAIMED;
  const pods = await listPods(client, workload, `${takingClaims},${selector}`).catch((cause: unknown) => {
    if (!isApiError(cause, 'badRequest')) throw cause;
    throw new UserFacingError(`The selector "${selector}" is invalid: ${cause.message}`, { cause, exitCode: 2 });
  });
  const uids = new Set(pods.map(({ metadata }) => metadata.uid));
  return ({ pod }) => uids.has(pod.metadata.uid);
}

/** Checked only if the ID has no claim, because claims outlast the removal of `spec.fleet`. */
function requireFleet(workload: GameDeployment): void {
  if (workload.spec.fleet === undefined)
    throw new UserFacingError(`${formatWorkloadName(workload)} has no spec.fleet, so its pods cannot be claimed`);
}

const noFreePod = (workload: GameDeployment, why: string): Error =>
  new UserFacingError(`${formatWorkloadName(workload)} has no free pod: ${why}`, { exitCode: NO_FREE_POD_EXIT_CODE });

function explainNoPod(workload: GameDeployment, pods: readonly Pod[], selectors: readonly string[]): Error {
  const free = pods.filter((pod) => countRoom(pod) > 0).length;
  if (free === 0 || selectors.length === 0) return noFreePod(workload, findWhyNoPod(workload, pods));
  const wanted = selectors.map((selector) => `"${selector}"`).join(' or ');
  const others = `${free} with other labels ${free === 1 ? 'is' : 'are'} free`;
  return new UserFacingError(`${formatWorkloadName(workload)} has no free pod that matches ${wanted}: ${others}`, {
    exitCode: NO_FREE_POD_EXIT_CODE,
  });
}

/** The condition comes last, because it lags, and may be about a paused rollout. */
function findWhyNoPod({ spec, status }: GameDeployment, pods: readonly Pod[]): string {
  if (spec.replicas === 0) return 'spec.replicas is 0';
  const maxPods = spec.fleet?.maxPods ?? 0;
  if (pods.filter(isClaimed).length >= maxPods)
    return `its claims have reached spec.fleet.maxPods, ${maxPods} (FleetFull)`;
  const notReady = findCondition(status?.conditions, 'Ready', 'False');
  return `no new pod is offered yet${notReady ? `. It is not Ready: ${describeCause(notReady)}` : ''}`;
}
