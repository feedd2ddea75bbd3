/**
 * What all backups do with their draft. restic does not upload data that its index has, even if the bucket has lost it.
 * So the files first become a draft, which no listing shows, and which is read back.
 */
import { AgentError } from '../agent-common/failure.ts';
import type { TaskContext } from './context.ts';
import { confirmAccess, findDamage, hasMetBadData } from './repository.ts';
import { EXIT, errorOf, type Restic, type ResticResult } from './restic.ts';

export const lockFlagOf = ({ limits }: TaskContext): string => `--retry-lock=${limits.lockMs}ms`;

export const timeFlag = (time: string): string =>
  `--time=${new Date(time).toISOString().replace('T', ' ').replace('Z', '')}`;

/** Returns the damage, if there is any. restic ends without an error at a subfolder that it cannot load: see `checkFolders`. */
export function readBack(snapshot: string, context: TaskContext): Promise<string | undefined> {
  // restic checks each chunk against its hash. The lock keeps another cluster's prune from moving the chunks meanwhile.
  return findDamage(context.restic, ['dump', lockFlagOf(context), '--target=/dev/null', snapshot, '/']);
}

/** For a failed `restic backup`. Returns the damage. @throws AgentError unless the index is damaged. */
export async function blameIndex(restic: Restic, result: ResticResult): Promise<string> {
  const hasBadIndex =
    result.code === EXIT.failed && hasMetBadData(await restic.attempt(['list', 'blobs', '--no-lock'], { maxBytes: 0 }));
  if (!hasBadIndex) throw errorOf(result);
  await confirmAccess(restic);
  return result.errors;
}

export const repositoryDamaged = (damage: string): AgentError =>
  new AgentError(
    'RepositoryDamaged',
    `Data that this backup needs is missing or damaged in the bucket. The repository verifies itself next, and a new backup then uploads that data again: ${damage}`,
  );
