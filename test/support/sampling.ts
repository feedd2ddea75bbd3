/** How the release gate divides cases between its seeds. */

/** This many successive seeds reach every case. */
export const ROTATION = 3;

/** Every third case. Of fewer than three cases, each seed still gets one. */
export function shareOf<T>(cases: readonly T[], seed: number): T[] {
  const period = Math.min(ROTATION, cases.length);
  return cases.filter((_, index) => index % period === seed % period);
}
