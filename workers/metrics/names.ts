/** The metric name prefixes and labels that the BCS operators use for each workload kind. */
import type { WorkloadKind } from '../../activities/workload/kinds.ts';
import type { GameStatefulSetStatus } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Labels } from './mode.ts';

type Gauges = Readonly<Record<string, keyof GameStatefulSetStatus>>;

const SHARED_GAUGES: Gauges = {
  replicas: 'replicas',
  ready_replicas: 'readyReplicas',
  available_replicas: 'availableReplicas',
  updated_replicas: 'updatedReplicas',
  updated_ready_replicas: 'updatedReadyReplicas',
};

/** `label` holds the workload name. `gauges` maps metric name suffixes to status fields. */
export const FAMILIES: Readonly<Record<WorkloadKind, { prefix: string; label: string; gauges: Gauges }>> = {
  GameDeployment: { prefix: 'bkbcs_gamedeployment_', label: 'gd', gauges: SHARED_GAUGES },
  GameStatefulSet: {
    prefix: 'bkbcs_gamestatefulset_',
    label: 'name',
    gauges: { ...SHARED_GAUGES, current_replicas: 'currentReplicas' },
  },
};

export const getMetricLabelNames = (kind: WorkloadKind): string[] => ['namespace', FAMILIES[kind].label];

interface WorkloadRef {
  kind: WorkloadKind;
  namespace?: string;
  name: string;
}

export const buildMetricLabels = ({ kind, namespace = '', name }: WorkloadRef): Labels => ({
  namespace,
  [FAMILIES[kind].label]: name,
});

export const getWorkloadMetricLabels = ({ kind, metadata }: Pick<GameWorkload, 'kind' | 'metadata'>): Labels =>
  buildMetricLabels({ kind, ...metadata });

/** The owner key of a workload in a `DurationSeries`. Unique within one kind. */
export const getSeriesOwnerKey = ({ metadata }: Pick<GameWorkload, 'metadata'>): string =>
  `${metadata.namespace}/${metadata.name}`;
