/** Narrows the selector of a Service or budget to one revision, and widens it again. */
import type { Deployment, ReplicaSet } from '../../../crds/deployment.ts';
import type { DisruptionBudget, Service } from '../../../crds/gateway.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { matchesLabelSelector } from '../../util/label-selector.ts';
import { HASH_LABEL } from '../replica-sets.ts';
import type { Selection } from '../types.ts';

type Labels = Record<string, string>;

export const hashOf = ({ metadata }: ReplicaSet): string | undefined => metadata.labels?.[HASH_LABEL];

/** Undefined if the Service selects all revisions, or is missing. */
export const pinOf = (service: Service | undefined): string | undefined => service?.spec?.selector?.[HASH_LABEL];

export const isPinnedTo = (service: Service | undefined, set: ReplicaSet | undefined): boolean =>
  set !== undefined && pinOf(service) !== undefined && pinOf(service) === hashOf(set);

const labelsOf = ({ spec }: Deployment | ReplicaSet): Labels => spec.template.metadata?.labels ?? {};

const withPin = ({ [HASH_LABEL]: _, ...labels }: Labels = {}, pin?: string): Labels =>
  pin === undefined ? labels : { ...labels, [HASH_LABEL]: pin };

const select = (object: Selection['object'], current: Labels = {}, selector: Labels): Selection | undefined =>
  canonicalJson(selector) === canonicalJson(current) ? undefined : { object, selector };

/** False if its manifest has none, so that Holdfast provides it. */
const hasOwnSelector = (service: Service): boolean =>
  !service.isSelectorUnowned && Object.keys(withPin(service.spec?.selector)).length > 0;

/** False also for a key that only running pods have, such as `role: leader`. Such a pod may be in either revision. */
export const canSelect = (service: Service, deployment: Deployment): boolean =>
  !hasOwnSelector(service) ||
  matchesLabelSelector({ matchLabels: withPin(service.spec?.selector) }, labelsOf(deployment));

/** For a Service whose manifest has no selector. Undefined if `matchLabels` alone could select the pods of others. */
function provideSelector(current: Labels, deployment: Deployment, active: ReplicaSet[]): Labels | undefined {
  const { matchLabels, matchExpressions } = deployment.spec.selector;
  const matchesAll = [deployment, ...active].every((each) =>
    matchesLabelSelector({ matchLabels: current }, labelsOf(each)),
  );
  if (matchesAll && Object.keys(current).length > 0) return current;
  return matchExpressions?.length ? undefined : matchLabels;
}

/** A key that only the new template has, such as `version: 2`, would leave the Service without the pods of `set`. */
function widenFor(set: ReplicaSet, own: Labels, deployment: Deployment): Labels {
  const kept = Object.entries(own).filter(([key, value]) => labelsOf(set)[key] === value);
  const isWhole = kept.length === Object.keys(own).length;
  return isWhole ? own : { ...deployment.spec.selector.matchLabels, ...Object.fromEntries(kept) };
}

interface Target {
  /** The revision to select alone. */
  pinned: ReplicaSet | undefined;
  /** During a rollout, the revision that a Service without a pin must not miss. */
  stable: ReplicaSet | undefined;
  /** The ReplicaSets that have pods. */
  active: ReplicaSet[];
}

/** Undefined if the Service needs no write. One that is not for this Deployment's pods gets no first pin. */
export function pinService(service: Service, deployment: Deployment, target: Target): Selection | undefined {
  const { pinned, stable, active } = target;
  const current = service.spec?.selector;
  const isOurs = canSelect(service, deployment);
  if (!isOurs && pinOf(service) === undefined) return undefined;
  const [own, needed] = [withPin(current), pinned ?? stable];
  const widened = needed && isOurs ? widenFor(needed, own, deployment) : own;
  const base = hasOwnSelector(service) ? widened : provideSelector(own, deployment, active);
  return base && select(service, current, withPin(base, pinned && hashOf(pinned)));
}

/** A budget that does not cover `pinned` would be left with no pod at all. */
export function pinBudget(budget: DisruptionBudget, pinned: ReplicaSet | undefined): Selection | undefined {
  const selector = budget.spec?.selector;
  if (selector === undefined) return undefined;
  const matchLabels = withPin(selector.matchLabels);
  const covers = pinned !== undefined && matchesLabelSelector({ ...selector, matchLabels }, labelsOf(pinned));
  return select(budget, selector.matchLabels, withPin(matchLabels, covers ? hashOf(pinned) : undefined));
}
