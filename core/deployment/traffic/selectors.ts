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

/** A key that the template lacks, such as `role: leader`, may be added to running pods. */
export function canSelect(service: Service, deployment: Deployment): boolean {
  const labels = labelsOf(deployment);
  const known = Object.entries(withPin(service.spec?.selector)).filter(([key]) => Object.hasOwn(labels, key));
  return !hasOwnSelector(service) || (known.length > 0 && known.every(([key, value]) => labels[key] === value));
}

/** The selector without a pin. `active` are the ReplicaSets that have pods. */
function findBase(service: Service, deployment: Deployment, active: ReplicaSet[], pin?: string): Labels | undefined {
  const own = withPin(service.spec?.selector);
  const { matchLabels, matchExpressions } = deployment.spec.selector;
  const templates = [deployment, ...active].map(labelsOf);
  if (!hasOwnSelector(service)) {
    const matchesAll = templates.every((labels) => matchesLabelSelector({ matchLabels: own }, labels));
    if (matchesAll && Object.keys(own).length > 0) return own;
    // `matchLabels` alone could select the pods of others.
    return matchExpressions?.length ? undefined : matchLabels;
  }
  // A key that tells the revisions apart, such as `version`, would leave the pinned Service without a pod.
  const pinned = active.find((set) => hashOf(set) === pin);
  const excludesPinned = ([key, value]: [string, string]): boolean =>
    pinned !== undefined && labelsOf(pinned)[key] !== value && templates.some((labels) => labels[key] === value);
  const kept = Object.entries(own).filter((entry) => !excludesPinned(entry));
  return kept.length === Object.keys(own).length ? own : { ...matchLabels, ...Object.fromEntries(kept) };
}

/** Undefined if the Service needs no write. */
export function pinService(
  service: Service,
  pin: string | undefined,
  deployment: Deployment,
  active: ReplicaSet[],
): Selection | undefined {
  if (pin !== undefined && !canSelect(service, deployment) && pinOf(service) === undefined) return undefined;
  const base = findBase(service, deployment, active, pin);
  return base && select(service, service.spec?.selector, withPin(base, pin));
}

/** A budget that does not cover `pinned` would be left with no pod at all. */
export function pinBudget(budget: DisruptionBudget, pinned: ReplicaSet | undefined): Selection | undefined {
  const selector = budget.spec?.selector;
  if (selector === undefined) return undefined;
  const matchLabels = withPin(selector.matchLabels);
  const covers = pinned !== undefined && matchesLabelSelector({ ...selector, matchLabels }, labelsOf(pinned));
  return select(budget, selector.matchLabels, withPin(matchLabels, covers ? hashOf(pinned) : undefined));
}
