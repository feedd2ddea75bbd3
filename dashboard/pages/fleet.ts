/** The fleet: one row for each workload, Release and VM. It reads no pods, so its cost does not depend on their number. */
import { ownedSets } from '../../client/workload/deployment-sets.ts';
import { hasCanaryAnnotation } from '../../core/deployment/forms.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { hasReleaseLabel } from '../../core/release/label.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { Selection } from '../../kubernetes/client.ts';
import {
  computeNodes,
  deployments,
  gameDeployments,
  gameStatefulSets,
  releases,
  replicaSets,
} from '../../kubernetes/resource-types.ts';
import type { FleetPage, ProblemPage, Row, TargetKind } from '../protocol/pages.ts';
import { itemsOf } from './object-page.ts';
import { toReleaseRow } from './release/row.ts';
import type { Listing, Sources } from './sources.ts';
import { toVmRow } from './vm/row.ts';
import { fromDeployment, fromGameWorkload } from './workload/rollout.ts';
import { toWorkloadRow } from './workload/row.ts';

/** A row, with what a Release's stage selects it by. */
export interface LabeledRow {
  row: Row;
  labels: Record<string, string>;
}

export async function buildFleet(
  sources: Sources,
  namespace: string | undefined,
  defaultNamespace: string | undefined,
): Promise<FleetPage | ProblemPage | undefined> {
  const listings = {
    ...(await listMemberKinds(sources, { namespace })),
    Release: await toRows(sources.list(releases, { namespace }), toReleaseRow),
  };
  const entries = Object.entries(listings) as [TargetKind, Listing<LabeledRow>][];
  if (entries.some(([, { state }]) => state === 'loading')) return undefined;
  const forbidden = entries.filter(([, listing]) => listing.state === 'refused' && listing.reason === 'forbidden');
  if (forbidden.length > 0 && entries.every(([, { state }]) => state === 'refused')) {
    if (namespace !== undefined || defaultNamespace === undefined) return describeNoAccess(namespace);
    const narrowed = await buildFleet(sources, defaultNamespace, undefined);
    return narrowed?.type === 'fleet' ? { ...narrowed, isNarrowed: true } : narrowed;
  }
  const rows = entries.flatMap(([, listing]) => itemsOf(listing).map(({ row }) => row));
  return {
    type: 'fleet',
    namespace,
    rows: Object.fromEntries(rows.map((row) => [`${row.kind}/${row.namespace}/${row.name}`, row])),
    forbiddenKinds: forbidden.map(([kind]) => kind),
  };
}

/** The kinds that can be members of a Release. */
export async function listMemberKinds(
  sources: Sources,
  selection: Selection,
): Promise<Record<Exclude<TargetKind, 'Release'>, Listing<LabeledRow>>> {
  const listGameWorkloads = (type: typeof gameDeployments | typeof gameStatefulSets): Promise<Listing<LabeledRow>> =>
    toRows(sources.list<GameWorkload>(type, selection), (each) => toWorkloadRow(fromGameWorkload(each), sources.nowMs));
  return {
    GameDeployment: await listGameWorkloads(gameDeployments),
    GameStatefulSet: await listGameWorkloads(gameStatefulSets),
    Deployment: await listDeployments(sources, selection),
    ComputeNode: await toRows(sources.list(computeNodes, selection), (vm) => toVmRow(vm, sources.nowMs)),
  };
}

/** Most Deployments of a cluster have nothing to do with Holdfast, so only those with a canary or a Release are shown. */
async function listDeployments(sources: Sources, selection: Selection): Promise<Listing<LabeledRow>> {
  const listing = sources.list(deployments, selection);
  if (listing.state !== 'ready') return listing;
  const shown = listing.data.filter((each) => hasCanaryAnnotation(each) || hasReleaseLabel(each));
  if (shown.length === 0) return { state: 'ready', data: [] };
  const sets = sources.list(replicaSets, { namespace: selection.namespace });
  if (sets.state !== 'ready') return sets;
  const byOwner = Map.groupBy(
    sets.data,
    ({ metadata }) => metadata.ownerReferences?.find((each) => each.controller)?.uid,
  );
  return await toRows({ state: 'ready', data: shown }, async (deployment) => {
    const rollout = await fromDeployment(deployment, ownedSets(deployment, byOwner.get(deployment.metadata.uid) ?? []));
    return toWorkloadRow(rollout, sources.nowMs);
  });
}

async function toRows<T extends KubernetesObject>(
  listing: Listing<T>,
  toRow: (object: T) => Row | Promise<Row>,
): Promise<Listing<LabeledRow>> {
  if (listing.state !== 'ready') return listing;
  const data: LabeledRow[] = [];
  for (const object of listing.data) {
    const { labels = {} } = object.metadata;
    try {
      data.push({ row: await toRow(object), labels });
    } catch (error) {
      data.push({ row: toUnreadableRow(object, error), labels });
    }
  }
  return { state: 'ready', data };
}

/** An object that was stored under an older CRD can have any shape, and must not take the other rows with it. */
const toUnreadableRow = ({ kind, metadata: { namespace = '', name } }: KubernetesObject, error: unknown): Row => ({
  ...{ kind: kind as TargetKind, namespace, name, detail: '' },
  status: { tone: 'failed', label: 'Unreadable', message: `Its fields are not as expected: ${formatErrorLine(error)}` },
});

const describeNoAccess = (namespace: string | undefined): ProblemPage => ({
  type: 'problem',
  reason: 'forbidden',
  message:
    namespace === undefined
      ? 'You may not list workloads in all namespaces. Enter a namespace that you can read'
      : `You may not list and watch workloads in namespace ${namespace}. Enter another namespace, or ask for the role \`view\` there`,
});
