/** Reads `status.migration`. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Migration } from '../../../crds/compute/migration.ts';

export const MIGRATION_IN_DOUBT = 'MigrationInDoubt';

export const hasEnded = ({ phase }: Migration): boolean => phase === 'Completed' || phase === 'Failed';

export function activeMigration({ status }: ComputeNode): Migration | undefined {
  return status?.migration === undefined || hasEnded(status.migration) ? undefined : status.migration;
}
