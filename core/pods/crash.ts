/** Finds the exits of a pod's containers that its current revision has to answer for. */

import type { ContainerState, ContainerStatus, Pod } from '../../crds/kubernetes.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { runningContainers, terminationGraceSecondsOf } from './containers.ts';
import { KUBELET_MARGIN_MS } from './in-place/completion.ts';
import { getRelabeledAtMs } from './in-place/running-since.ts';
import { imagePatchOf } from './in-place/state.ts';
import { getMoveMark } from './marks.ts';
import { ownSpecOf } from './own-containers.ts';
import { conditionOf, deletionRequestedAtMs } from './predicates.ts';

export interface Crash {
  message: string;
  endedAtMs: number;
}

export type ContainerExit = NonNullable<ContainerState['terminated']>;

/** The kubelet has lost track of the container, as after a reboot of its node. */
export const UNKNOWN_EXIT_REASONS: readonly (string | undefined)[] = ['Unknown', 'ContainerStatusUnknown'];

/** What a pod did before an in-place update says nothing about its new image. */
export const updatedAtMs = (pod: Pod): number => parseTimestampMs(imagePatchOf(pod)?.updateTimestamp) || 0;

/** A standard kubelet restarts a hot-patched container: SIGTERM or SIGKILL ends it within its grace period. */
function mayBeStoppedByPatch(pod: Pod, { exitCode, reason, finishedAt }: ContainerExit): boolean {
  const untilMs = updatedAtMs(pod) + 1000 * terminationGraceSecondsOf(pod.spec) + KUBELET_MARGIN_MS;
  return (exitCode === 143 || exitCode === 137) && reason !== 'OOMKilled' && parseTimestampMs(finishedAt) <= untilMs;
}

/** How the container last ended, unless that was before an update of the pod, or the update stopped it. */
export function findLastExit(pod: Pod, { name, state, lastState }: ContainerStatus): ContainerExit | undefined {
  const exit = state?.terminated ?? lastState?.terminated;
  const patch = imagePatchOf(pod);
  if (exit === undefined || parseTimestampMs(exit.finishedAt) <= getRelabeledAtMs(pod)) return undefined;
  if (patch === undefined) return exit;
  const replaced = patch.isHot && !mayBeStoppedByPatch(pod, exit) ? undefined : patch.lastContainerStatuses[name];
  const sinceUpdateMs = parseTimestampMs(replaced ? exit.startedAt : exit.finishedAt) - updatedAtMs(pod);
  // Timestamps are whole seconds, and the new container can start in that of the patch.
  const isNewContainer = replaced?.containerID !== undefined && exit.containerID !== replaced.containerID;
  return sinceUpdateMs > 0 || (sinceUpdateMs === 0 && isNewContainer) ? exit : undefined;
}

/** When a deletion or an eviction began to stop the pod. */
function getStoppedAtMs(pod: Pod): number {
  const disruption = conditionOf(pod, 'DisruptionTarget');
  const times = [
    deletionRequestedAtMs(pod),
    parseTimestampMs(disruption?.status === 'True' ? disruption.lastTransitionTime : undefined),
  ];
  return Math.min(...times.filter((atMs) => !Number.isNaN(atMs)));
}

/**
 * The latest exit with an error that nobody caused. Code 0 is none, because some games exit after each match.
 * `spec` has the containers of the template: an injected sidecar is no part of the revision.
 */
export function findCrash(pod: Pod, spec = ownSpecOf(pod)): Crash | undefined {
  // The hook before a deletion or an update may stop the game.
  if (getMoveMark(pod) !== undefined) return undefined;
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const crashes = [...containerStatuses, ...initContainerStatuses].flatMap((status) => {
    const exit = findLastExit(pod, status);
    if (!exit?.exitCode || UNKNOWN_EXIT_REASONS.includes(exit.reason)) return [];
    // The kubelet's last request moves `deletionTimestamp` past the exits that the deletion has caused.
    if (pod.metadata.deletionGracePeriodSeconds === 0 && exit === status.state?.terminated) return [];
    const endedAtMs = parseTimestampMs(exit.finishedAt);
    const isOwn = runningContainers(spec).some(({ name }) => name === status.name);
    const message = `container ${status.name} of pod ${pod.metadata.name} crashed with exit code ${exit.exitCode} (${exit.reason ?? 'Error'})`;
    return isOwn && endedAtMs < getStoppedAtMs(pod) ? { message, endedAtMs } : [];
  });
  return findLatestCrash(crashes);
}

export const findLatestCrash = (crashes: readonly (Crash | undefined)[]): Crash | undefined =>
  crashes.reduce((latest, each) => ((each?.endedAtMs ?? 0) > (latest?.endedAtMs ?? 0) ? each : latest), undefined);
