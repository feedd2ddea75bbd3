/** `--metrics-mode`. In the small mode, a metric keeps its name and loses the labels whose values users choose. */

export const METRICS_MODES = ['full', 'small'] as const;
export type MetricsMode = (typeof METRICS_MODES)[number];

export type Labels = Record<string, string>;

/** `namespace` is included, because some clusters have one for each workload. */
const OBJECT_LABELS: ReadonlySet<string> = new Set(['namespace', 'name', 'revision', 'gd', 'owner', 'metric', 'stage']);

export interface MetricDefinition {
  name: string;
  help: string;
  labelNames: string[];
}

export function defineMetric(mode: MetricsMode, definition: MetricDefinition): MetricDefinition {
  if (mode === 'full') return definition;
  const { name, help, labelNames } = definition;
  return {
    name,
    help: `${help} Aggregated over all objects, because --metrics-mode is small.`,
    labelNames: labelNames.filter((label) => !OBJECT_LABELS.has(label)),
  };
}

export function selectLabels(mode: MetricsMode, labels: Labels): Labels {
  if (mode === 'full') return labels;
  const selected: Labels = {};
  for (const label in labels) if (!OBJECT_LABELS.has(label)) selected[label] = labels[label]!;
  return selected;
}
