/**
 * Keeps a server's labels, in one patch: those of core/protection/labels.ts, the standard labels of core/pods/new-pod.ts if
 * it lacks them, the lock of a game workload's worlds, the keys of `backupOnStop`, and `not-reopened` if its pre-delete hook has run for a stop that did not come.
 */

import type { Ports } from '../../activities/ports.ts';
import { hasMissedStop } from '../../core/admission/missed-stop.ts';
import { isPlayerGuard } from '../../core/kinds.ts';
import { isNotReopened, NOT_REOPENED_LABEL } from '../../core/pods/hooked-game.ts';
import { preconditions } from '../../core/pods/in-place/patches.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { findMissingStandardLabels } from '../../core/pods/new-pod.ts';
import { mayHavePlayers } from '../../core/pods/player-state.ts';
import { isActive, revisionOf } from '../../core/pods/predicates.ts';
import { planGuardAnnotations, planLabels } from '../../core/protection/labels.ts';
import { planBackupKeys } from '../../core/restic/on-stop.ts';
import { planGameLock } from '../../core/workload/plan/volume-wait.ts';
import type { GameWorkload, WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { listRemovalRuns } from '../players/servers.ts';
import type { CachedServer, Duty } from './loop.ts';

/**
 * The admission server takes a pod out of the budget just before its eviction, and the leader must not put it back at once.
 * The writes that follow a claim also go first.
 */
const DELAY_MS = 1_500;

interface LabelPorts extends Pick<Ports, 'client' | 'stores' | 'nowMs'> {
  resultValidMs: number;
  hasBudget(workload: WorkloadOrGuard): boolean;
}

export const keepLabels = (ports: LabelPorts): Duty => ({
  failureMessage: 'failed to label a server; retrying',
  concurrency: 4,
  delayMs: DELAY_MS,
  hasWork: (server) =>
    Object.values(findChanges(ports, server)).some((keys = {}) => Array.isArray(keys) || Object.keys(keys).length > 0),
  async perform(server, signal) {
    const patch = mergePatch(preconditions(server.pod), { metadata: findChanges(ports, server) });
    await ports.client.patch(pods, server.pod.metadata, patch, { signal });
  },
});

function findChanges(
  { stores, nowMs, resultValidMs, hasBudget }: LabelPorts,
  server: CachedServer,
): { labels: object; annotations?: object; finalizers?: string[] } {
  const { pod, workload, node } = server;
  const surroundings = { workload, node, hasBudget: workload !== undefined && hasBudget(workload) };
  const labels = planLabels(pod, surroundings) ?? {};
  if (workload === undefined || !isActive(pod)) return { labels };
  if (isPlayerGuard(workload)) return { labels, annotations: planGuardAnnotations(pod, surroundings) };
  const runs = () => listRemovalRuns(stores, pod);
  const isMissed = hasMissedStop(pod, { listRemovalRuns: runs, resultValidMs, nowMs: nowMs() });
  const standard = findMissingStandardLabels(workload, pod.metadata.name, pod.metadata.labels);
  const reopened = isMissed !== isNotReopened(pod) && { [NOT_REOPENED_LABEL]: isMissed ? 'true' : null };
  const lock = planGameLock(pod, workload as GameWorkload, node);
  const { backupOnStop } = (workload as GameWorkload).spec;
  const backup = planBackupKeys(pod, backupOnStop, () => isStopPending(pod, workload as GameWorkload, runs));
  const annotations = { ...pickChanged(lock.annotations, pod.metadata.annotations), ...backup.annotations };
  return {
    ...backup,
    labels: { ...labels, ...standard, ...reopened, ...pickChanged(lock.labels, pod.metadata.labels), ...backup.labels },
    annotations: Object.keys(annotations).length > 0 ? annotations : undefined,
  };
}

/**
 * An abort updates the pods of the newest revision, so each pod counts during a rollout. Any other stop of an empty server
 * comes at once, and a backup before it would only delay the one after it.
 */
function isStopPending(pod: Pod, { status }: GameWorkload, listRuns: () => readonly unknown[]): boolean {
  const isOutdated = [status?.currentRevision, status?.updateRevision].some((name) => name !== revisionOf(pod));
  return isOutdated || (mayHavePlayers(pod) && (getMoveMark(pod) !== undefined || listRuns().length > 0));
}

function pickChanged(wanted: Record<string, string | null>, stored: Record<string, string> = {}): object | undefined {
  const changed = Object.entries(wanted).filter(([key, value]) => (stored[key] ?? null) !== value);
  return changed.length === 0 ? undefined : Object.fromEntries(changed);
}
