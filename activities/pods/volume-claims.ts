/** Creates a pod's PersistentVolumeClaims before the pod. Never changes or deletes an existing claim. */

import { isGameStatefulSet } from '../../core/kinds.ts';
import { newVolumeClaim } from '../../core/pods/volume-claims.ts';
import { describeWrongClaimTypes } from '../../core/revisions/template-mistakes.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { persistentVolumeClaims } from '../../kubernetes/resource-types.ts';
import type { MoveResultCollector } from './move-results.ts';
import { classifyWriteError, type WriteOutcome } from './write-outcome.ts';
import type { WriteTools } from './writes.ts';

interface VolumeClaimContext {
  tools: WriteTools;
  workload: GameWorkload;
  results: MoveResultCollector;
}

/**
 * Creates the named claims. Returns undefined if all of them now exist, and otherwise the outcome of the pod's create.
 */
export async function createVolumeClaims(
  names: string[],
  pod: string,
  context: VolumeClaimContext,
): Promise<WriteOutcome | undefined> {
  const { workload } = context;
  for (const name of names) {
    const claim = isGameStatefulSet(workload) ? newVolumeClaim(workload, pod, name) : undefined;
    // The claim template may have been removed since planning. The next plan then uses the new spec.
    const failure: WriteOutcome | undefined =
      claim === undefined ? { result: 'moved' } : await createVolumeClaim(claim, context);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

async function createVolumeClaim(
  claim: KubernetesObject,
  { tools, results, workload }: VolumeClaimContext,
): Promise<WriteOutcome | undefined> {
  // Claims are never deleted, so creating one requires state as fresh as creating its pod does.
  if (!tools.fence.isOpen(true)) return { result: 'moved' };
  const notAfter = tools.fence.notAfter?.(true);
  try {
    results.recordVersion(
      persistentVolumeClaims.plural,
      await tools.client.create(persistentVolumeClaims, claim, { notAfter }),
    );
    return undefined;
  } catch (error) {
    if (isApiError(error, 'alreadyExists')) return undefined;
    const failure = classifyWriteError(error);
    const isRejected = failure.kind === 'refused' || failure.kind === 'invalid';
    const wrongType = isApiError(error, 'badRequest') ? describeWrongClaimTypes(workload) : undefined;
    if (isRejected)
      return { result: 'refused', message: `claim ${claim.metadata.name}: ${wrongType ?? failure.message}` };
    return failure.kind === 'indeterminate' ? await verifyVolumeClaimExists(claim, tools) : { result: 'moved' };
  }
}

/** Reads the claim after a create without a response. A late commit is harmless: the pod waits for the next plan. */
async function verifyVolumeClaimExists(
  { metadata }: KubernetesObject,
  { client }: WriteTools,
): Promise<WriteOutcome | undefined> {
  try {
    await client.get(persistentVolumeClaims, metadata);
    return undefined;
  } catch {
    return { result: 'moved' };
  }
}
