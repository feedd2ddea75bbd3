/** What the LimitRanges of a namespace demand of each container. CPU is in millicores, and memory in MiB. */
import type { LimitRange, ResourceList, ResourceName } from '../../crds/limit-range.ts';
import { canonicalQuantity } from '../util/quantity.ts';

export interface Bounds {
  minRequest: number;
  maxLimit: number;
  /** Of the limit to the request. */
  maxRatio: number;
}

const NANOS_PER_UNIT = { cpu: 1e6, memory: 2 ** 20 * 1e9, ratio: 1e9 };

export const toAmount = (quantity: string, unit: keyof typeof NANOS_PER_UNIT): number =>
  Number.parseFloat(String(canonicalQuantity(quantity))) / NANOS_PER_UNIT[unit];

/** The strictest of all LimitRanges. A pod meets a ratio if each of its containers does. */
export function boundsOf(limitRanges: readonly LimitRange[], name: ResourceName): Bounds {
  const limits = limitRanges.flatMap(({ spec }) => spec?.limits ?? []);
  const ofContainers = limits.filter(({ type }) => type === 'Container');
  const amounts = (lists: (ResourceList | undefined)[], unit: keyof typeof NANOS_PER_UNIT): number[] =>
    lists.flatMap((list) => list?.[name] ?? []).map((quantity) => toAmount(quantity, unit));
  const [minimums, maximums] = [ofContainers.map(({ min }) => min), ofContainers.map(({ max }) => max)];
  const ratios = limits.map(({ maxLimitRequestRatio }) => maxLimitRequestRatio);
  return {
    minRequest: Math.ceil(Math.max(0, ...amounts(minimums, name))),
    maxLimit: Math.floor(Math.min(...amounts(maximums, name))),
    maxRatio: Math.min(...amounts(ratios, 'ratio')),
  };
}

/** Restates the bounds of a whole pod as those of each of its `count` equal containers. */
export const perContainer = (limitRanges: readonly LimitRange[], count: number): LimitRange[] =>
  limitRanges.map(({ metadata, spec }) => {
    const share = (list: ResourceList | undefined, round: (amount: number) => number): ResourceList => ({
      cpu: list?.cpu && `${round(toAmount(list.cpu, 'cpu') / count)}m`,
      memory: list?.memory && `${round(toAmount(list.memory, 'memory') / count)}Mi`,
    });
    const limits = spec?.limits?.map((each) =>
      each.type === 'Pod'
        ? { ...each, type: 'Container', min: share(each.min, Math.ceil), max: share(each.max, Math.floor) }
        : each,
    );
    return { metadata, spec: { limits } };
  });

/** The API server compares thousandths in floating point, where 2007 / 1000 exceeds 2.007. */
export const exceedsRatio = (request: number, limit: number, maxRatio: number): boolean =>
  (limit / request) * 1000 > Math.round(maxRatio * 1000);

/**
 * Lowers `wanted` to the maximum and the ratio. A maximum below `needed` is ignored, so that the API server refuses the
 * pod and says why.
 */
export function fitLimit(request: number, limit: { wanted: number; needed: number }, bounds: Bounds): number {
  const { maxLimit, maxRatio } = bounds;
  const capped = Math.min(limit.wanted, Math.max(maxLimit, limit.needed));
  if (request === 0 || capped / request < maxRatio) return capped;
  const highest = Math.floor(request * maxRatio);
  return exceedsRatio(request, highest, maxRatio) ? highest - 1 : highest;
}

/** The messages of the LimitRanger admission plugin do not mention LimitRanges. */
export const isLimitRangeRefusal = (message: string): boolean => /(usage|ratio) per (Container|Pod) is /.test(message);
