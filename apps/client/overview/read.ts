/** Reads the overview once. */

import type { KubernetesClient, Selection } from '../../../kubernetes/client.ts';
import { type ApiError, isApiError } from '../../../kubernetes/errors.ts';
import { type ResourceType, replicaSets } from '../../../kubernetes/resource-types.ts';
import { typeOf } from '../kinds.ts';
import { type Freshness, readFreshnessAndPlayers } from './freshness.ts';
import { isInOverview, type OverviewObject, toRows } from './rows.ts';
import { withFreshness } from './stale-row.ts';
import type { Row, TargetKind } from './types.ts';
import { troubleFirst } from './verdict.ts';

export interface Overview {
  /** Trouble first. */
  rows: Row[];
  /** Absent if any kind was read in all namespaces. */
  namespace?: string;
  /** Of an overview of all namespaces: the kinds that the user may list only in the fallback one. */
  narrowed?: { kinds: TargetKind[]; namespace: string };
  forbiddenKinds: TargetKind[];
  /** Why it is unknown whether the statuses are up to date. */
  unverified?: string;
}

/**
 * Leaves out the kinds that are not installed. A forbidden kind is read in the namespace `fallback` instead.
 * @throws ApiError if the user may list no kind.
 */
export async function readOverview(
  client: KubernetesClient,
  kinds: readonly TargetKind[],
  selection: Selection,
  fallback?: string,
): Promise<Overview> {
  const freshness = readFreshnessAndPlayers(client, selection.namespace);
  let narrowedFreshness: Promise<Freshness> | undefined;
  const results = await Promise.all(
    kinds.map(async (kind) => {
      const first = await readKind(client, kind, selection, freshness);
      const isNarrowed = fallback !== undefined && isApiError(first, 'forbidden');
      if (isNarrowed) narrowedFreshness ??= readFreshnessAndPlayers(client, fallback);
      const result = isNarrowed
        ? await readKind(client, kind, { ...selection, namespace: fallback }, narrowedFreshness!)
        : first;
      return { kind, isNarrowed, rows: Array.isArray(result) ? result : undefined, result };
    }),
  );
  const read = results.filter(({ rows }) => rows !== undefined);
  const forbidden = results.filter(({ result }) => isApiError(result, 'forbidden'));
  if (read.length === 0 && forbidden[0] !== undefined) throw forbidden[0].result;
  const narrowed = read.filter(({ isNarrowed }) => isNarrowed).map(({ kind }) => kind);
  const scope =
    fallback === undefined || narrowed.length === 0
      ? { namespace: selection.namespace }
      : narrowed.length === read.length
        ? { namespace: fallback }
        : { narrowed: { kinds: narrowed, namespace: fallback } };
  return {
    ...scope,
    rows: read.flatMap(({ rows = [] }) => rows).sort(troubleFirst),
    forbiddenKinds: forbidden.map(({ kind }) => kind),
    unverified: (await freshness).unknown,
  };
}

async function readKind(
  client: KubernetesClient,
  kind: TargetKind,
  selection: Selection,
  freshness: Promise<Freshness>,
): Promise<Row[] | ApiError> {
  try {
    const { items } = await client.list(typeOf(kind) as ResourceType<OverviewObject>, selection);
    const objects = items.filter(isInOverview);
    const needsSets = kind === 'Deployment' && objects.length > 0;
    const sets = needsSets ? await client.list(replicaSets, { namespace: selection.namespace }) : undefined;
    const [rows, known] = await Promise.all([toRows(objects, sets?.items), freshness]);
    return rows.map((row, index) => withFreshness(row, objects[index]!, known));
  } catch (error) {
    if (isApiError(error, 'forbidden', 'notFound')) return error;
    throw error;
  }
}
