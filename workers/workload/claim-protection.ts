/** Protects existing claims from Argo CD's pruning. Those of releases before 0.4.0 and of the BCS operator need it. */
import { NAMESPACE_INDEX } from '../../activities/ports.ts';
import { pruneProtectionFor } from '../../core/argocd/prune-protection.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { isClaimOf } from '../../core/pods/volume-claims.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { persistentVolumeClaims } from '../../kubernetes/resource-types.ts';
import type { FeaturePorts } from '../feature.ts';
import type { LeaderTask } from '../leader/election.ts';

const INTERVAL_MS = 60_000;

export const protectClaims =
  (ports: FeaturePorts): LeaderTask =>
  () => {
    const stopped = new AbortController();
    void keepProtecting(ports, stopped.signal);
    return () => stopped.abort();
  };

async function keepProtecting(ports: FeaturePorts, signal: AbortSignal): Promise<void> {
  do {
    let problem: string | undefined;
    for (const { metadata } of findUnprotected(ports)) {
      const patch = mergePatch(metadata, { metadata: { annotations: pruneProtectionFor(metadata.annotations) } });
      await ports.client.patch(persistentVolumeClaims, metadata, patch, { signal }).catch((error: unknown) => {
        if (!isApiError(error, 'conflict', 'notFound')) problem = formatErrorLine(error);
      });
      if (signal.aborted) return;
    }
    if (problem !== undefined) ports.log.warn({ problem }, "cannot protect a claim from Argo CD's pruning; retrying");
  } while (await pause(INTERVAL_MS, signal));
}

function findUnprotected({ stores }: FeaturePorts): KubernetesObject[] {
  return stores.persistentVolumeClaims.list().filter(({ metadata: { namespace = '', name, annotations } }) => {
    if (Object.keys(pruneProtectionFor(annotations)).length === 0) return false;
    return stores.gameStatefulSets.byIndex(NAMESPACE_INDEX, namespace).some((set) => isClaimOf(set, name));
  });
}
