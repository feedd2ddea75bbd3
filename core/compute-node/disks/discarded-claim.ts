/**
 * A discarded claim is a temporary one that may have a guest's data on a volume that outlives it. It has no owner and no
 * finalizer, so the deletion of a backup, a VM or a namespace never waits for its erasure.
 */

import type { PersistentVolume, PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { KEY_PREFIX } from '../names.ts';
import { ownTaskPod } from '../pod/own-pod.ts';

/** The claim's UID, on the claim and on the pod that erases it. A copy of the claim is therefore not discarded. */
export const DISCARDED_LABEL = `${KEY_PREFIX}discarded`;
/** `true` once the claim is erased, or `false` once a Warning has said that it is not. */
export const ERASED_LABEL = `${KEY_PREFIX}erased`;
/** The name of the VM whose data a discarded claim or the stage of a backup's pod has. */
export const DATA_OF_LABEL = `${KEY_PREFIX}data-of`;

const TIMEOUT_MINUTES = 5;

export const isDiscarded = ({ metadata: { uid = '', labels } }: PersistentVolumeClaim): boolean =>
  labels?.[DISCARDED_LABEL] === uid;

export const outlivesClaim = (volume: PersistentVolume | undefined): boolean =>
  volume?.spec?.persistentVolumeReclaimPolicy === 'Retain';

type DiscardStep = { verb: 'wait' | 'erase' | 'markErased' | 'delete' } | { verb: 'giveUp'; cause: string };

interface DiscardInput {
  claim: PersistentVolumeClaim;
  erasePod: Pod | undefined;
  /** True while a pod could still write to the claim. */
  isMounted: boolean;
  waitedMs: number;
  /** Why the API server refused the pod. */
  refusal?: string;
}

export function nextDiscardStep({ claim, erasePod, isMounted, waitedMs, refusal }: DiscardInput): DiscardStep {
  const phase = erasePod && ownTaskPod(erasePod).status?.phase;
  if (claim.metadata.labels?.[ERASED_LABEL] !== undefined) return { verb: 'delete' };
  if (phase === 'Succeeded') return { verb: 'markErased' };
  if (phase === 'Failed') return { verb: 'giveUp', cause: 'the pod that erases it failed' };
  if (isTerminating(claim)) return { verb: 'giveUp', cause: 'the claim was deleted before it was erased' };
  if (waitedMs > TIMEOUT_MINUTES * 60_000) {
    const detail = erasePod === undefined && refusal !== undefined ? ` (${refusal})` : '';
    return { verb: 'giveUp', cause: `no pod could erase it within ${TIMEOUT_MINUTES} minutes${detail}` };
  }
  return { verb: erasePod !== undefined || isMounted ? 'wait' : 'erase' };
}
