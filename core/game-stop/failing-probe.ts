/** The only evidence that nobody plays on a running game that gives no count. See docs/adr/0054-player-counts.md. */
import type { Pod } from '../../crds/kubernetes.ts';
import { hasReachedGame } from '../hooks/unanswered.ts';
import { getUnrecordedUntilMs, SILENT_AFTER_MS } from '../players/label.ts';
import { containerStatusOf, runningContainers } from '../pods/containers.ts';
import { classifyContainers, isAnyRunning, startedAtMs } from '../pods/game-containers.ts';
import { getMoveMark } from '../pods/marks.ts';
import { playerStateOf, playersSinceMs, wasEmpty } from '../pods/player-state.ts';
import { conditionOf } from '../pods/predicates.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import type { Stop } from './types.ts';

/** The kubelet may report a restart only after the new container has started. */
const REPORT_DELAY_MS = 5_000;

/** From when the game's failing probe lets the stop go on. Undefined if it never will, as things stand. */
export function getProbeFailedAtMs(stop: Pick<Stop, 'pod' | 'workload' | 'isNodeReady' | 'run'>): number | undefined {
  const { pod, workload, isNodeReady } = stop;
  if (!isNodeReady || !(playerStateOf(pod) === 'starting' || wasEmpty(pod))) return undefined;
  const games = classifyContainers(pod, workload).possible.filter((name) => isAnyRunning(pod, [name]));
  const unready = runningContainers(pod.spec).filter(({ name }) => containerStatusOf(pod, name)?.ready !== true);
  const probes = unready.flatMap(({ name, startupProbe, readinessProbe }) => {
    const probe = containerStatusOf(pod, name)?.started === false ? startupProbe : readinessProbe;
    return games.includes(name) && probe !== undefined ? [fieldsOf(probe)] : [];
  });
  // Unlike `Ready`, this condition ignores readiness gates.
  const { status, lastTransitionTime } = conditionOf(pod, 'ContainersReady') ?? {};
  if (games.length === 0 || probes.length < games.length || status !== 'False') return undefined;
  const [unreadyMs, startedMs] = [parseTimestampMs(lastTransitionTime) || 0, startedAtMs(pod, games)];
  // That time may be another container's. Then only the threshold shows that more than one probe has failed.
  if (unready.length > 1 && probes.some(({ failureThreshold }) => failureThreshold === 1)) return undefined;
  const hasNeverPassed = unready.length === 1 && unreadyMs <= startedMs + REPORT_DELAY_MS;
  if (!hasNeverPassed && mayBeDrained(pod, stop.run)) return undefined;
  const delayMs = 1000 * Math.max(...probes.map(({ initialDelaySeconds = 0 }) => Number(initialDelaySeconds)));
  const answeredMs = playerStateOf(pod) === 'starting' ? getUnrecordedUntilMs(pod, games) : 0;
  return Math.max(unreadyMs, startedMs + delayMs, playersSinceMs(pod), answeredMs) + SILENT_AFTER_MS;
}

/** A hook that has reached the game may make its probe fail, to keep new players out. */
function mayBeDrained(pod: Pod, run: Stop['run']): boolean {
  const mark = getMoveMark(pod);
  const isOtherStop = mark !== undefined && mark.hookRun !== run?.hookRun?.metadata.name;
  if (isOtherStop && !mark.onlyWaits && mark.afterHook !== 'bypassed') return true;
  if (run?.kind === 'wait') return run.afterHook === 'passed' || run.afterHook === 'skipped';
  return hasReachedGame(run?.hookRun);
}
