/** GameStatefulSet ordinals. A pod's name contains its ordinal. Ordinals in `reserveOrders` are skipped. */

export const ordinalPodName = (setName: string, ordinal: number): string => `${setName}-${ordinal}`;

const MAX_DIGITS = 9;

/** Parses the ordinal from a pod name. Undefined if the GameStatefulSet would never use the name, e.g. `lobby-007`. */
export function ordinalOf(setName: string, podName: string): number | undefined {
  const start = setName.length + 1;
  const digits = podName.length - start;
  const hasExtraDigits = digits > MAX_DIGITS || (digits > 1 && podName[start] === '0');
  if (digits < 1 || hasExtraDigits || podName[setName.length] !== '-' || !podName.startsWith(setName)) return undefined;
  let ordinal = 0;
  for (let at = start; at < podName.length; at += 1) {
    const digit = podName.charCodeAt(at) - 48;
    if (digit < 0 || digit > 9) return undefined;
    ordinal = ordinal * 10 + digit;
  }
  return ordinal;
}

/** The lowest `count` unreserved ordinals. For example, three pods with ordinal 1 reserved get 0, 2 and 3. */
export function firstOrdinals(count: number, reserved: ReadonlySet<number>): number[] {
  const ordinals: number[] = [];
  for (let ordinal = 0; ordinals.length < count; ordinal += 1) if (!reserved.has(ordinal)) ordinals.push(ordinal);
  return ordinals;
}

/** The last of `firstOrdinals`, without listing them. `count` must be at least 1. */
export function lastOrdinal(count: number, reserved: ReadonlySet<number>): number {
  let ordinal = count - 1;
  for (const skipped of [...reserved].sort((a, b) => a - b)) if (skipped >= 0 && skipped <= ordinal) ordinal += 1;
  return ordinal;
}
