/** Erases a discarded claim with a pod, and deletes both. */

import { quote } from '../../../core/audit/text.ts';
import type { Erasure, ErasureProgress } from '../../../core/compute-node/audit/erasure.ts';
import { ERASED_LABEL, isDiscarded, nextDiscardStep } from '../../../core/compute-node/disks/discarded-claim.ts';
import { claimErasePodRef, renderClaimErasePod } from '../../../core/compute-node/pod/claim-erase-pod.ts';
import { isTerminal, isTerminating } from '../../../core/pods/predicates.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { STAGE_VOLUME, stageOf } from '../../../core/restic/stage.ts';
import type { PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, remove } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { persistentVolumeClaims, pods } from '../../../kubernetes/resource-types.ts';
import { currentAttempt } from '../../attempt.ts';
import { ensureBoundAccount } from '../../bound-account.ts';
import { withLimitRanges } from '../../limit-ranges.ts';
import { StepError } from '../../step-runner.ts';
import type { ClusterCache } from '../clusters/cache.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import type { VmPorts } from '../ports.ts';
import { ignoreDeletedNamespace } from './deleted-namespace.ts';
import { warnOfVolume } from './retained-volumes.ts';

/** The result is returned before the claim goes, so that a retry of the activity finds it again. */
export async function eraseDiscardedClaim(
  ports: Pick<VmPorts, 'log' | 'recorder'>,
  { client, cache }: ClusterConnection,
  { uid, namespace, name, cluster }: Erasure,
  { result, refusal, waitedMs }: ErasureProgress & { waitedMs: number },
): Promise<ErasureProgress> {
  // A pod mounts a claim by name, and the stage of the next attempt has the same one.
  const claim = await findObject(client, persistentVolumeClaims, { namespace, name }).catch(
    ignoreDeletedNamespace(client, namespace),
  );
  if (claim?.metadata.uid !== uid || !isDiscarded(claim))
    return { result: result ?? { outcome: 'Unknown', message: 'the claim is gone, or is not discarded' } };
  const { metadata } = claim;
  const erasePod = await findObject(client, pods, claimErasePodRef(claim));
  const step = nextDiscardStep({ claim, erasePod, isMounted: isMounted(cache, claim), waitedMs, refusal });
  currentAttempt().signal.throwIfAborted();
  if (step.verb === 'wait') return { next: 'wait' };
  if (step.verb === 'erase')
    return { next: 'erase', refusal: await createErasePod(client, cache, claim).catch(toRefusal) };
  if (step.verb !== 'delete') {
    if (step.verb === 'giveUp') warnOfVolume(ports, { name: cluster, cache }, claim, step.cause);
    const labels = { [ERASED_LABEL]: String(step.verb === 'markErased') };
    await client.patch(persistentVolumeClaims, metadata, mergePatch(metadata, { metadata: { labels } }));
  }
  if (result === undefined) {
    const isErased = step.verb === 'markErased' || metadata.labels?.[ERASED_LABEL] === 'true';
    const cause = step.verb === 'giveUp' ? quote(step.cause) : 'see the event VolumeNotErased';
    return {
      next: 'release',
      result: isErased
        ? { outcome: 'Erased', message: 'a pod has removed the files' }
        : { outcome: 'NotErased', message: cause },
    };
  }
  if (erasePod !== undefined && !isTerminating(erasePod)) await remove(client, pods, erasePod.metadata);
  if (!isTerminating(claim)) await remove(client, persistentVolumeClaims, metadata, { uid });
  // The leader would start another run for a claim that is still there.
  return { next: 'release' };
}

function toRefusal(error: unknown): string {
  if (error instanceof StepError || isApiError(error, 'forbidden', 'invalid', 'badRequest')) return error.message;
  throw error;
}

function isMounted(cache: ClusterCache, { metadata: { namespace = '', name } }: PersistentVolumeClaim): boolean {
  const resticPod = cache.pods.get({ namespace, name: name.slice(0, -`-${STAGE_VOLUME}`.length) });
  if (resticPod !== undefined && stageOf(resticPod)?.name === name && !isTerminal(resticPod)) return true;
  return cache.storage.podsUsing(namespace, { namespace, claimName: name }).length > 0;
}

async function createErasePod(
  client: KubernetesClient,
  cache: ClusterCache,
  claim: PersistentVolumeClaim,
): Promise<undefined> {
  const vmNodes = cache.listVmNodes();
  const image = cache.runtimeOf(vmNodes[0] ?? '');
  if (image === undefined) return;
  const healthyNodes = vmNodes.filter((name) => {
    const { node, isCordoned, isBeingRemoved } = cache.describeNode(name);
    return node === 'Ready' && !isCordoned && !isBeingRemoved;
  });
  const { namespace = '' } = claim.metadata;
  await ensureBoundAccount(client, namespace, AGENT_ACCOUNT);
  await withLimitRanges(
    client,
    namespace,
    (limitRanges) => ensure(client, pods, renderClaimErasePod(claim, image, limitRanges, healthyNodes)),
    'The pod that erases the claim',
  );
}
