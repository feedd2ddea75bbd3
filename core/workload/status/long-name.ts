/** Describes a game workload whose workflow IDs are too long for Temporal on PostgreSQL or MySQL. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { ID_SUFFIX_LENGTH, MAX_WORKFLOW_ID_LENGTH, objectWorkflowId } from '../../util/workflow-id.ts';
import type { Finding } from './stalled.ts';

/** Reason of a Warning event, and of `Stalled` and `Ready=False` once the limit has stopped the workload. */
const NAME_TOO_LONG = 'NameTooLong';

/** Undefined if all workflow IDs of the workload fit. */
export function describeLongName({ kind, metadata }: Pick<GameWorkload, 'kind' | 'metadata'>): Finding | undefined {
  const { namespace = '', name } = metadata;
  const excess = objectWorkflowId(kind, namespace, name).length + ID_SUFFIX_LENGTH - MAX_WORKFLOW_ID_LENGTH;
  if (excess <= 0) return undefined;
  return {
    reason: NAME_TOO_LONG,
    message: `metadata.name has over ${name.length - excess} characters. Temporal on PostgreSQL or MySQL cannot run this workload's workflows, because it limits their IDs to ${MAX_WORKFLOW_ID_LENGTH} characters. On such a server, recreate the workload with a shorter name.`,
  };
}
