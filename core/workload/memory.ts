/** The recent decisions of a workload workflow, which behind.ts compares with those in the status. */
import type { Sequences } from '../../crds/workload-status.ts';
import { rememberSequence } from '../util/sequences.ts';
import type { WorkloadState } from './state.ts';

/** What a workload workflow knows. */
export interface WorkloadMemory {
  sequences: number[];
  stableRevision: string;
  generation: number;
}

/** A workflow without a decision has lost any that the object has. */
const NO_DECISION = [0];

/** Returns undefined for a new workflow, which takes its state from the object. */
export const memoryOf = ({ stableRevision, handled, sequences }: WorkloadState): WorkloadMemory | undefined =>
  stableRevision === ''
    ? undefined
    : { sequences: sequences?.known ?? NO_DECISION, stableRevision, generation: handled.generation };

/** The answer to the query `memory`. */
export interface QueriedMemory extends WorkloadMemory {
  /** The number of the latest command for lifecycle hooks. */
  command?: number;
  /** Until its first report, a run does not know which hooks have failed. */
  hasReported?: boolean;
}

export function queryMemoryOf(state: WorkloadState): QueriedMemory | undefined {
  const memory = memoryOf(state);
  return memory && { ...memory, command: state.sequences?.latest.command, hasReported: state.sent.shown !== '' };
}

export function adoptSequences(state: WorkloadState, stored: Sequences | undefined): void {
  const known = Object.values(stored ?? {});
  if (known.length > 0) state.sequences = { known, latest: { ...stored } };
}

export function recordSequence(state: WorkloadState, source: keyof Sequences, sequence: number): void {
  const { known = NO_DECISION, latest } = state.sequences ?? {};
  state.sequences = { known: rememberSequence(known, sequence), latest: { ...latest, [source]: sequence } };
}
