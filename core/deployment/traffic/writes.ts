/** Plans the next write to a Deployment's routes or Services. */
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { Route, Service } from '../../../crds/gateway.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { matchesLabelSelector } from '../../util/label-selector.ts';
import { hasController, isControlledBy } from '../../util/ownership.ts';
import { availableOf, HASH_LABEL, isActive } from '../replica-sets.ts';
import { readRecord } from '../rollout-record.ts';
import type { Snapshot } from '../snapshot.ts';
import type { DeploymentInput, RouteWrite, TrafficAction } from '../types.ts';
import {
  exceedsWeight,
  findPairs,
  hasSameServices,
  hasWeight,
  type Pair,
  type ServiceNames,
  toWeightChanges,
} from './routes.ts';
import { hashOf, isPinnedTo, pinOf } from './selectors.ts';
import type { Traffic } from './state.ts';

function toRouteWrite(route: Route, pairs: Pair[], percent: number): RouteWrite {
  const changes = pairs.filter((pair) => pair.route === route).flatMap((pair) => toWeightChanges(pair, percent));
  return { route, changes };
}

/** Lowers all routes at once, so that one whose write is refused does not hold up the others. Raises one at a time. */
function setWeights(pairs: Pair[], percent: number): Extract<TrafficAction, { type: 'set-weights' }> | undefined {
  const [lowered, ...rest] = new Set(pairs.filter((pair) => exceedsWeight(pair, percent)).map(({ route }) => route));
  const route = lowered ?? pairs.find((pair) => !hasWeight(pair, percent))?.route;
  if (route === undefined) return undefined;
  const others = rest.map((each) => toRouteWrite(each, pairs, percent));
  return {
    type: 'set-weights',
    ...toRouteWrite(route, pairs, percent),
    others,
    percent,
    isLowering: lowered !== undefined,
  };
}

/** A weight is raised only once it is in the record. A reset that follows can then be undone without settling again. */
function planWeights(traffic: Traffic, { isRecordNew }: Snapshot): TrafficAction | undefined {
  const { pairs, stored, next, canaryService, problem } = traffic;
  // Before it is pinned, the canary Service has the same pods as the stable one, and a faulty route is left to its owner.
  if (problem !== undefined && pinOf(canaryService) === undefined && !stored?.weight) return undefined;
  const percent = Math.min(next.weight, stored?.weight ?? 0);
  const action = setWeights(pairs, percent);
  if (action === undefined || (isRecordNew && !action.isLowering)) return undefined;
  return { ...action, isReset: stored?.isApplied === true && stored.weight === next.weight };
}

/** Returns undefined if the Service has this selector already. Its keys are kept as long as they match every revision. */
function toSelection(service: Service, hash: string | undefined, { deployment, replicaSets }: DeploymentInput) {
  const { spec } = deployment;
  const { [HASH_LABEL]: _, ...own } = service.spec?.selector ?? {};
  const active = replicaSets.filter((set) => isControlledBy(set, deployment.metadata.uid) && isActive(set));
  const hasOwn =
    Object.keys(own).length > 0 &&
    [deployment, ...active].every((each) =>
      matchesLabelSelector({ matchLabels: own }, each.spec.template.metadata?.labels),
    );
  // `matchLabels` alone could select the pods of others.
  if (!hasOwn && spec.selector.matchExpressions?.length) return undefined;
  const selector = { ...(hasOwn ? own : spec.selector.matchLabels), ...(hash !== undefined && { [HASH_LABEL]: hash }) };
  return canonicalJson(selector) === canonicalJson(service.spec?.selector ?? {})
    ? undefined
    : { object: service, selector };
}

/** Returns the hashes that the stable and the canary Service should select now. */
function choosePins(traffic: Traffic, snapshot: Snapshot): (string | undefined)[] {
  const { stable, canary, stableService, canaryService, pairs, next, problem, isQuiet, isSettled } = traffic;
  const { sets, budget, isRecordNew } = snapshot;
  const isAlone = traffic.isStableAlone;
  // A Service that was replaced has no selector, and must not begin by selecting the canary too.
  const pins = [stableService, canaryService].map((service) =>
    service && !service.spec?.selector && !isAlone ? hashOf(stable) : pinOf(service),
  );
  const isUnweighted = next.weight === 0 && pairs.every((pair) => hasWeight(pair, 0));
  if (isRecordNew) return pins;
  if (traffic.phase === 'atRest') return [];
  // An empty ReplicaSet that is not observed yet is no reason to pin. That would take a selector from its applier.
  const hasOthers = sets.some((set) => set !== stable && isActive(set));
  if (problem !== undefined && !hasOthers && pins.every((pin) => pin === undefined)) return [];

  const serves = (set: ReplicaSet): boolean =>
    availableOf(set) > 0 && (pins[0] === undefined || isPinnedTo(stableService, set));
  const hasEnough = availableOf(stable) >= Math.min(budget.replicas, Math.max(1, budget.minAvailable));
  // The stable Service leaves other pods only for pods that can take their place.
  const mayMove = hasEnough || !sets.some((set) => set !== stable && isActive(set) && serves(set));
  const stablePin = mayMove ? hashOf(stable) : pins[0];

  if (canary !== undefined && problem === undefined && isUnweighted && isSettled) return [stablePin, hashOf(canary)];
  // With a route that may still have a weight, the stable revision is the safe choice.
  const mustLeave = canary === undefined && isUnweighted && isQuiet;
  const isExposed = pins[1] === undefined && !isAlone;
  return [stablePin, mustLeave || isExposed ? hashOf(stable) : pins[1]];
}

function planSelectors(input: DeploymentInput, snapshot?: Snapshot): TrafficAction | undefined {
  const { deployment, replicaSets, services = [] } = input;
  // Until they are adopted, nothing says whether they are a canary.
  const isOrphan = (set: ReplicaSet): boolean =>
    !hasController(set) && isActive(set) && matchesLabelSelector(deployment.spec.selector, set.metadata.labels);
  if (replicaSets.some(isOrphan)) return undefined;
  const traffic = snapshot?.traffic;
  const [stablePin, canaryPin] = traffic ? choosePins(traffic, snapshot) : [];
  const pinFor = (service: Service): string | undefined =>
    service === traffic?.stableService ? stablePin : service === traffic?.canaryService ? canaryPin : undefined;
  const selections = services.flatMap((service) => toSelection(service, pinFor(service), input) ?? []);
  return selections.length === 0 ? undefined : { type: 'set-selectors', selections };
}

/** Without `snapshot`, or without its `traffic`, the Services return to selecting all pods. */
export function planTrafficWrite(input: DeploymentInput, snapshot?: Snapshot): TrafficAction | undefined {
  const { deployment, services = [], routes = [] } = input;
  if (services.length === 0 && snapshot?.traffic === undefined && readRecord(deployment)?.traffic === undefined)
    return undefined;
  const traffic = snapshot?.traffic;
  const { settings: former, weight = 0 } = readRecord(deployment)?.traffic ?? {};
  // The annotation can name any Service. Only its label, or a weight that was granted with it, permits a write.
  const isPermitted = weight > 0 || services.some(({ metadata }) => metadata.name === former?.canaryService);
  const hasLeft = former !== undefined && isPermitted && !hasSameServices(former, traffic?.next.settings);
  const formerPairs = hasLeft ? findPairs(routes, former) : [];
  const settings =
    traffic?.next.settings ?? (typeof input.settings === 'object' ? input.settings.traffic : undefined) ?? former;
  const ownRoutes = settings ? findPairs(routes, settings).map(({ route }) => route) : [];
  // This repeats the second half of a write that was cut short.
  const owned = [...services, ...ownRoutes].find(({ hasOwnEntry }) => hasOwnEntry);
  return (
    setWeights(formerPairs, 0) ??
    (traffic && planWeights(traffic, snapshot)) ??
    planSelectors(input, snapshot) ??
    (owned && { type: 'disown', object: owned })
  );
}

/**
 * The Services of the record that have lost both their label and their place in the annotation, as when Helm rolls back
 * the upgrade that added `traffic`. No cache has them, and their pins would outlive the pods.
 */
export function listAbandonedServices({ deployment, settings, services = [] }: DeploymentInput): string[] {
  const namesOf = (names?: ServiceNames): string[] => (names ? [names.stableService, names.canaryService] : []);
  if (typeof settings === 'string') return [];
  const known = [...namesOf(settings?.traffic), ...services.map(({ metadata }) => metadata.name)];
  return namesOf(readRecord(deployment)?.traffic?.settings).filter((name) => !known.includes(name));
}
