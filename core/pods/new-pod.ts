/**
 * Builds a pod from a revision's template, adding the workload's labels, owner reference and readiness gate. The caller
 * chooses the name and the revision.
 */
import { API_VERSION } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ObjectMeta, OwnerReference, Pod } from '../../crds/kubernetes.ts';
import { INSTANCE_ID_LABEL, REVISION_LABEL } from '../well-known-keys.ts';
import { isGameStatefulSet } from '../workload/kinds.ts';
import type { Revision } from '../workload/plan/types.ts';
import { withReadinessGate } from './readiness-gate.ts';
import { identityLabels, withIdentity } from './stateful-identity.ts';

interface PodMeta extends ObjectMeta {
  finalizers?: string[];
}

/** The part of a GameDeployment pod's name after its last dash is the instance id. */
const labelsOf = (workload: GameWorkload, name: string): Record<string, string> =>
  isGameStatefulSet(workload)
    ? identityLabels(workload, name)
    : { [INSTANCE_ID_LABEL]: name.slice(name.lastIndexOf('-') + 1) };

export function newPod(workload: GameWorkload, revision: Revision, name: string): Pod {
  const { template } = revision;
  const metadata: PodMeta = {
    name,
    namespace: workload.metadata.namespace,
    labels: {
      ...template.metadata?.labels,
      [REVISION_LABEL]: revision.name,
      ...labelsOf(workload, name),
    },
    annotations: { ...template.metadata?.annotations },
    ownerReferences: [ownerReference(workload)],
  };
  const finalizers = template.metadata?.finalizers;
  if (Array.isArray(finalizers)) metadata.finalizers = finalizers.filter((item) => typeof item === 'string');
  const spec = structuredClone(template.spec);
  return withReadinessGate(workload, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: isGameStatefulSet(workload) ? withIdentity(workload, name, spec) : spec,
  });
}

/** The controller reference to the workload. */
export function ownerReference({ kind, metadata }: GameWorkload): OwnerReference {
  return {
    apiVersion: API_VERSION,
    kind,
    name: metadata.name,
    uid: metadata.uid ?? '',
    controller: true,
    blockOwnerDeletion: true,
  };
}
