/** Canonicalizes Kubernetes quantities (`500m`, `0.5`, `1Gi`, `1e3`), so that equal amounts compare equal. */

const QUANTITY = /^([+-]?)(\d*)(?:\.(\d*))?(?:([eE])([+-]?\d+)|([numkMGTPE]|[KMGTPE]i))?$/;
const DECIMAL_EXPONENT: Record<string, number> = { n: -9, u: -6, m: -3, k: 3, M: 6, G: 9, T: 12, P: 15, E: 18 };
const BINARY_POWER: Record<string, bigint> = { Ki: 1n, Mi: 2n, Gi: 3n, Ti: 4n, Pi: 5n, Ei: 6n };
/** The API server rounds anything finer than nano precision up. */
const NANO_DIGITS = 9;
/** Quantities with larger exponents are unrealistic and are left unchanged. */
const MAX_EXPONENT = 40;

/**
 * Returns the amount in billionths, as a decimal string with the suffix `n`. An invalid quantity is returned unchanged,
 * so that different invalid values stay different. The API server rejects them later.
 */
export function canonicalQuantity(value: unknown): unknown {
  if (typeof value !== 'string' && typeof value !== 'number') return value;
  const match = QUANTITY.exec(String(value));
  if (match === null) return value;
  const [, sign = '', whole = '', fraction = '', , exponent, suffix = ''] = match;
  const power = exponent === undefined ? (DECIMAL_EXPONENT[suffix] ?? 0) : Number(exponent);
  if (whole + fraction === '' || Math.abs(power) > MAX_EXPONENT) return value;
  const mantissa = BigInt(whole + fraction) * 1024n ** (BINARY_POWER[suffix] ?? 0n);
  const nanos = scaleRoundingUp(mantissa, power + NANO_DIGITS - fraction.length);
  return `${sign === '-' && nanos !== 0n ? '-' : ''}${nanos}n`;
}

/** Negative if `left` is less, and NaN if either is no quantity. */
export function compareQuantities(left: unknown, right: unknown): number {
  const [a, b] = [left, right].map((each) => /^(-?\d+)n$/.exec(String(canonicalQuantity(each)))?.[1]);
  return a === undefined || b === undefined ? Number.NaN : Number(BigInt(a) - BigInt(b));
}

function scaleRoundingUp(mantissa: bigint, exponent: number): bigint {
  if (exponent >= 0) return mantissa * 10n ** BigInt(exponent);
  const divisor = 10n ** BigInt(-exponent);
  return (mantissa + divisor - 1n) / divisor;
}
