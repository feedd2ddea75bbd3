/** Decides what the deletion of a ComputeDisk does, and when the pod that erases a directory goes. */
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isTerminal, isTerminating } from '../../pods/predicates.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { DISK_FINALIZER, ERASURE_LABEL } from '../names.ts';
import { isGated } from '../pod/cleanup-pod.ts';
import { targetNodeOf } from '../pod/node-affinity.ts';
import { ownTaskPod } from '../pod/own-pod.ts';
import type { KeptDisk } from './kept-disk.ts';

/** How long a pod that had no visible effect stays before the next attempt. */
const RETRY_AFTER_MS = 60_000;

export const hasDiskFinalizer = ({ metadata }: Pick<ComputeDisk, 'metadata'>): boolean =>
  metadata.finalizers?.includes(DISK_FINALIZER) === true;

/** Holdfast removes the finalizer before it deletes a ComputeDisk itself. */
export const isErasureRequested = ({ listed, nodeState }: KeptDisk): boolean =>
  listed !== undefined && isTerminating(listed) && hasDiskFinalizer(listed) && nodeState !== 'Deleted';

/** The erasure waits for whatever has the disk open. */
export const canErase = (kept: KeptDisk): boolean =>
  isErasureRequested(kept) && kept.mover === undefined && kept.problem?.reason !== 'UsedByPod' && !kept.disk.isOffline;

/** True if the pod is erasing its disk, is about to, or has done so. */
export const isErasing = (pod: Pod | undefined): boolean =>
  pod !== undefined && !isGated(pod) && ownTaskPod(pod).status?.phase !== 'Failed';

/** `disks` are the kept ones of the pod's cluster. */
export function isErasePodSpent(
  pod: Pod,
  disks: readonly KeptDisk[],
  isNodeGone: (node: string) => boolean,
  nowMs: number,
): boolean {
  const node = pod.spec.nodeName ?? targetNodeOf(pod) ?? '';
  const kept = disks.find((each) => each.disk.diskId === pod.metadata.labels?.[ERASURE_LABEL] && each.node === node);
  if (isTerminating(pod)) return false;
  if (isNodeGone(node)) return true;
  if (isGated(pod)) return kept === undefined || !canErase(kept);
  const ageMs = nowMs - parseTimestampMs(pod.metadata.creationTimestamp);
  return isTerminal(ownTaskPod(pod)) && (kept === undefined || ageMs >= RETRY_AFTER_MS);
}
