/** The overview: one row for each workload, PlayerGuard, Release and VM. */

import type { KubernetesClient, Selection } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { namespaces, type ResourceType, replicaSets } from '../../../kubernetes/resource-types.ts';
import { typeOf } from '../../client/kinds.ts';
import { isInOverview, type OverviewObject, toRows } from '../../client/overview/rows.ts';
import { withFreshness } from '../../client/overview/stale-row.ts';
import type { OverviewPage, ProblemPage, Row, TargetKind } from '../protocol/pages.ts';
import { askFreshness } from './freshness.ts';
import { itemsOf } from './object-page.ts';
import type { Listing, Sources } from './sources.ts';

const POLL_MS = 5_000;

export async function buildOverview(
  sources: Sources,
  namespace: string | undefined,
  defaultNamespace: string | undefined,
): Promise<OverviewPage | ProblemPage | undefined> {
  const listings = {
    ...(await listMemberKinds(sources, { namespace })),
    Release: await listRows(sources, 'Release', { namespace }),
    PlayerGuard: await listRows(sources, 'PlayerGuard', { namespace }),
  };
  const entries = Object.entries(listings) as [TargetKind, Listing<Row>][];
  if (entries.some(([, { state }]) => state === 'loading')) return undefined;
  const forbidden = entries.filter(([, listing]) => listing.state === 'refused' && listing.reason === 'forbidden');
  if (forbidden.length > 0 && entries.every(([, { state }]) => state === 'refused')) {
    if (namespace !== undefined || defaultNamespace === undefined) return describeNoAccess(namespace);
    const narrowed = await buildOverview(sources, defaultNamespace, undefined);
    return narrowed?.type === 'overview' ? { ...narrowed, isNarrowed: true } : narrowed;
  }
  const rows = entries.flatMap(([, listing]) => itemsOf(listing));
  if (rows.length === 0 && namespace !== undefined) {
    const isMissing = sources.ask(`namespace/${namespace}`, (client) => isNamespaceMissing(client, namespace), POLL_MS);
    if (isMissing === undefined) return undefined;
    if (isMissing) return { type: 'problem', reason: 'notFound', message: `There is no namespace ${namespace}` };
  }
  return {
    type: 'overview',
    namespace,
    rows: Object.fromEntries(rows.map((row) => [`${row.kind}/${row.namespace}/${row.name}`, row])),
    forbiddenKinds: forbidden.map(([kind]) => kind),
    unverified: askFreshness(sources, namespace)?.unknown,
  };
}

/** False also if the user may not know. */
const isNamespaceMissing = (client: KubernetesClient, name: string): Promise<boolean> =>
  client.get(namespaces, { name }).then(
    () => false,
    (error: unknown) => isApiError(error, 'notFound'),
  );

/** The kinds that can be members of a Release. */
export async function listMemberKinds(
  sources: Sources,
  selection: Selection,
): Promise<Record<Exclude<TargetKind, 'Release' | 'PlayerGuard'>, Listing<Row>>> {
  return {
    GameDeployment: await listRows(sources, 'GameDeployment', selection),
    GameStatefulSet: await listRows(sources, 'GameStatefulSet', selection),
    Deployment: await listRows(sources, 'Deployment', selection),
    ComputeNode: await listRows(sources, 'ComputeNode', selection),
  };
}

async function listRows(sources: Sources, kind: TargetKind, selection: Selection): Promise<Listing<Row>> {
  const listing = sources.list(typeOf(kind) as ResourceType<OverviewObject>, selection);
  const freshness = askFreshness(sources, selection.namespace);
  if (listing.state !== 'ready') return listing;
  if (freshness === undefined) return { state: 'loading' };
  const objects = listing.data.filter(isInOverview);
  const toListing = (rows: Row[]): Listing<Row> => ({
    state: 'ready',
    data: rows.map((row, index) => withFreshness(row, objects[index]!, freshness)),
  });
  if (kind !== 'Deployment' || objects.length === 0) return toListing(await toCachedRows(objects));
  const sets = sources.list(replicaSets, { namespace: selection.namespace });
  return sets.state === 'ready' ? toListing(await toRows(objects, sets.data)) : sets;
}

/** Cached objects keep their identity while they are unchanged. Their rows then do too, so a patch need not compare them. */
const knownRows = new WeakMap<OverviewObject, Row>();

async function toCachedRows(objects: OverviewObject[]): Promise<Row[]> {
  const changed = objects.filter((object) => !knownRows.has(object));
  for (const [index, row] of (await toRows(changed)).entries()) knownRows.set(changed[index]!, row);
  return objects.map((object) => knownRows.get(object)!);
}

const describeNoAccess = (namespace: string | undefined): ProblemPage => ({
  type: 'problem',
  reason: 'forbidden',
  message:
    namespace === undefined
      ? 'You may not list workloads in all namespaces. Enter a namespace that you can read'
      : `You may not list and watch workloads in namespace ${namespace}. Enter another namespace, or ask for the role \`view\` there`,
});
