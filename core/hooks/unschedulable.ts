/** A hook whose Job gets no node waits until its deadline, and by default has none. */
import type { HookRun, MetricResult } from '../../crds/hook-run.ts';
import { isTerminal } from './phases.ts';
import { recordedStatus } from './recorded-status.ts';

const isUnschedulable = ({ phase, measurements }: MetricResult): boolean =>
  !isTerminal(phase) && measurements?.at(-1)?.unschedulable === true;

/** Undefined unless the run has such a Job. The text may enter a workflow history. */
export function describeUnschedulableJob(run: HookRun): string | undefined {
  if (isTerminal(run.status?.phase) || !run.status?.metricResults?.some(isUnschedulable)) return undefined;
  return `HookRun ${run.metadata.name} ${recordedStatus(run).metricResults?.find(isUnschedulable)?.message}`;
}
