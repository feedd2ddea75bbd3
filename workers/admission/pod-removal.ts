/**
 * The plugin that makes evictions and deletions wait for the pod's pre-delete hook. Requests from Holdfast and from
 * Kubernetes components never arrive here: see the matchConditions in deploy/chart/templates/admission-webhooks.yaml.
 */
import { z } from 'zod';
import type { Ports } from '../../activities/ports.ts';
import { getCachedOwner } from '../../activities/workload/kinds.ts';
import { decideRemoval, describeRefusal, type RemovalInput } from '../../core/admission/pod-removal.ts';
import { getProtectingHook } from '../../core/admission/protection.ts';
import { removalRunName } from '../../core/admission/removal-run.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { getMoveMark } from '../../core/workload/plan/pod-view.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { hookRuns, namespaces, pods } from '../../kubernetes/resource-types.ts';
import { type AdmissionRequest, ALLOWED, isEviction, type Verdict } from './plugin.ts';

export interface PodRemovalPorts extends Pick<Ports, 'client' | 'stores' | 'log' | 'nowMs' | 'temporalNamespace'> {
  isTemporalDown(): boolean;
  resultValidMs: number;
}

/** An Eviction, or the pod of a deletion. The request itself has no name if it deletes a collection. */
const targetSchema = z.object({
  metadata: z.object({ name: z.string() }),
  deleteOptions: z
    .object({
      dryRun: z.array(z.string()).optional(),
      preconditions: z.object({ uid: z.string().optional() }).optional(),
    })
    .optional(),
});

export async function reviewPodRemoval(
  ports: PodRemovalPorts,
  request: AdmissionRequest,
  signal: AbortSignal,
): Promise<Verdict> {
  const { namespace = '' } = request;
  const { metadata, deleteOptions } = targetSchema.parse(isEviction(request) ? request.object : request.oldObject);
  const input = await observe(ports, { namespace, name: metadata.name }, signal);
  if (input === undefined) return ALLOWED;
  // An eviction that is meant for an earlier pod of this name will fail, and must not drain this one.
  const wantedUid = deleteOptions?.preconditions?.uid;
  if (wantedUid !== undefined && wantedUid !== input.pod.metadata.uid) return ALLOWED;

  const decision = decideRemoval(input);
  if (decision.action === 'allow' || (await isNamespaceTerminating(ports, namespace, signal))) return ALLOWED;
  // `kubectl drain --dry-run=server` sets only deleteOptions. It would retry a refusal forever.
  if (request.dryRun === true || (deleteOptions?.dryRun ?? []).length > 0)
    return { allowed: true, warning: `Pod ${metadata.name} would have to pass its pre-delete hook first.` };
  if (ports.isTemporalDown())
    throw new Error(`Temporal is unavailable, so the pre-delete hook of pod ${metadata.name} cannot run`);
  if (decision.action === 'start') await replaceRun(ports, input.removalRun, decision.hookRun, signal);
  return { allowed: false, message: describeRefusal(input.pod, decision.reason) };
}

/**
 * Returns undefined if the pod is not protected. The pod and its runs are read from the API server: an override or a
 * result must count at once, and hook arguments must not come from the request, whose sender is not authenticated.
 */
async function observe(
  { client, stores, nowMs, resultValidMs, temporalNamespace }: PodRemovalPorts,
  ref: { namespace: string; name: string },
  signal: AbortSignal,
): Promise<RemovalInput | undefined> {
  const cached = stores.pods.get(ref);
  const isUnrelated = stores.pods.isFresh() && (cached === undefined || getCachedOwner(stores, cached) === undefined);
  const pod = isUnrelated ? undefined : await findObject(client, pods, ref, { signal });
  const workload = pod && getCachedOwner(stores, pod);
  if (pod === undefined || workload === undefined) return undefined;
  const hook = getProtectingHook(pod, workload, stores.nodes.get({ name: pod.spec.nodeName ?? '' }));
  if (hook === undefined) return undefined;

  const { namespace } = ref;
  const findRun = (name?: string) => (name ? findObject(client, hookRuns, { namespace, name }, { signal }) : undefined);
  const [workloadRun, removalRun] = await Promise.all([
    findRun(getMoveMark(pod)?.hookRun),
    findRun(removalRunName(pod, hook)),
  ]);
  const template = stores.hookTemplates.get({ namespace, name: hook.templateName });
  return { pod, workload, hook, template, workloadRun, removalRun, resultValidMs, temporalNamespace, nowMs: nowMs() };
}

/** Covers a namespace controller with a nonstandard user name. That is rare, so a failed read must not fail open. */
async function isNamespaceTerminating(ports: PodRemovalPorts, name: string, signal: AbortSignal): Promise<boolean> {
  try {
    return isTerminating(await ports.client.get(namespaces, { name }, { signal }));
  } catch (error) {
    ports.log.warn({ namespace: name, problem: formatErrorLine(error) }, 'failed to read a namespace');
    return false;
  }
}

async function replaceRun(
  { client }: PodRemovalPorts,
  previous: HookRun | undefined,
  next: HookRun,
  signal: AbortSignal,
): Promise<void> {
  if (previous !== undefined) {
    const { metadata } = previous;
    await client.delete(hookRuns, metadata, { uid: metadata.uid, signal }).catch(ignoreLostRace);
  }
  await client.create(hookRuns, next, { signal }).catch(ignoreLostRace);
}

/** A concurrent request for the same pod makes the same writes. */
function ignoreLostRace(error: unknown): void {
  if (!isApiError(error, 'notFound', 'conflict', 'alreadyExists')) throw error;
}
