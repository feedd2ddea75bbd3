/**
 * Decides which orphaned pods a workload adopts, and which of its own pods it orphans. Adoption also checks the pod's
 * revision, because two workloads of different kinds may share a name and a selector.
 */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';
import { hasController } from '../util/ownership.ts';
import { INSTANCE_ID_LABEL, POD_ORDINAL_LABEL } from '../well-known-keys.ts';
import { ordinalOf } from './ordinals.ts';
import { isTerminating, revisionOf } from './predicates.ts';

const selects = ({ spec }: GameWorkload, { metadata }: Pick<Pod, 'metadata'>): boolean =>
  matchesLabelSelector(spec.selector, metadata.labels);

/** A GameStatefulSet pod must be named `<name>-<ordinal>`. A GameDeployment pod must not have an ordinal label. */
const hasCompatibleIdentity = (workload: GameWorkload, { metadata }: Pod): boolean =>
  isGameStatefulSet(workload)
    ? ordinalOf(workload.metadata.name, metadata.name) !== undefined
    : metadata.labels?.[POD_ORDINAL_LABEL] === undefined;

export interface KnownRevisions {
  /** The names of this workload's revisions. */
  own: ReadonlySet<string>;
  /** Whether the revision exists in the namespace, regardless of its owner. */
  isRecorded(name: string): boolean;
}

/**
 * A matching orphan is adoptable if it runs one of the workload's revisions. If its revision no longer exists, its name
 * and identity label must show that this workload created it.
 */
export const isAdoptable = (workload: GameWorkload, pod: Pod, revisions: KnownRevisions): boolean =>
  !hasController(pod) &&
  !isTerminating(pod) &&
  selects(workload, pod) &&
  hasCompatibleIdentity(workload, pod) &&
  (revisions.own.has(revisionOf(pod)) ||
    (!revisions.isRecorded(revisionOf(pod)) && hasWorkloadIdentity(workload.kind, workload.metadata.name, pod)));

/** The label that identifies a pod within a workload of this kind. */
export const identityLabelOf = (kind: GameWorkload['kind']): string =>
  kind === 'GameStatefulSet' ? POD_ORDINAL_LABEL : INSTANCE_ID_LABEL;

/** Whether the pod has both the identity label and the matching name that this workload would have given it. */
export function hasWorkloadIdentity(kind: GameWorkload['kind'], name: string, { metadata }: Pod): boolean {
  const identity = metadata.labels?.[identityLabelOf(kind)];
  return kind === 'GameStatefulSet'
    ? String(ordinalOf(name, metadata.name)) === identity
    : metadata.name === `${name}-${identity}`;
}

/**
 * Whether an owned pod no longer matches the selector. Always false if the template does not match the selector either,
 * because every new pod would then be orphaned immediately.
 */
export const shouldOrphanPod = (workload: GameWorkload, pod: Pod): boolean =>
  !isTerminating(pod) &&
  !selects(workload, pod) &&
  matchesLabelSelector(workload.spec.selector, workload.spec.template.metadata?.labels);

/** Infers the workload that created the pod from the pod's name and identity label. Undefined for unrelated pods. */
export function inferPodCreator(pod: Pod): { kind: GameWorkload['kind']; namespace: string; name: string } | undefined {
  const { name, namespace = '', labels } = pod.metadata;
  const kind = (['GameDeployment', 'GameStatefulSet'] as const).find(
    (each) => labels?.[identityLabelOf(each)] !== undefined,
  );
  const workloadName = name.slice(0, name.lastIndexOf('-'));
  return kind !== undefined && hasWorkloadIdentity(kind, workloadName, pod)
    ? { kind, namespace, name: workloadName }
    : undefined;
}

/** Whether the pod is an orphan that matches the workload's selector, or has a name that a GameStatefulSet may need. */
export const isAffectedByOrphan = (workload: GameWorkload, pod: Pod): boolean =>
  !hasController(pod) &&
  workload.metadata.namespace === pod.metadata.namespace &&
  (selects(workload, pod) || (isGameStatefulSet(workload) && hasCompatibleIdentity(workload, pod)));
