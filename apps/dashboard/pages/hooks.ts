/** HookRuns as cards with a plot for each metric. */

import { isBackgroundRun } from '../../../core/hooks/background.ts';
import { countMeasurements } from '../../../core/hooks/metric-result.ts';
import { getLifecycleHookType } from '../../../core/hooks/new-hook-run.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { isControlledBy } from '../../../core/util/ownership.ts';
import { printable } from '../../../core/util/printable.ts';
import { truncateText } from '../../../core/util/truncate.ts';
import {
  ATTEMPT_LABEL,
  CANARY_STEP_LABEL,
  INSTANCE_LABEL,
  WORKLOAD_REVISION_LABEL,
} from '../../../core/well-known-keys.ts';
import type { HookRun, Measurement, MetricResult } from '../../../crds/hook-run.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Metric } from '../../../crds/metric.ts';
import { describeQuery } from '../../client/hooks/query.ts';
import type { HookCard, MetricPlot, Point } from '../protocol/hook-card.ts';
import { badgeOf } from './badges.ts';

const MAX_CARDS = 8;
const MAX_TEXT_LENGTH = 200;
const LIFECYCLE_TITLES = { predelete: 'Before stopping', preinplace: 'Before updating', postinplace: 'After updating' };

const NUMBER = String.raw`-?\d+(?:\.\d+)?(?:e[-+]?\d+)?`;
/** A number, a quoted number, or the Prometheus vector of one. */
const NUMERIC_VALUE = new RegExp(String.raw`^\[?"?(${NUMBER})"?\]?$`, 'i');
const COMPARISON = new RegExp(String.raw`^(?:as(?:Float|Int)\()?result(?:\[0\])?\)?\s*(?:[<>]=?|[=!]=)\s*(${NUMBER})$`);

/** The runs that `owner` controls: those that still measure, then the newest. */
export const toHookCards = (runs: readonly HookRun[], owner: KubernetesObject, findTitle = titleOf): HookCard[] =>
  runs
    .filter((run) => isControlledBy(run, owner.metadata))
    .sort(
      (a, b) =>
        Number(hasEnded(a)) - Number(hasEnded(b)) ||
        createdAtOf(b).localeCompare(createdAtOf(a)) ||
        b.metadata.name.localeCompare(a.metadata.name),
    )
    .slice(0, MAX_CARDS)
    .map((run) => toCard(run, findTitle(run)));

const hasEnded = ({ status }: HookRun): boolean => isTerminal(status?.phase);

const createdAtOf = ({ metadata, status }: HookRun): string => status?.startedAt ?? metadata.creationTimestamp ?? '';

function titleOf(run: HookRun): string {
  const labels = run.metadata.labels ?? {};
  const lifecycle = getLifecycleHookType(run);
  // The attempt of a pod's hook is a resourceVersion, and counts nothing.
  if (lifecycle !== undefined) return `${LIFECYCLE_TITLES[lifecycle]} pod ${labels[INSTANCE_LABEL]}`;
  const attempt = Number(labels[ATTEMPT_LABEL]) > 1 ? `, attempt ${labels[ATTEMPT_LABEL]}` : '';
  const place = isBackgroundRun(run) ? 'Background hook' : `Step ${labels[CANARY_STEP_LABEL]}`;
  return `${place} of ${labels[WORKLOAD_REVISION_LABEL]}${attempt}`;
}

function toCard({ metadata, spec, status = {} }: HookRun, title: string): HookCard {
  const resultOf = ({ name }: Metric): MetricResult =>
    status.metricResults?.find((result) => result.name === name) ?? { name, phase: 'Pending' };
  return {
    name: metadata.name,
    title,
    badge: badgeOf(status.phase ?? 'Pending'),
    message: printable(status.message) || undefined,
    startedAt: status.startedAt,
    metrics: spec.metrics.map((metric) => ({
      ...toPlot(metric, resultOf(metric)),
      query: describeQuery({ spec }, metric),
    })),
  };
}

function toPlot({ successCondition, failureCondition }: Metric, result: MetricResult): MetricPlot {
  const conditions = [successCondition, failureCondition].flatMap((each) => each?.split(/&&|\|\|/) ?? []);
  return {
    name: printable(result.name),
    badge: badgeOf(result.phase),
    rules: [
      ...(successCondition ? [`Succeeds if \`${shorten(successCondition)}\``] : []),
      ...(failureCondition ? [`Fails if \`${shorten(failureCondition)}\``] : []),
    ],
    thresholds: [...new Set(conditions.flatMap((each) => findNumber(COMPARISON, each) ?? []))],
    measured: countMeasurements(result),
    points: (result.measurements ?? []).flatMap(toPoint),
  };
}

function toPoint({ phase, finishedAt, value, message }: Measurement): Point | [] {
  if (finishedAt === undefined) return [];
  return {
    time: finishedAt,
    verdict: phase,
    value: shorten(value) || undefined,
    number: findNumber(NUMERIC_VALUE, value ?? ''),
    message: shorten(message) || undefined,
  };
}

function findNumber(pattern: RegExp, text: string): number | undefined {
  const number = Number(pattern.exec(text.trim().slice(0, MAX_TEXT_LENGTH))?.[1]);
  return Number.isFinite(number) ? number : undefined;
}

const shorten = (text: string | undefined): string => truncateText(printable(text), MAX_TEXT_LENGTH);
