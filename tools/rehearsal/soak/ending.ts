/** After the load: waits until everything has settled, deletes it, and finds what remains. */
import { readFileSync } from 'node:fs';
import { COPY_LABEL } from '../../../core/config-maps/copies.ts';
import { ALLOCATOR_LEASE_NAMESPACE } from '../../../core/installation/allocator.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { Condition, KubernetesObject } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { scrapeController } from '../../bench/prometheus-text.ts';
import type { Operator } from '../../devstack/operator.ts';
import { MEMBER_SORTS, SORT_NAMES } from './mix.ts';
import { findTokens, type Names } from './names.ts';
import type { ProbeClient } from './probe-client.ts';
import type { Tenant } from './tenant.ts';
import { listWorkflows, OPEN } from './workflows.ts';

const WORKLOAD_TYPES = Object.values(types.COMMAND_TARGETS);
const OWNED_TYPES: types.ResourceType[] = [
  ...[types.pods, types.controllerRevisions, types.replicaSets, types.hookRuns, types.commands],
  ...[types.imageLoaders, types.computeDisks, types.persistentVolumeClaims, types.secrets],
];
/** The controller keeps a recent event, and a Command without an owner, for ten minutes. */
const LONGEST_TTL_MS = 12 * 60_000;

type Observed = KubernetesObject & { status?: { observedGeneration?: number; conditions?: Condition[] } };

function isSettled(object: Observed): boolean {
  if (object.status?.observedGeneration !== object.metadata.generation) return false;
  if (object.kind !== 'Deployment')
    return object.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true;
  const { spec, status } = object as Deployment;
  return [status?.replicas, status?.updatedReplicas, status?.availableReplicas].every((pods) => pods === spec.replicas);
}

async function listUnsettled({ cluster }: Operator): Promise<Observed[]> {
  const lists = await Promise.all(WORKLOAD_TYPES.map((type) => cluster.list(type)));
  return lists.flatMap(({ items }) => items as Observed[]).filter((object) => !isSettled(object));
}

export async function findUnsettled(operator: Operator): Promise<string[]> {
  return (await listUnsettled(operator)).map(({ kind, metadata, status }) => {
    const conditions = status?.conditions?.map((each) => `${each.type}=${each.status} (${each.reason})`) ?? [];
    return `${kind} ${metadata.namespace}/${metadata.name}: ${conditions.join(', ')}`;
  });
}

/** An aborted rollout waits for a person, and so does an action that a fault cut short. This is that person. */
export async function repairUnsettled(operator: Operator, tenants: readonly Tenant[]): Promise<void> {
  const unsettled = new Set(
    (await listUnsettled(operator)).map(({ metadata }) => `${metadata.namespace}/${metadata.name}`),
  );
  const isUnsettled = ({ namespace, name }: { namespace: string; name: string }): boolean =>
    unsettled.has(`${namespace}/${name}`);
  for (const tenant of tenants) {
    if ([tenant.release, ...MEMBER_SORTS.map((sort) => tenant.workload(sort))].some(isUnsettled))
      await tenant.startRelease();
    for (const sort of SORT_NAMES.filter((each) => !MEMBER_SORTS.includes(each))) {
      const workload = tenant.workload(sort);
      if (!isUnsettled(workload)) continue;
      // Rejected unless the VM is stopped or the rollout is paused.
      await tenant.command(workload, sort === 'vm' ? 'start' : 'resume').catch(() => {});
      if (sort !== 'vm') await tenant.setImage(workload);
    }
  }
}

/** A Command whose target was already gone has no owner. */
const isExpiring = ({ kind, metadata }: KubernetesObject): boolean =>
  kind === types.commands.kind &&
  metadata.ownerReferences === undefined &&
  Date.now() - Date.parse(metadata.creationTimestamp ?? '') < LONGEST_TTL_MS;

export async function findObjects({ cluster }: Operator, except: readonly string[]): Promise<string[]> {
  const lists = await Promise.all([
    ...[...WORKLOAD_TYPES, ...OWNED_TYPES].map((type) => cluster.list(type)),
    cluster.list(types.configMaps, { labelSelector: COPY_LABEL }),
    cluster.list(types.leases, { namespace: ALLOCATOR_LEASE_NAMESPACE }),
  ]);
  return lists
    .flatMap(({ items }) => items.filter((object) => !isExpiring(object)))
    .map(({ kind, metadata }) => `${kind} ${metadata.namespace}/${metadata.name}`)
    .filter((name) => !except.includes(name));
}

/** These two workflows belong to the cluster, not to a workload. */
export async function findOpenWorkflows({ temporal }: Operator): Promise<string[]> {
  const open = await listWorkflows(temporal, `${OPEN} AND WorkflowType NOT IN ('doorbell', 'writeCheck')`);
  return open.map(({ workflowId }) => workflowId);
}

export async function findMetricSeries(operator: Operator): Promise<string[]> {
  const series = (await scrapeController(operator)).map(({ name, labels }) => name + JSON.stringify(labels));
  return series.filter((each) => findTokens(each).length > 0);
}

/** Finds a leak that is too small to show in the size of the heap: a map entry for each deleted object, for example. */
export async function findNamesInHeap(
  probe: ProbeClient,
  names: Names,
  loadEndedAtMs: number,
): Promise<string[] | undefined> {
  const snapshots = (await probe.read(true)).map(({ snapshotPath = '' }) => readFileSync(snapshotPath, 'latin1'));
  return names.findDeleted(snapshots.join(), loadEndedAtMs - LONGEST_TTL_MS);
}
