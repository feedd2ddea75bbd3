/** Compares how evenly CPU and memory are used. A node that runs out of one leaves the rest of the other unusable. */
import type { PlacementPolicy, Resources } from './types.ts';

export type Amount = Pick<Resources, 'cpuMillis' | 'memoryMiB'>;

/**
 * Two fractions with one denominator. Floating point would turn exact ties into arbitrary wins, and the cross products
 * exceed 2^53.
 */
export interface Load {
  /** The difference between the used shares of CPU and memory. */
  imbalance: bigint;
  /** The larger of the two shares. */
  fullness: bigint;
  denominator: bigint;
}

export function sumAmounts(amounts: readonly Amount[]): Amount {
  const total = { cpuMillis: 0, memoryMiB: 0 };
  for (const { cpuMillis, memoryMiB } of amounts) {
    total.cpuMillis += cpuMillis;
    total.memoryMiB += memoryMiB;
  }
  return total;
}

/** Both capacities must be positive. */
export function loadOf(used: Amount, capacity: Amount): Load {
  const cpu = BigInt(used.cpuMillis) * BigInt(capacity.memoryMiB);
  const memory = BigInt(used.memoryMiB) * BigInt(capacity.cpuMillis);
  const [low, high] = cpu < memory ? [cpu, memory] : [memory, cpu];
  return {
    imbalance: high - low,
    fullness: high,
    denominator: BigInt(capacity.cpuMillis) * BigInt(capacity.memoryMiB),
  };
}

/** Negative if `a` is the better choice. */
export function compareLoads(a: Load, b: Load, tieBreak: PlacementPolicy['tieBreak']): number {
  const byImbalance = Number(a.imbalance * b.denominator - b.imbalance * a.denominator);
  if (byImbalance !== 0) return byImbalance;
  const byFullness = Number(a.fullness * b.denominator - b.fullness * a.denominator);
  return tieBreak === 'spread' ? byFullness : -byFullness;
}

/** Rounded down. */
export const percentOf = (load: Load, part: 'imbalance' | 'fullness'): number =>
  Number((100n * load[part]) / load.denominator);
