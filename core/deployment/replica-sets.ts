/** Reads the ReplicaSets of a Deployment. The annotations are those of the native controller and kubectl. */
import type { ReplicaSet } from '../../crds/deployment.ts';
import type { KubernetesObject, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { withoutUnset } from '../pods/normalize-template.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { controllerOf } from '../util/ownership.ts';

export const HASH_LABEL = 'pod-template-hash';
export const REVISION_ANNOTATION = 'deployment.kubernetes.io/revision';
export const REVISION_HISTORY_ANNOTATION = 'deployment.kubernetes.io/revision-history';
export const DESIRED_ANNOTATION = 'deployment.kubernetes.io/desired-replicas';
export const MAX_ANNOTATION = 'deployment.kubernetes.io/max-replicas';
export const ROLLBACK_ANNOTATION = 'deprecated.deployment.rollback.to';

/** How the last rollout to a ReplicaSet ended. A label, because `kubectl rollout undo` copies annotations to the Deployment. */
export const OUTCOME_LABEL = 'holdfast.dev/outcome';
const OUTCOMES = ['Completed', 'Aborted', 'RolledBack', 'Superseded'] as const;
export type Outcome = (typeof OUTCOMES)[number];

export const outcomeOf = ({ metadata }: ReplicaSet): Outcome | undefined =>
  OUTCOMES.find((outcome) => outcome === metadata.labels?.[OUTCOME_LABEL]);

/** The hash of the ReplicaSet that a rollback from this one returns to. Empty if there is none. */
export const PREVIOUS_LABEL = 'holdfast.dev/previous';

const MAX_INT64 = 2n ** 63n - 1n;

/** The size that a ReplicaSet should have. */
export type Sizes = Map<ReplicaSet, number>;

export const sizeOf = ({ spec }: ReplicaSet): number => spec.replicas;
export const isActive = (set: ReplicaSet): boolean => sizeOf(set) > 0;

/** After a scale-in, the status still counts the pods that are about to be deleted. */
export const availableOf = (set: ReplicaSet): number => Math.min(sizeOf(set), set.status?.availableReplicas ?? 0);

export const sumOf = (sets: readonly ReplicaSet[], count: (set: ReplicaSet) => number | undefined): number =>
  sets.reduce((total, set) => total + (count(set) ?? 0), 0);

export const isObserved = ({ metadata, status }: ReplicaSet): boolean =>
  (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);

/** Revisions are 64-bit integers. Returns undefined for any other text. */
export function parseRevision(text: string): bigint | undefined {
  return /^\d{1,19}$/.test(text) && BigInt(text) < MAX_INT64 ? BigInt(text) : undefined;
}

/** 0 if the annotation is missing or malformed. */
export const revisionOf = ({ metadata }: KubernetesObject): bigint =>
  parseRevision(metadata.annotations?.[REVISION_ANNOTATION] ?? '') ?? 0n;

/** A ReplicaSet that is used again gets the highest number, and keeps its earlier ones in an annotation. */
export const numbersOf = (set: ReplicaSet): number[] =>
  [...(set.metadata.annotations?.[REVISION_HISTORY_ANNOTATION]?.split(',') ?? []), revisionOf(set)].map(Number);

/** Reads `DESIRED_ANNOTATION` or `MAX_ANNOTATION`. Undefined if it is missing or malformed. */
export function countAnnotationOf({ metadata }: ReplicaSet, key: string): number | undefined {
  const text = metadata.annotations?.[key] ?? '';
  return /^\d{1,10}$/.test(text) ? Number(text) : undefined;
}

const ageKey = ({ metadata }: ReplicaSet): string => `${metadata.creationTimestamp} ${metadata.name}`;
export const oldestFirst = (left: ReplicaSet, right: ReplicaSet): number => (ageKey(left) < ageKey(right) ? -1 : 1);
export const lowestRevisionFirst = (left: ReplicaSet, right: ReplicaSet): number =>
  Number(revisionOf(left) - revisionOf(right)) || oldestFirst(left, right);

export function withoutHash({ metadata, spec }: PodTemplateSpec): PodTemplateSpec {
  const { [HASH_LABEL]: _, ...labels } = metadata?.labels ?? {};
  return { metadata: { ...metadata, labels }, spec };
}

/** A cached object is planned several times, by the dispatcher and by the activity. */
const comparableCache = new WeakMap<PodTemplateSpec, string>();

/** Applies no pod defaults, because the native controller does not: adding a default value makes a new revision. */
export function comparable(template: PodTemplateSpec): string {
  const text = comparableCache.get(template) ?? canonicalJson(withoutUnset({ ...withoutHash(template) }));
  comparableCache.set(template, text);
  return text;
}

/** A ReplicaSet is named `<Deployment>-<hash>`. Undefined for a pod of any other owner. */
export function deploymentNameOf(pod: KubernetesObject): string | undefined {
  const owner = controllerOf(pod);
  return owner?.kind === 'ReplicaSet' ? owner.name.replace(/-[^-]*$/, '') : undefined;
}
