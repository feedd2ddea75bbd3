/** Judges a VM as a member of a Release, which restarts it if it has the condition RestartRequired. */
import type { Command } from '../../crds/command.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Judgment } from './types.ts';

export function judgeVm({ metadata, status }: ComputeNode, lastCommand: Command | undefined): Judgment {
  const isTrue = (wanted: string): boolean =>
    status?.conditions?.some(({ type, status: value }) => type === wanted && value === 'True') === true;
  const isStopped = status?.power?.state === 'Stopped';
  const base = { isAvailable: isStopped || isTrue('Ready'), isAborted: false };
  if (status?.observedGeneration !== metadata.generation) return { ...base, state: 'Pending' };
  const { phase = 'Pending', sequence = 0 } = lastCommand?.status ?? {};
  const isSent = lastCommand !== undefined && phase === 'Pending';
  const isRestarting = phase === 'Applied' && ((status?.power?.observedSequence ?? 0) < sequence || !base.isAvailable);
  if (isSent || isRestarting) return { ...base, state: 'Updating' };
  return { ...base, state: isTrue('RestartRequired') && !isStopped ? 'Waiting' : 'Current' };
}
