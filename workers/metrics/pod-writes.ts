/** Latency metrics for pod writes, named as in the BCS operators. */
import type { Registry } from 'prom-client';
import type { Stores } from '../../activities/ports.ts';
import { getCachedOwner, WORKLOAD_KINDS, type WorkloadKind, workloadStoreOf } from '../../activities/workload/kinds.ts';
import { ordinalOf } from '../../core/pods/ordinals.ts';
import { isTerminal } from '../../core/pods/predicates.ts';
import type { GameStatefulSetSpec } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { DurationSeries } from './duration-series.ts';
import type { Labels, MetricsMode } from './mode.ts';
import { FAMILIES, getMetricLabelNames, getSeriesOwnerKey, getWorkloadMetricLabels } from './names.ts';
import type { TimedWrite } from './write-timer.ts';

type PodWrite = 'create' | 'update' | 'delete';
type Series = Record<PodWrite, DurationSeries>;

export interface PodWriteMetrics {
  recordWrite(write: TimedWrite): void;
  /** Writes are not counted until this is called, because the owner of a pod is looked up in the stores. */
  watchStores(stores: Stores): void;
}

export function createPodWriteMetrics(registry: Registry, mode: MetricsMode): PodWriteMetrics {
  const series = Object.fromEntries(WORKLOAD_KINDS.map((kind) => [kind, createSeries(registry, mode, kind)]));
  let stores: Stores | undefined;
  return {
    recordWrite(write) {
      const kind = classifyPodWrite(write);
      if (kind === undefined || stores === undefined) return;
      // The watch can deliver a deletion before its response arrives.
      const pod = ('object' in write ? write.object : (stores.pods.get(write.ref) ?? write.response)) as
        | Pod
        | undefined;
      const workload = pod === undefined ? undefined : getCachedOwner(stores, pod);
      if (pod === undefined || workload === undefined) return;
      const status = write.isDone ? 'success' : 'failure';
      const labels = { ...getWorkloadMetricLabels(workload), status, ...getActionLabels(write, kind, workload, pod) };
      series[workload.kind]?.[kind].observe(getSeriesOwnerKey(workload), labels, write.seconds);
    },
    watchStores(watched) {
      stores = watched;
      for (const kind of WORKLOAD_KINDS) {
        workloadStoreOf(watched, kind).onChange(({ kind: change, object }) => {
          if (change === 'deleted')
            for (const each of Object.values(series[kind]!)) each.forget(getSeriesOwnerKey(object));
        });
      }
    },
  };
}

function createSeries(registry: Registry, mode: MetricsMode, kind: WorkloadKind): Series {
  const durations = (write: PodWrite, labelNames: string[]) =>
    new DurationSeries(registry, mode, {
      name: `${FAMILIES[kind].prefix}pod_${write}_duration_seconds`,
      help: `Latency of API requests that ${write} a pod of a ${kind}. ${describeLabels(kind, write)}`,
      labelNames: [...getMetricLabelNames(kind), 'status', ...labelNames],
    });
  const actionLabels = ['grace', 'action'];
  return {
    create: durations('create', []),
    update: durations('update', actionLabels),
    delete: durations('delete', actionLabels),
  };
}

const DELETE_ACTION_HELP: Record<WorkloadKind, string> = {
  GameDeployment: 'deletePod',
  GameStatefulSet:
    'forceDeletePod (unreachable node), recreatingFailedPod (Failed or Succeeded pod), rollingUpdate (will be recreated) or deletePod (scale-in)',
};

function describeLabels(kind: WorkloadKind, write: PodWrite): string {
  if (write === 'create') return 'status is success or failure.';
  const actions = write === 'update' ? 'inplaceUpdate or hotPatchUpdate' : DELETE_ACTION_HELP[kind];
  return `status is success or failure; grace is true if a lifecycle hook is configured to run first; action is ${actions}.`;
}

/** Only spec patches count as updates. Annotation and readiness gate patches are bookkeeping. */
function classifyPodWrite(write: TimedWrite): PodWrite | undefined {
  if (write.plural !== pods.plural || write.verb === 'replaceStatus') return undefined;
  if (write.verb !== 'patch') return write.verb;
  const isSpecPatch = write.subresource === undefined && write.patch.kind !== 'json' && 'spec' in write.patch.body;
  return isSpecPatch ? 'update' : undefined;
}

/** The `grace` label is true if a lifecycle hook is configured to run before this type of write. */
function getActionLabels(write: TimedWrite, kind: PodWrite, workload: GameWorkload, pod: Pod): Labels {
  const { spec } = workload;
  const preDeleteHook = spec.preDeleteUpdateStrategy?.hook ?? spec.players;
  if (kind === 'create') return {};
  if (kind === 'delete')
    return { grace: String(preDeleteHook !== undefined), action: getDeleteAction(write, workload, pod) };
  const hook = spec.preInplaceUpdateStrategy?.hook ?? preDeleteHook;
  return spec.updateStrategy?.type === 'HotPatchUpdate'
    ? { grace: 'false', action: 'hotPatchUpdate' }
    : { grace: String(hook !== undefined), action: 'inplaceUpdate' };
}

/** The BCS operators distinguish delete reasons only for GameStatefulSets. */
function getDeleteAction(write: TimedWrite, workload: GameWorkload, pod: Pod): string {
  if (workload.kind !== 'GameStatefulSet') return 'deletePod';
  if (write.verb === 'delete' && write.options.gracePeriodSeconds === 0) return 'forceDeletePod';
  if (isTerminal(pod)) return 'recreatingFailedPod';
  return hasDesiredOrdinal(workload.metadata.name, workload.spec, pod.metadata.name) ? 'rollingUpdate' : 'deletePod';
}

/** True if the pod's ordinal belongs to the desired replicas, so the pod will be recreated. */
function hasDesiredOrdinal(
  workloadName: string,
  { replicas = 1, reserveOrders = [] }: GameStatefulSetSpec,
  name: string,
): boolean {
  const ordinal = ordinalOf(workloadName, name);
  if (ordinal === undefined || reserveOrders.includes(ordinal)) return false;
  return ordinal - new Set(reserveOrders.filter((reserved) => reserved < ordinal)).size < replicas;
}
