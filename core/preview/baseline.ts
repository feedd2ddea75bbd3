/** Compares a preview with its baseline, which is what would happen without the apply. */
import type { PodGroup, WorkloadPreview } from './types.ts';

type Steps = Pick<WorkloadPreview, 'steps'>;

const listScaleIns = ({ steps }: Steps): PodGroup[] =>
  steps.flatMap(({ pods }) => pods).filter(({ action }) => action === 'scaleIn');

const isSuspended = ({ steps }: Steps): boolean => steps.some(({ waitsFor }) => waitsFor?.includes('Suspended'));

/** The pods that a scale-in deletes anyway. An apply that ends a suspension or changes the hook does delete them. */
export function countEarlierScaleIn(baseline: Steps, preview: Steps): number {
  if (isSuspended(baseline) && !isSuspended(preview)) return 0;
  const keysOf = (steps: Steps): string[] =>
    listScaleIns(steps).flatMap(({ pods, hookBefore }) => pods.map((pod) => `${pod}/${hookBefore}`));
  const earlier = new Set(keysOf(baseline));
  return keysOf(preview).filter((key) => earlier.has(key)).length;
}
