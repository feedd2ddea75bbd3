/** Reads the rules of HTTPRoutes and GRPCRoutes that split traffic between a Deployment's two Services. */
import type { TrafficSettings } from '../../../crds/canary-annotation.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { BackendRef, Route } from '../../../crds/gateway.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { readRecord, type TrafficRecord } from '../rollout-record.ts';

export type ServiceNames = Pick<TrafficSettings, 'stableService' | 'canaryService'>;

export const hasSameServices = (left: ServiceNames, right: ServiceNames | undefined): boolean =>
  left.stableService === right?.stableService && left.canaryService === right.canaryService;

/** What the Deployment's record has about its traffic, if that is about these Services. */
export function readTrafficRecord(deployment: Deployment, names: ServiceNames): TrafficRecord | undefined {
  const stored = readRecord(deployment)?.traffic;
  return hasSameServices(names, stored?.settings) ? stored : undefined;
}

interface Backend {
  /** The position in the rule's `backendRefs`. */
  index: number;
  weight: number;
}

/** The two backends of one rule. */
export interface Pair {
  route: Route;
  rule: number;
  stable: Backend;
  canary: Backend;
  port?: number;
  /** Why weights between the two would not mean what the steps say. */
  flaw?: string;
}

/** One weight to write. */
export interface WeightChange {
  rule: number;
  backend: number;
  weight: number;
}

const sumOf = ({ stable, canary }: Pick<Pair, 'stable' | 'canary'>): number => stable.weight + canary.weight;

const withoutNameAndWeight = ({ port, filters = [] }: BackendRef): string => canonicalJson({ port, filters });

function findFlaw(refs: BackendRef[], pair: Pick<Pair, 'stable' | 'canary'>, count: number): string | undefined {
  const sum = sumOf(pair);
  if (count > 2) return 'it names one of the Services twice';
  if (sum === 0 || sum % 100 !== 0)
    return `the weights of the two Services add up to ${sum}, and must be 100 or a multiple of it; a missing weight counts as 1`;
  const isAlike = withoutNameAndWeight(refs[pair.stable.index]!) === withoutNameAndWeight(refs[pair.canary.index]!);
  return isAlike ? undefined : 'the two Services have different ports or filters';
}

export function findPairs(routes: readonly Route[], { stableService, canaryService }: ServiceNames): Pair[] {
  return routes.flatMap((route) =>
    (route.spec?.rules ?? []).flatMap(({ backendRefs: refs = [] }, rule): Pair[] => {
      const isLocalService = ({ group = '', kind = 'Service', namespace }: BackendRef): boolean =>
        group === '' && kind === 'Service' && (namespace ?? route.metadata.namespace) === route.metadata.namespace;
      const find = (name: string): Backend[] =>
        refs.flatMap((ref, index) =>
          ref.name === name && isLocalService(ref) ? [{ index, weight: ref.weight ?? 1 }] : [],
        );
      const [stables, canaries] = [find(stableService), find(canaryService)];
      const [[stable], [canary]] = [stables, canaries];
      if (stable === undefined || canary === undefined) return [];
      const flaw = findFlaw(refs, { stable, canary }, stables.length + canaries.length);
      return [{ route, rule, stable, canary, port: refs[canary.index]?.port, flaw }];
    }),
  );
}

/** Keeps the pair's sum, so that the rule's other backends keep their share. */
const canaryWeightOf = (pair: Pair, percent: number): number => Math.floor((sumOf(pair) * percent) / 100);

export const hasWeight = (pair: Pair, percent: number): boolean => pair.canary.weight === canaryWeightOf(pair, percent);

export const haveWeight = (pairs: Pair[], percent: number): boolean => pairs.every((pair) => hasWeight(pair, percent));

export const exceedsWeight = (pair: Pair, percent: number): boolean =>
  pair.canary.weight > canaryWeightOf(pair, percent);

export function toWeightChanges(pair: Pair, percent: number): WeightChange[] {
  const { rule, stable, canary } = pair;
  const weight = canaryWeightOf(pair, percent);
  return [
    { rule, backend: stable.index, weight: sumOf(pair) - weight },
    { rule, backend: canary.index, weight },
  ];
}
