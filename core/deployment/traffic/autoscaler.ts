/**
 * A HorizontalPodAutoscaler multiplies each metric's ratio to its target by the pods of all revisions. That is right for
 * CPU, which more pods share. Memory does not fall with more pods, so the canary alone raises `replicas`. If both revisions
 * followed, it would rise again, up to `maxReplicas`.
 */
import type { Autoscaler, Metric, MetricSource } from '../../../crds/autoscaler.ts';
import { canonicalQuantity } from '../../util/quantity.ts';

/** The autoscaler's default. Within it, a metric asks for no change. */
const TOLERANCE = 1.1;

export interface Reading {
  /** The current value divided by the target. NaN if the autoscaler has no reading. */
  ratio: number;
  /** More pods lower the value. */
  isShared: boolean;
}

export const scalesDeployment = ({ spec }: Autoscaler, name: string): boolean =>
  spec?.scaleTargetRef?.kind === 'Deployment' && spec.scaleTargetRef.name === name;

const sourceOf = (metric: Metric | undefined): MetricSource | undefined =>
  metric?.resource ?? metric?.containerResource ?? metric?.pods ?? metric?.object ?? metric?.external;

const amountOf = (quantity: unknown): number => Number.parseFloat(String(canonicalQuantity(quantity)));

export const listReadings = ({ spec, status }: Autoscaler): Reading[] =>
  (spec?.metrics ?? []).map((metric, index) => {
    const { name, target = {} } = sourceOf(metric) ?? {};
    const { current = {} } = sourceOf(status?.currentMetrics?.[index]) ?? {};
    const field = (['averageUtilization', 'averageValue'] as const).find((each) => each in target) ?? 'value';
    return {
      ratio: amountOf(current[field]) / amountOf(target[field]),
      isShared: name !== 'memory' && field !== 'value',
    };
  });

/**
 * The size up to which a revision follows a higher `replicas`. It is infinite unless the autoscaler's readings show that
 * only the number of pods is behind the rise. `pods` counts those of all revisions.
 */
export function findGrowthLimit(autoscaler: Autoscaler, replicas: number, pods: number): number {
  const readings = listReadings(autoscaler);
  const shared = readings.filter(({ isShared, ratio }) => isShared && Number.isFinite(ratio));
  const unshared = readings.filter(({ isShared }) => !isShared);
  // With a broken metric, people scale by hand. A metric under its target never asks for more pods than there are.
  const isByHand = shared.length + unshared.length < readings.length && replicas > pods;
  const isInflated = !isByHand && unshared.length > 0 && unshared.every(({ ratio }) => ratio <= TOLERANCE);
  if (!isInflated) return Number.POSITIVE_INFINITY;
  // The autoscaler writes `replicas` first, and then the readings that led to it.
  const current = autoscaler.status?.desiredReplicas === replicas ? shared : [];
  return Math.max(autoscaler.spec?.minReplicas ?? 1, ...current.map(({ ratio }) => Math.ceil(ratio * pods)));
}
