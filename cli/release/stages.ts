/** Renders the stages of a Release, and the times at which they go on. */

import { formatAge } from '../../core/util/age.ts';
import { LOCAL_CLUSTER } from '../../crds/release/constants.ts';
import type { Release } from '../../crds/release/release.ts';
import type { ReleaseStatus, StageStatus } from '../../crds/release/status.ts';
import { formatTable, formatTimeSince } from '../table.ts';

/** Empty before the first status. */
export function renderStages({ spec, status = {} }: Release, nowMs: number, width: number): string {
  const { stages = [] } = status;
  if (stages.length === 0) return '';
  const hasClusters = spec.stages.some(({ clusters }) => clusters !== undefined);
  const rows = stages.map((stage, index) => [
    ...[markOf(stage, status), String(index), stage.name, describeState(stage, status)],
    ...[`${stage.updated}/${stage.members}`, String(stage.updating), String(stage.failed)],
    formatTimeSince(stage.completionTime ?? stage.pauseStartTime ?? stage.startTime, nowMs),
    spec.stages.find(({ name }) => name === stage.name)?.clusters?.join(', ') ?? LOCAL_CLUSTER,
  ]);
  const headings = ['', 'STEP', 'STAGE', 'STATE', 'UPDATED', 'UPDATING', 'FAILED', 'SINCE'];
  return formatTable(hasClusters ? [...headings, 'CLUSTERS'] : headings, rows, { width, overflow: ['CLUSTERS'] });
}

function markOf({ name, phase }: StageStatus, status: ReleaseStatus): string {
  if (phase === 'Passed') return '✔';
  if (name !== status.currentStage) return '·';
  return status.phase === 'Halted' || status.phase === 'Aborted' ? '✘' : '▶';
}

function describeState({ name, phase, hookFailure, nextWindowTime }: StageStatus, status: ReleaseStatus): string {
  if (name === status.currentStage && status.phase === 'Aborted') return 'Aborted';
  if (phase === 'Updating' && nextWindowTime !== undefined) return 'Window closed';
  return phase === 'Hook' && hookFailure !== undefined ? 'Hook failed' : phase;
}

/** Returns `message` with the time that is left, and a line for each hook, pause or window that it does not mention. */
export function describeWaits(message: string, { status = {} }: Release, nowMs: number): string[] {
  const lines = [message];
  const addTime = (subject: string, time: string): void => {
    const withTimeLeft = `${time} (in ${formatAge(nowMs, Date.parse(time))})`;
    if (message.includes(time)) lines[0] = message.replace(time, withTimeLeft);
    else lines.push(`${subject} at ${withTimeLeft}`);
  };
  const stages = status.phase === 'Aborted' ? [] : (status.stages ?? []);
  for (const { name, phase, hookRun, pauseEndTime, nextWindowTime } of stages) {
    if (phase === 'Hook' && hookRun && !message.includes(hookRun))
      lines.push(`Hook of stage ${name}: hookrun/${hookRun}`);
    if (phase === 'Pause' && pauseEndTime) addTime(`The pause of stage ${name} ends`, pauseEndTime);
    if (nextWindowTime) addTime(`The next window of stage ${name} opens`, nextWindowTime);
  }
  return lines;
}
