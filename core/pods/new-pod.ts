/**
 * Builds a pod from a revision's template, adding the workload's labels, owner reference and readiness gate. The caller
 * chooses the name and the revision.
 */
import { API_VERSION, PROTECTED_LABEL } from '../../crds/api.ts';
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { GameWorkload, WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { ObjectMeta, OwnerReference, Pod, PodSpec, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { needsOwnCopy, ownCopyName, renameSlots, snapshotName } from '../config-maps/copies.ts';
import { isGameStatefulSet } from '../kinds.ts';
import {
  GAME_SERVER_LABEL,
  INSTANCE_ID_LABEL,
  POD_NAME_LABEL,
  POD_ORDINAL_LABEL,
  REVISION_LABEL,
  STANDARD_INDEX_LABEL,
  STANDARD_NAME_LABEL,
} from '../well-known-keys.ts';
import { buildFirstValues } from './declared-values.ts';
import { withSaveGrace } from './grace-period.ts';
import { ordinalOf } from './ordinals.ts';
import { recordOwnContainers } from './own-containers.ts';
import { holdsUpDrains } from './protected.ts';
import { withReadinessGate } from './readiness-gate.ts';
import { volumesWithClaims } from './volume-claims.ts';

/** One version of the pod template. */
export interface Revision {
  name: string;
  /** ControllerRevision.revision. */
  number: number;
  template: PodTemplateSpec;
}

/** The length limit of label values and hostnames. */
const MAX_LENGTH = 63;

interface PodMeta extends ObjectMeta {
  finalizers?: string[];
}

/** The part of a GameDeployment pod's name after its last dash is the instance id. */
const labelsOf = (workload: GameWorkload, name: string): Record<string, string> =>
  isGameStatefulSet(workload)
    ? identityLabels(workload, name)
    : { [INSTANCE_ID_LABEL]: name.slice(name.lastIndexOf('-') + 1) };

/** With `copyId`, the pod uses its own copies of the revision's ConfigMaps, which the caller must create. */
export function newPod(workload: GameWorkload, revision: Revision, name: string, copyId?: string): Pod {
  const { template } = revision;
  const metadata: PodMeta = {
    name,
    namespace: workload.metadata.namespace,
    labels: {
      ...template.metadata?.labels,
      [REVISION_LABEL]: revision.name,
      ...labelsOf(workload, name),
      ...findMissingStandardLabels(workload, name, template.metadata?.labels),
      ...(holdsUpDrains(workload) && { [PROTECTED_LABEL]: 'true' }),
    },
    annotations: { ...template.metadata?.annotations, ...recordOwnContainers(template), ...buildFirstValues(template) },
    ownerReferences: [ownerReference(workload)],
  };
  const finalizers = template.metadata?.finalizers;
  if (Array.isArray(finalizers)) metadata.finalizers = finalizers.filter((item) => typeof item === 'string');
  const spec = structuredClone(
    renameSlots(template, (content, slot) =>
      copyId !== undefined && needsOwnCopy(workload, content)
        ? ownCopyName(name, copyId, slot)
        : snapshotName(content.hash ?? ''),
    ),
  );
  return withReadinessGate(workload, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: withSaveGrace(workload, isGameStatefulSet(workload) ? withIdentity(workload, name, spec) : spec),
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

/** Shortens the workload's part of the name and keeps the ordinal or the instance id. */
function truncatePodName(name: string): string {
  if (name.length <= MAX_LENGTH) return name;
  const ordinal = name.slice(name.lastIndexOf('-'));
  return name.slice(0, MAX_LENGTH - ordinal.length).replace(/[^a-z0-9]+$/, '') + ordinal;
}

const identityLabels = (set: GameStatefulSet, podName: string): Record<string, string> => ({
  [POD_NAME_LABEL]: truncatePodName(podName),
  [POD_ORDINAL_LABEL]: String(ordinalOf(set.metadata.name, podName) ?? ''),
});

/** The labels by which tools find the pod of a StatefulSet, or a server of Agones. */
function standardLabelsOf(workload: WorkloadOrGuard, podName: string): Record<string, string> {
  if (workload.kind === 'GameDeployment' && workload.spec.fleet)
    return { [GAME_SERVER_LABEL]: truncatePodName(podName) };
  if (workload.kind !== 'GameStatefulSet') return {};
  return {
    [STANDARD_NAME_LABEL]: truncatePodName(podName),
    [STANDARD_INDEX_LABEL]: String(ordinalOf(workload.metadata.name, podName) ?? ''),
  };
}

/** Those that `labels` lacks, if any. Replacing a value, or adding a label that the selector rules out, could orphan the pod. */
export function findMissingStandardLabels(
  workload: WorkloadOrGuard,
  podName: string,
  labels: Record<string, string> = {},
): Record<string, string> | undefined {
  const missing = Object.entries(standardLabelsOf(workload, podName)).filter(
    ([key]) => !(key in labels) && !workload.spec.selector.matchExpressions?.some((each) => each.key === key),
  );
  return missing.length > 0 ? Object.fromEntries(missing) : undefined;
}

/** Gives the pod the DNS name `<hostname>.<serviceName>` and adds the volumes for its claims. */
function withIdentity(set: GameStatefulSet, podName: string, spec: PodSpec): PodSpec {
  const volumes = volumesWithClaims(set, podName, spec);
  const subdomain = set.spec.serviceName === '' ? {} : { subdomain: set.spec.serviceName };
  // A GameStatefulSet name may contain dots, but a hostname may not.
  const hostname = truncatePodName(podName.replaceAll('.', '-'));
  return { ...spec, hostname, ...subdomain, ...(volumes.length > 0 ? { volumes } : {}) };
}
