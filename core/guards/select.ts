/** Finds the PlayerGuard of a pod. See docs/adr/0067-player-guards.md. */
import { GUARD_LABEL } from '../../crds/api.ts';
import type { GuardAsWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject, OwnerReference, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { isTerminating } from '../pods/predicates.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';
import { controllerOf } from '../util/ownership.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

/** Undefined unless a ReplicaSet or a StatefulSet controls the pod. */
export function nativeOwnerOf(pod: Pod): OwnerReference | undefined {
  const owner = controllerOf(pod);
  return owner?.apiVersion === 'apps/v1' && ['ReplicaSet', 'StatefulSet'].includes(owner.kind) ? owner : undefined;
}

/** The value of `GUARD_LABEL` on a pod that guards only depend on. No object can have a name with a capital letter. */
export const DEPENDENCY = 'Dependency';

export const guardNameOf = ({ metadata }: KubernetesObject): string | undefined => metadata.labels?.[GUARD_LABEL];

/** The leader has labeled the pod. Its guard may have been deleted since. */
export const isGuarded = (pod: Pod): boolean => guardNameOf(pod) !== undefined && nativeOwnerOf(pod) !== undefined;

const ageOrder = ({ metadata: a }: PlayerGuard, { metadata: b }: PlayerGuard): number =>
  parseTimestampMs(a.creationTimestamp) - parseTimestampMs(b.creationTimestamp) || (a.name < b.name ? -1 : 1);

/** Those that select the pod, oldest first. Only the first one applies. `guards` are those of the pod's namespace. */
export function listGuards(guards: readonly PlayerGuard[], pod: Pod): PlayerGuard[] {
  if (nativeOwnerOf(pod) === undefined) return [];
  // A deleted guard keeps its own pods, because its successor's query and hook may not fit them. It gets no others from that.
  const yields = (guard: PlayerGuard): number =>
    Number(isTerminating(guard) && guardNameOf(pod) !== guard.metadata.name);
  return guards
    .filter((guard) => selects(guard, pod.metadata.labels))
    .sort((a, b) => yields(a) - yields(b) || ageOrder(a, b));
}

/** A pod stays with the guard of its label until the leader lets it go, because a rename changes the selector before it deletes the old workload. */
export const findGuard = (guards: readonly PlayerGuard[], pod: Pod): PlayerGuard | undefined =>
  listGuards(guards, pod)[0] ??
  (isGuarded(pod) ? guards.find(({ metadata }) => metadata.name === guardNameOf(pod)) : undefined);

type Labels = Record<string, string> | undefined;

export const selects = ({ spec }: PlayerGuard, labels: Labels): boolean => matchesLabelSelector(spec.selector, labels);

/** A guard's own servers are none of its dependencies. */
export const dependsOn = (guard: PlayerGuard, labels: Labels): boolean =>
  (guard.spec.dependencies ?? []).some(({ selector }) => matchesLabelSelector(selector, labels)) &&
  !selects(guard, labels);

/** The guards whose players need this pod. */
export const listDependents = (guards: readonly PlayerGuard[], pod: Pod): PlayerGuard[] =>
  nativeOwnerOf(pod) ? guards.filter((guard) => dependsOn(guard, pod.metadata.labels)) : [];

/** To the stop decision, the queries and the hooks, a guard is a game workload that has only these fields. */
export function asWorkload({ apiVersion, kind, metadata, spec }: PlayerGuard): GuardAsWorkload {
  const { selector, players, preDeleteHook: hook } = spec;
  return { apiVersion, kind, metadata, spec: { selector, players, preDeleteUpdateStrategy: { hook } } };
}
