/** Protects existing claims from Argo CD's pruning. One that Holdfast has not created, such as the BCS operator's, lacks that protection. */
import { pruneProtectionFor } from '../../core/argocd/prune-protection.ts';
import { isVolumeClaimOf } from '../../core/pods/volume-claims.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { persistentVolumeClaims } from '../../kubernetes/resource-types.ts';
import type { FeaturePorts } from '../feature.ts';
import { forObjects, startLoop } from '../reconcile-loop.ts';

const INTERVAL_MS = 60_000;

/** Returns the function that stops it. */
export function protectVolumeClaims({ client, stores, log }: FeaturePorts): () => void {
  const isUnprotected = ({ metadata: { namespace = '', name, annotations } }: KubernetesObject): boolean =>
    Object.keys(pruneProtectionFor(annotations)).length > 0 &&
    stores.gameStatefulSets
      .in(namespace)
      .list()
      .some((set) => isVolumeClaimOf(set, name));
  const protect = async ({ metadata }: KubernetesObject, signal: AbortSignal): Promise<void> => {
    const patch = mergePatch(metadata, { metadata: { annotations: pruneProtectionFor(metadata.annotations) } });
    await client.patch(persistentVolumeClaims, metadata, patch, { signal });
  };
  return startLoop({
    log,
    failureMessage: "cannot protect a claim from Argo CD's pruning; retrying",
    concurrency: 1,
    resyncMs: INTERVAL_MS,
    ...forObjects(stores.persistentVolumeClaims, protect, isUnprotected),
  });
}
