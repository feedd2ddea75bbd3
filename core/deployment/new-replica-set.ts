/** Builds the ReplicaSet for a Deployment's template, and keeps its revision and annotations current. */
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { shortHash } from '../util/hash.ts';
import { controllerReferenceTo } from '../util/ownership.ts';
import type { Budget } from './budget.ts';
import {
  DESIRED_ANNOTATION,
  HASH_LABEL,
  lowestRevisionFirst,
  MAX_ANNOTATION,
  REVISION_ANNOTATION,
  REVISION_HISTORY_ANNOTATION,
  ROLLBACK_ANNOTATION,
  revisionOf,
} from './replica-sets.ts';

type Annotations = Record<string, string>;

const MAX_NAME_LENGTH = 253;
const MAX_HISTORY_LENGTH = 2_000;
const NOT_COPIED: ReadonlySet<string> = new Set([
  ...[REVISION_ANNOTATION, REVISION_HISTORY_ANNOTATION, DESIRED_ANNOTATION, MAX_ANNOTATION, ROLLBACK_ANNOTATION],
  'kubectl.kubernetes.io/last-applied-configuration',
]);

/** The annotations that are copied between a Deployment and its ReplicaSets, such as the change cause. */
export const copiedAnnotations = ({ metadata }: KubernetesObject): Annotations =>
  Object.fromEntries(Object.entries(metadata.annotations ?? {}).filter(([key]) => !NOT_COPIED.has(key)));

export const sizeAnnotations = ({ replicas, maxTotal }: Budget): Annotations => ({
  [DESIRED_ANNOTATION]: String(replicas),
  [MAX_ANNOTATION]: String(maxTotal),
});

function nextRevision(old: readonly ReplicaSet[]): bigint {
  const highest = old.toSorted(lowestRevisionFirst).at(-1);
  return highest === undefined ? 1n : revisionOf(highest) + 1n;
}

/** Its size is 0, and it has no size annotations yet. */
export function buildReplicaSet(deployment: Deployment, old: readonly ReplicaSet[]): ReplicaSet {
  const { metadata, spec, status } = deployment;
  const { template, selector, minReadySeconds } = spec;
  const hash = shortHash(`${canonicalJson(template)}${status?.collisionCount ?? ''}`);
  const prefix = metadata.name.slice(0, MAX_NAME_LENGTH - hash.length - 1).replace(/\.$/, '');
  const labels = { ...template.metadata?.labels, [HASH_LABEL]: hash };
  return {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: {
      name: `${prefix}-${hash}`,
      namespace: metadata.namespace,
      labels,
      annotations: { ...copiedAnnotations(deployment), [REVISION_ANNOTATION]: String(nextRevision(old)) },
      ownerReferences: [controllerReferenceTo(deployment)],
    },
    spec: {
      replicas: 0,
      minReadySeconds,
      selector: { ...selector, matchLabels: { ...selector.matchLabels, [HASH_LABEL]: hash } },
      template: { ...template, metadata: { ...template.metadata, labels } },
    },
  };
}

/** Returns the annotations that an existing new ReplicaSet lacks. A rollback gives it the next revision. */
export function findAnnotationChanges(
  deployment: Deployment,
  set: ReplicaSet,
  old: readonly ReplicaSet[],
): Annotations {
  const current = set.metadata.annotations ?? {};
  const wanted = copiedAnnotations(deployment);
  if (revisionOf(set) < nextRevision(old)) {
    wanted[REVISION_ANNOTATION] = String(nextRevision(old));
    if (revisionOf(set) > 0n) wanted[REVISION_HISTORY_ANNOTATION] = appendToHistory(current, revisionOf(set));
  }
  return Object.fromEntries(Object.entries(wanted).filter(([key, value]) => current[key] !== value));
}

function appendToHistory(annotations: Annotations, revision: bigint): string {
  const history = [annotations[REVISION_HISTORY_ANNOTATION], revision].filter(Boolean).join();
  if (history.length <= MAX_HISTORY_LENGTH) return history;
  return history.slice(history.indexOf(',', history.length - MAX_HISTORY_LENGTH - 1) + 1);
}
