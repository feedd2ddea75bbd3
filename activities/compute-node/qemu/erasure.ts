/**
 * Keeps the erasure of a kept disk and a VM that takes it apart, without trusting a cache. The erasure creates a gated
 * pod, then lists the VMs, and only then removes the gate. A VM exists before it looks for that pod. So at least one of
 * them sees the other.
 */

import { erasePodRef, isGated } from '../../../core/compute-node/pod/cleanup-pod.ts';
import { ownTaskPod } from '../../../core/compute-node/pod/own-pod.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { remove } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { StepError } from '../../step-runner.ts';
import { ensureCleanupPod } from './limit-ranges.ts';

interface Erasure {
  diskId: string;
  /** From `renderErasePod`. */
  pod: Pod;
  /** Must ask the API server. */
  mayErase(): Promise<boolean>;
  /** Called before the pod can start, so that no crash leaves an erasure unreported. */
  report(): void;
}

/** Returns whether the pod may start. */
export async function startErasure(client: KubernetesClient, erasure: Erasure, signal: AbortSignal): Promise<boolean> {
  const { diskId } = erasure;
  const pod = (await ensureCleanupPod(client, erasure.pod)) ?? (await client.get(pods, erasePodRef(diskId)));
  if (!isGated(pod)) return true;
  const mayErase = await erasure.mayErase();
  signal.throwIfAborted();
  if (!mayErase) return await removeUnchanged(client, pod).then(() => false);
  erasure.report();
  const patch = mergePatch({ uid: pod.metadata.uid }, { spec: { schedulingGates: null } });
  await client.patch(pods, pod.metadata, patch, { signal });
  return true;
}

/** For a VM that is about to take the disk. @throws StepError if it is too late. */
export async function stopErasure(client: KubernetesClient, diskId: string): Promise<void> {
  const pod = await findObject(client, pods, erasePodRef(diskId));
  if (pod === undefined || ownTaskPod(pod).status?.phase === 'Failed') return;
  if (isGated(pod)) return await removeUnchanged(client, pod);
  throw new StepError({
    reason: 'DiskNotFound',
    message: `spec.root: disk ${diskId} is being erased, because its ComputeDisk was deleted`,
  });
}

/** @throws a conflict if the pod has changed, as it does when its gate is removed. */
export const removeUnchanged = (client: KubernetesClient, { metadata }: Pod): Promise<void> =>
  remove(client, pods, metadata, { uid: metadata.uid, resourceVersion: metadata.resourceVersion });
