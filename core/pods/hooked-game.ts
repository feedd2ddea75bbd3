/**
 * Records on a pod that its pre-delete hook has started. The hook may have closed the game, which stays closed if it is then
 * not stopped. The record names the game's process, so it means nothing once that has ended.
 */
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookCause } from '../../crds/hook-cause.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { parseObject } from '../util/plain-json.ts';
import { containerStatusOf } from './containers.ts';
import { classifyContainers } from './game-containers.ts';
import { defaultContainerOf } from './own-containers.ts';

export const HOOKED_ANNOTATION = 'holdfast.dev/pre-delete-hook';
/** `"true"` once the stop has failed to come. The planner reads only this label. */
export const NOT_REOPENED_LABEL = 'holdfast.dev/not-reopened';

interface HookedGame {
  cause: HookCause;
  container: string;
  /** Absent if the game did not run. */
  process?: string;
  /** For an eviction or deletion, which writes no mark: the API server's time of the request. */
  requestedAtMs?: number;
  /** Likewise. The name of a removal's run changes with the pod's revision. */
  hookRun?: string;
}

function processOf(pod: Pod, container: string): string | undefined {
  const { state, containerID = '', restartCount = 0 } = containerStatusOf(pod, container) ?? {};
  return state?.running && `${restartCount}/${containerID}`;
}

/** One container stands for the game. Any rule over several would take a sidecar's restart for the game's, or miss the game's. */
export function recordHookedGame(
  pod: Pod,
  workload: WorkloadOrGuard,
  stop: Pick<HookedGame, 'cause' | 'requestedAtMs' | 'hookRun'>,
): Record<string, string> {
  const { likely } = classifyContainers(pod, workload);
  const container = likely.find((name) => name === defaultContainerOf(pod)) ?? likely[0] ?? '';
  const process = processOf(pod, container);
  const isNeeded = (process ?? stop.hookRun) !== undefined;
  return !isNeeded ? {} : { [HOOKED_ANNOTATION]: JSON.stringify({ ...stop, container, process }) };
}

export const readHookRecord = ({ metadata }: Pod): Partial<HookedGame> | undefined =>
  parseObject(metadata.annotations?.[HOOKED_ANNOTATION]);

/** Undefined unless the process that the hook was for still runs. */
export function findHookedGame(pod: Pod): HookedGame | undefined {
  const record = readHookRecord(pod);
  const isRunning = record?.process !== undefined && record.process === processOf(pod, String(record.container));
  return isRunning ? (record as HookedGame) : undefined;
}

export const isNotReopened = ({ metadata }: Pod): boolean => metadata.labels?.[NOT_REOPENED_LABEL] === 'true';

/** Annotations for a patch, and the command that does the same. */
export const FORGET_HOOKED_GAME = { [HOOKED_ANNOTATION]: null };
export const forgetHookCommand = (namespace: string | undefined, pod: string): string =>
  `kubectl annotate pod ${pod} -n ${namespace} ${HOOKED_ANNOTATION}-`;
