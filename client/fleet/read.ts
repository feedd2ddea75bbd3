/** Reads the fleet once. */
import type { KubernetesClient, Selection } from '../../kubernetes/client.ts';
import { type ApiError, isApiError } from '../../kubernetes/errors.ts';
import { COMMAND_TARGETS, type ResourceType, replicaSets } from '../../kubernetes/resource-types.ts';
import { type FleetObject, isInFleet, toRows } from './rows.ts';
import type { Row, TargetKind } from './types.ts';
import { troubleFirst } from './verdict.ts';

export const FLEET_KINDS: readonly TargetKind[] = [
  'GameDeployment',
  'GameStatefulSet',
  'Deployment',
  'Release',
  'ComputeNode',
];

export interface Fleet {
  /** Trouble first. */
  rows: Row[];
  forbiddenKinds: TargetKind[];
}

/** Leaves out the kinds that are not installed. @throws ApiError if the user may list none of the others. */
export async function readFleet(
  client: KubernetesClient,
  kinds: readonly TargetKind[],
  selection: Selection,
): Promise<Fleet> {
  const results = await Promise.all(kinds.map((kind) => readKind(client, kind, selection)));
  const refusal = results.find((result) => isApiError(result, 'forbidden'));
  if (refusal !== undefined && !results.some(Array.isArray)) throw refusal;
  return {
    rows: results.flatMap((result) => (Array.isArray(result) ? result : [])).sort(troubleFirst),
    forbiddenKinds: kinds.filter((_, index) => isApiError(results[index], 'forbidden')),
  };
}

async function readKind(client: KubernetesClient, kind: TargetKind, selection: Selection): Promise<Row[] | ApiError> {
  try {
    const { items } = await client.list(COMMAND_TARGETS[kind] as ResourceType<FleetObject>, selection);
    const objects = items.filter(isInFleet);
    const needsSets = kind === 'Deployment' && objects.length > 0;
    const sets = needsSets ? await client.list(replicaSets, { namespace: selection.namespace }) : undefined;
    return await toRows(objects, sets?.items);
  } catch (error) {
    if (isApiError(error, 'forbidden', 'notFound')) return error;
    throw error;
  }
}
