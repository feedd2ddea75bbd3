/** Renders the stages of a Release, and the times at which they go on. */
import type { Release } from '../../crds/release/release.ts';
import type { ReleaseStatus, StageStatus } from '../../crds/release/status.ts';
import { formatAge, formatTable, formatTimeSince } from '../table.ts';

/** Empty before the first status. */
export function renderStages({ spec, status = {} }: Release, nowMs: number, width: number): string {
  const { stages = [] } = status;
  if (stages.length === 0) return '';
  const hasClusters = spec.stages.some(({ clusters }) => clusters !== undefined);
  const rows = stages.map((stage, index) => [
    ...[markOf(stage, status), String(index), stage.name, describeState(stage, status)],
    ...[`${stage.updated}/${stage.members}`, String(stage.updating), String(stage.failed)],
    formatTimeSince(stage.completionTime ?? stage.pauseStartTime ?? stage.startTime, nowMs),
    // The schema, which defines the name of the local cluster, is too slow to load for a constant.
    spec.stages.find(({ name }) => name === stage.name)?.clusters?.join(', ') ?? 'local',
  ]);
  const headings = ['', 'STEP', 'STAGE', 'STATE', 'UPDATED', 'UPDATING', 'FAILED', 'SINCE'];
  return formatTable(hasClusters ? [...headings, 'CLUSTERS'] : headings, rows, { width, overflow: ['CLUSTERS'] });
}

function markOf({ name, phase }: StageStatus, status: ReleaseStatus): string {
  if (phase === 'Passed') return '✔';
  if (name !== status.currentStage) return '·';
  return status.phase === 'Halted' || status.phase === 'Aborted' ? '✘' : '▶';
}

function describeState({ name, phase, hookFailure }: StageStatus, status: ReleaseStatus): string {
  if (name === status.currentStage && status.phase === 'Aborted') return 'Aborted';
  return phase === 'Hook' && hookFailure !== undefined ? 'Hook failed' : phase;
}

/** One line for a running or failed hook, for a timed pause, and for each stage whose windows are closed. */
export function describeWaits({ status = {} }: Release, nowMs: number): string[] {
  if (status.phase === 'Aborted') return [];
  const when = (time: string): string => `in ${formatAge(nowMs, Date.parse(time))}, at ${time}`;
  return (status.stages ?? []).flatMap(({ name, phase, hookRun, pauseEndTime, nextWindowTime }) => {
    if (phase === 'Hook' && hookRun) return [`Hook of stage ${name}: hookrun/${hookRun}`];
    if (phase === 'Pause' && pauseEndTime) return [`The pause of stage ${name} ends ${when(pauseEndTime)}`];
    const needsWindow = phase === 'Pending' || phase === 'Updating';
    return needsWindow && nextWindowTime ? [`The next window of stage ${name} opens ${when(nextWindowTime)}`] : [];
  });
}
