/** Resolves IntOrString fields such as maxSurge and maxUnavailable. */
import type { IntOrString } from '../../crds/kubernetes.ts';

export type Rounding = 'up' | 'down';

const PERCENT = /^(\d+)%$/;

export const isPercent = (value: IntOrString): boolean => typeof value === 'string' && PERCENT.test(value);

/**
 * Resolves a count or a percentage of `total`. Returns undefined for any other string. The CRDs reject such strings,
 * but objects stored under an older CRD may contain them.
 */
export function resolveIntOrPercent(
  value: IntOrString | undefined,
  total: number,
  rounding: Rounding,
): number | undefined {
  if (value === undefined) return undefined;
  if (typeof value === 'number') return value;
  const percent = PERCENT.exec(value);
  if (percent === null) return /^\d+$/.test(value) ? Number(value) : undefined;
  const exact = (Number(percent[1]) * total) / 100;
  return rounding === 'up' ? Math.ceil(exact) : Math.floor(exact);
}
