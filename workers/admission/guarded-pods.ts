/** The part of a removal's review that concerns PlayerGuards. See docs/adr/0067-player-guards.md. */
import { readGuard, readNativeOwner } from '../../activities/guards/read.ts';
import type { Ports } from '../../activities/ports.ts';
import { HASH_LABEL } from '../../core/deployment/replica-sets.ts';
import type { Stop } from '../../core/game-stop/types.ts';
import { findOwnerWish, type NativeOwner } from '../../core/guards/owner.ts';
import { hasOwnWorld, runsBesideReplacement } from '../../core/guards/shared-volume.ts';
import { toGuardedStop } from '../../core/guards/stop.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { HELD_LABEL } from '../../crds/api.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { type AdmissionRequest, type AdmissionResponse, ALLOWED } from './plugin.ts';

type GuardPorts = Pick<Ports, 'client'>;

/** The last one is the name of all controllers if they do not use their own accounts. admission-webhooks.yaml has the same list. */
const OWNER_USERS: readonly string[] = [
  'system:serviceaccount:kube-system:replicaset-controller',
  'system:serviceaccount:kube-system:statefulset-controller',
  'system:kube-controller-manager',
];

export const isOwnerDeletion = ({ operation, userInfo }: AdmissionRequest): boolean =>
  operation === 'DELETE' && OWNER_USERS.includes(userInfo?.username ?? '');

/** Returns a response if there is nothing for `decideStop` to judge. */
export async function findGuardedStop(
  { client }: GuardPorts,
  pod: Pod,
  context: { node: Node | undefined; nowMs: number; isByOwner?: boolean },
  signal: AbortSignal,
): Promise<Stop | AdmissionResponse> {
  const guard = await readGuard(client, pod, signal);
  const stop = guard && toGuardedStop(pod, guard, context);
  if (stop === undefined || !context.isByOwner) return stop ?? ALLOWED;
  // The API server sends no such review, and a forged one must not wake the game.
  if (stop.isOverridden) return ALLOWED;
  const owner = await readNativeOwner(client, pod, signal);
  // The garbage collector.
  if (owner === undefined || isTerminating(owner)) return ALLOWED;
  if (hasOwnWorld(pod, owner) && runsBesideReplacement(pod, await listSiblings({ client }, owner, signal)))
    return {
      allowed: true,
      warning: `Nothing waits for pod ${pod.metadata.name}: its replacement runs on its volume.`,
    };
  // The review is forged, or the controller has yet to see a rollback. It must neither start a hook nor remove the pod.
  if (findOwnerWish(pod, owner) === undefined)
    return { allowed: false, message: `${owner.kind} ${owner.metadata.name} does not show that this pod must go.` };
  return stop;
}

/** The pods of all revisions of the owner's Deployment. The leader may not have labeled the newest. */
async function listSiblings(
  { client }: GuardPorts,
  { metadata, spec }: NativeOwner,
  signal: AbortSignal,
): Promise<Pod[]> {
  const { [HASH_LABEL]: _, ...matchLabels } = spec.selector.matchLabels ?? {};
  const labelSelector = formatLabelSelector({ ...spec.selector, matchLabels });
  return (await client.list(pods, { namespace: metadata.namespace, labelSelector, signal })).items;
}

/** The API server checks PodDisruptionBudgets after this webhook, and the guards' own must not overrule it. */
export async function leaveBudget({ client }: GuardPorts, { metadata }: Pod, signal: AbortSignal): Promise<void> {
  if (metadata.labels?.[HELD_LABEL] === undefined) return;
  const patch = mergePatch({ uid: metadata.uid }, { metadata: { labels: { [HELD_LABEL]: null } } });
  await client.patch(pods, metadata, patch, { signal }).catch((error: unknown) => {
    if (!isApiError(error, 'notFound')) throw error;
  });
}
