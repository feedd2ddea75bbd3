/** Reads the Services, routes and revisions of a rollout with traffic weights. It decides nothing. */
import type { TrafficSettings } from '../../../crds/canary-annotation.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { Service } from '../../../crds/gateway.ts';
import type { Allowance } from '../../rollout/types.ts';
import { resolveIntOrPercent } from '../../util/int-or-percent.ts';
import type { BaseSnapshot } from '../base-snapshot.ts';
import { type Budget, resolveBudget } from '../budget.ts';
import { availableOf, isActive, isObserved, sizeOf, sumOf } from '../replica-sets.ts';
import { isAborted, isCompleted, readRecord, type TrafficRecord } from '../rollout-record.ts';
import { rollingBudgetOf } from '../settings.ts';
import type { Problem } from '../types.ts';
import { findGrowthLimit } from './autoscaler.ts';
import { findRules, type Rules } from './fixed-rules.ts';
import { findTrafficProblem, findUnacceptedRoute } from './problems.ts';
import { readTrafficRecord } from './routes.ts';
import { hashOf, pinOf } from './selectors.ts';

export interface Observation extends Rules {
  settings: TrafficSettings;
  /** What the rollout record has, if that is about the same Services. */
  stored: TrafficRecord | undefined;
  stableService: Service | undefined;
  canaryService: Service | undefined;
  /** The further Services that have the label. They follow the stable Service. */
  others: Service[];
  /** The revisions that the two Services are pinned to, or were until their manifests were applied again. */
  selected: { byStable?: ReplicaSet; byCanary?: ReplicaSet };
  /** That of each revision. Its `replicas` are the Deployment's, unless the second revision has misled an autoscaler. */
  budget: Budget;
  /** The revision that the stable Service is meant to select. From the completion on, that is the new one. */
  stable: ReplicaSet;
  /** The revision on trial. It may have yet to be created. Absent before an admission, and after an abort or a completion. */
  canary: ReplicaSet | undefined;
  /** The weight and the number of canary pods that the allowance asks for. */
  goal: { weight: number; pods: number };
  /** No other revision has a pod. */
  isStableAlone: boolean;
  /** The canary has an available pod behind a usable Service and route. */
  isServing: boolean;
  problem: Problem | undefined;
  /** The problem, or else a route that its gateway has not accepted yet. */
  obstacle: Problem | undefined;
}

/** An annotation that has become invalid holds the rollout where it is. */
const findSettings = ({ input, settings, deployment }: BaseSnapshot): TrafficSettings | undefined =>
  typeof input.settings === 'string' ? readRecord(deployment)?.traffic?.settings : settings?.traffic;

/** Undefined for a first revision, which has nothing to keep. */
function findRevisions(base: BaseSnapshot): Pick<Observation, 'stable' | 'canary'> | undefined {
  const { record, sets, newSet, isUnadmitted } = base;
  if (
    record === undefined ||
    (record.from === record.to && !record.rolledBack && !readRecord(base.deployment)?.traffic)
  )
    return undefined;
  const named = (name: string, among: ReplicaSet[]) => among.find(({ metadata }) => metadata.name === name);
  const stable = named(isCompleted(record) ? record.to : record.from, sets);
  const isOver = isCompleted(record) || isAborted(record) || record.last?.view.release?.isReturning === true;
  const hasCanary = !isOver && !isUnadmitted && record.from !== record.to;
  return stable && { stable, canary: hasCanary ? named(record.to, [newSet, ...sets]) : undefined };
}

export const podsForWeight = (weight: number, replicas: number): number => Math.ceil((replicas * weight) / 100);

export function resolveTrafficGoal(traffic: Allowance['traffic'], replicas: number): Observation['goal'] {
  const { weight = 0, canaryReplicas } = traffic ?? {};
  const pods = resolveIntOrPercent(canaryReplicas, replicas, 'up') ?? podsForWeight(weight, replicas);
  return { weight, pods: Math.min(pods, replicas) };
}

/** After the last step, the canary gets everything. */
function findGoal({ record }: BaseSnapshot, replicas: number): Observation['goal'] {
  const { partition, traffic } = record?.last?.allowance ?? {};
  if (replicas === 0) return { weight: 0, pods: 0 };
  if (partition === 0) return { weight: 100, pods: replicas };
  return resolveTrafficGoal(traffic, replicas);
}

export const hasCanaryPods = ({ canary, goal }: Observation): boolean =>
  canary !== undefined && isObserved(canary) && sizeOf(canary) >= goal.pods && availableOf(canary) === sizeOf(canary);

const isEmpty = (set: ReplicaSet): boolean => !isActive(set) && isObserved(set) && !set.status?.replicas;

/** An apply removes a pin. That must neither end a step nor undo a hand-over, so the recorded one counts. */
function findSelected({ sets }: BaseSnapshot, services: (Service | undefined)[], pins = ''): Observation['selected'] {
  const [byStable, byCanary] = services.map((service, index) => {
    const pin = service && (pinOf(service) ?? pins.split(',')[index]);
    return pin ? sets.find((set) => hashOf(set) === pin) : undefined;
  });
  return { byStable, byCanary };
}

function limitBudget({ budget, deployment, settings, sets, input }: BaseSnapshot, stable: ReplicaSet): Budget {
  const pods = sumOf(sets, (set) => Math.max(sizeOf(set), set.status?.replicas ?? 0));
  const limits = (input.autoscalers ?? []).map((each) => findGrowthLimit(each, budget.replicas, pods));
  const replicas = Math.max(sizeOf(stable), ...limits);
  const isLimited = limits.length > 0 && replicas < budget.replicas;
  return isLimited ? resolveBudget(replicas, rollingBudgetOf(deployment, settings)) : budget;
}

/** Undefined unless a rollout with `traffic` is open, or is handing over. */
export function observeRoutes(base: BaseSnapshot): Observation | undefined {
  const { input, deployment, sets, isOverruled, isRecordNew } = base;
  const { services = [], routes = [] } = input;
  const settings = findSettings(base);
  const revisions = settings && !isOverruled ? findRevisions(base) : undefined;
  if (settings === undefined || revisions === undefined) return undefined;

  const { stable, canary } = revisions;
  const stored = readTrafficRecord(deployment, settings);
  const [stableService, canaryService] = [settings.stableService, settings.canaryService].map((name) =>
    services.find(({ metadata }) => metadata.name === name),
  );
  const rules = findRules({ services, routes }, settings, stored);
  const selected = findSelected(base, [stableService, canaryService], stored?.pins);
  const isStableAlone = sets.every((set) => set === stable || isEmpty(set));
  const budget = isStableAlone ? base.budget : limitBudget(base, stable);
  const problem = findTrafficProblem(deployment, settings, base.settings?.steps ?? [], { services, routes });
  const isOnTrial = canary !== undefined && !isRecordNew && problem === undefined;
  return {
    settings,
    stored,
    ...rules,
    stableService,
    canaryService,
    others: services.filter((service) => service !== stableService && service !== canaryService),
    selected,
    budget,
    stable,
    canary,
    goal: canary ? findGoal(base, budget.replicas) : { weight: 0, pods: 0 },
    isStableAlone,
    isServing: isOnTrial && selected.byCanary === canary && availableOf(canary) > 0,
    problem,
    obstacle: problem ?? findUnacceptedRoute(rules.pairs.map(({ route }) => route)),
  };
}
