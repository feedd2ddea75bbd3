/** Follows backups and restores of claims in the terminal, and says how each can be undone or repeated. */
import type { Command } from 'commander';
import { UserFacingError } from '../../../core/errors.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import { isHalfRestored } from '../../../core/restic/claim-lock.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { describeProgress, followBackups, hasSucceeded } from '../../client/worlds/stop.ts';

export interface WaitFlags {
  timeout?: string;
  wait: boolean;
}

export const DEFAULT_TIMEOUT = '1h';
const INTERRUPTED = 130;

export const addWaitOptions = (command: Command, prefix = ''): Command =>
  command
    .option('--timeout <duration>', `${prefix}how long to wait; 0 waits without limit (default: ${DEFAULT_TIMEOUT})`)
    .option('--no-wait', `${prefix}exit as soon as the request is stored`);

export const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** `repeat` is the command that tries again. @throws UserFacingError unless all succeed in time. */
export async function waitForBackups(
  client: KubernetesClient,
  backups: readonly ComputeNodeBackup[],
  { timeoutMs, repeat }: { timeoutMs: number; repeat: string },
): Promise<readonly ComputeNodeBackup[]> {
  const goesOn = `It goes on without this command. To see how far it is: holdfast get backups -n ${backups[0]?.metadata.namespace}`;
  const onInterrupt = (): void => {
    process.stderr.write(`\nholdfast: Interrupted. ${goesOn}\n`);
    process.exit(INTERRUPTED);
  };
  process.once('SIGINT', onInterrupt);
  const ended = await followBackups(client, backups, { timeoutMs, onProgress: (line) => print(`  ${line}`) }).finally(
    () => process.off('SIGINT', onInterrupt),
  );
  for (const { spec } of ended.filter(hasSucceeded))
    print(`persistentvolumeclaim/${spec.claim} ${spec.restore ? `restored from ${spec.restore.backup}` : 'backed up'}`);
  const problems = ended.filter((each) => !hasSucceeded(each));
  if (problems.length === 0) return ended;
  const lines = problems.flatMap((each) => [describeProgress(each), ...describeRemains(each)]);
  throw new UserFacingError(
    [...lines, problems.every(isSettled) ? `To try again: ${repeat}` : `The time is up. ${goesOn}`].join('\n'),
  );
}

export const undoCommand = ({ metadata }: ComputeNodeBackup): string =>
  `holdfast restore ${metadata.name} -n ${metadata.namespace}`;

function describeRemains(backup: ComputeNodeBackup): string[] {
  if (!isSettled(backup) || !backup.spec.restore) return [];
  if (backup.status?.restore?.startedAt === undefined) return ['This attempt has changed no file.'];
  const undo = backup.status?.snapshot ? [`To undo it: ${undoCommand(backup)}`] : [];
  return [`The claim is half restored, and ${isHalfRestored(backup) ? 'stays locked' : 'has no lock'}.`, ...undo];
}
