/**
 * The one verdict on how a game ended when it was stopped. Kubernetes reports only an exit code, which a crash or any
 * SIGKILL causes too, so the time of the exit decides.
 */
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { isSdkContainer } from './agones-sdk.ts';
import {
  containerStatusOf,
  DEFAULT_TERMINATION_GRACE_SECONDS,
  runningContainers,
  terminationGraceSecondsOf,
} from './containers.ts';
import { type ContainerExit, UNKNOWN_EXIT_REASONS } from './crash.ts';
import { LOADER_CONTAINER } from './hot-patch/loader-status.ts';
import { KUBELET_MARGIN_MS, stopTimeMs } from './in-place/completion.ts';
import { imagePatchOf } from './in-place/state.ts';
import { ownSpecOf } from './own-containers.ts';
import { deletionRequestedAtMs, isTerminating } from './predicates.ts';
import { hasWorld, listWriters } from './worlds.ts';

const SIGKILL_EXIT_CODE = 137;
/** A process that leaves SIGINT or SIGTERM to the default handler, or raises it again, ends with 130 or 143. */
const CLEAN_EXIT_CODES: ReadonlySet<number | undefined> = new Set([0, 130, 143]);
/** The node stamps the exit, and another machine the start of the period. */
const CLOCK_SKEW_MS = 5_000;
/** A game that has run for less than this may be crashing. */
const SETTLED_MS = 60_000;
/** A deletion with a shorter period ends before it can be observed, and whoever asks for it expects no save. */
const MIN_OBSERVED_GRACE_SECONDS = 5;

/** From worst to best. */
const VERDICTS = ['killed', 'failed', 'clean'] as const;

export interface GameEnd {
  verdict: (typeof VERDICTS)[number];
  pod: string;
  /** Those with this verdict. */
  containers: string[];
  /** That of the first container. */
  exitCode?: number;
  during: 'deletion' | 'in-place update';
  graceSeconds: number;
  atMs: number;
}

/** The containers whose end counts. With a world, only those that can write to it. */
export function listJudgedContainers(pod: Pod): string[] {
  const namesOf = (spec: Pod['spec']): string[] => runningContainers(spec).map(({ name }) => name);
  const writers = listWriters(pod);
  if (writers.length > 0) return namesOf(pod.spec).filter((name) => writers.includes(name));
  return namesOf(ownSpecOf(pod)).filter((name) => name !== LOADER_CONTAINER && !isSdkContainer(pod, name));
}

export const isStillStopping = (pod: Pod, graceSeconds = pod.metadata.deletionGracePeriodSeconds ?? 0): boolean =>
  graceSeconds >= MIN_OBSERVED_GRACE_SECONDS &&
  listJudgedContainers(pod).some((name) => containerStatusOf(pod, name)?.state?.running !== undefined);

/** Without this, `judgeEnd` finds no kill and no failure. It is much cheaper. */
export const hasUncleanExit = ({ status }: Pod): boolean =>
  [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])].some(
    ({ state, lastState }) => !CLEAN_EXIT_CODES.has((state?.terminated ?? lastState?.terminated)?.exitCode ?? 0),
  );

/**
 * Judges the pod's deletion, or else its last update in place. Undefined if the pod does not show the end: the game still
 * runs, was down or crashing before the stop, or was lost. The kubelet's last request erases the period of a deletion.
 */
export function judgeEnd(pod: Pod): GameEnd | undefined {
  const { name, deletionGracePeriodSeconds = 0 } = pod.metadata;
  const during = isTerminating(pod) ? 'deletion' : 'in-place update';
  const graceSeconds = during === 'deletion' ? deletionGracePeriodSeconds : terminationGraceSecondsOf(pod.spec);
  // Whoever sets no period at all asks for the kill.
  if (graceSeconds === 0) return undefined;
  const stops = listStops(pod).map((stop) => ({ ...stop, verdict: judgeExit(stop) }));
  const verdict = VERDICTS.find((each) => stops.some((stop) => stop.verdict === each));
  const worst = stops.filter((stop) => stop.verdict === verdict);
  if (verdict === undefined || (verdict === 'clean' && worst.length < stops.length)) return undefined;
  const atMs = Math.max(...worst.map(({ exit }) => parseTimestampMs(exit?.finishedAt)));
  const containers = worst.map((stop) => stop.name);
  return { verdict, pod: name, containers, exitCode: worst[0]?.exit?.exitCode, during, graceSeconds, atMs };
}

/** What a stop has done to one container. */
interface ContainerStop {
  name: string;
  sigtermAtMs: number;
  sigkillAtMs: number;
  isRunning: boolean;
  exit?: ContainerExit;
}

function listStops(pod: Pod): ContainerStop[] {
  const patch = imagePatchOf(pod);
  if (patch === undefined && !isTerminating(pod)) return [];
  return listJudgedContainers(pod).flatMap((name): ContainerStop | [] => {
    const { state, lastState, containerID } = containerStatusOf(pod, name) ?? {};
    if (isTerminating(pod)) {
      // A pod's deletionTimestamp is the end of its period.
      const [sigtermAtMs, sigkillAtMs] = [deletionRequestedAtMs(pod), parseTimestampMs(pod.metadata.deletionTimestamp)];
      return { name, sigtermAtMs, sigkillAtMs, isRunning: !!state?.running, exit: state?.terminated };
    }
    const recorded = patch?.lastContainerStatuses[name];
    if (patch === undefined || recorded === undefined) return [];
    const sigtermAtMs = parseTimestampMs(recorded.updateTimestamp ?? patch.updateTimestamp);
    const exit = state?.terminated ?? lastState?.terminated;
    // The record stays on the pod, and must not explain a later exit, such as a liveness probe's kill.
    const isByPatch =
      exit?.containerID === recorded.containerID &&
      parseTimestampMs(exit?.finishedAt) <= sigtermAtMs + stopTimeMs(pod, patch, recorded) + KUBELET_MARGIN_MS;
    return {
      name,
      sigtermAtMs,
      // After a replaced patch, the period began at a time that is not recorded.
      sigkillAtMs: recorded.replacesPatch ? 0 : sigtermAtMs + terminationGraceSecondsOf(pod.spec) * 1000,
      isRunning: !!state?.running && containerID === recorded.containerID && !patch.isHot,
      exit: isByPatch ? exit : undefined,
    };
  });
}

function judgeExit({ exit, sigtermAtMs, sigkillAtMs }: ContainerStop): GameEnd['verdict'] | undefined {
  if (exit === undefined || UNKNOWN_EXIT_REASONS.includes(exit.reason)) return undefined;
  const atMs = parseTimestampMs(exit.finishedAt);
  const isSigkill = exit.exitCode === SIGKILL_EXIT_CODE && exit.reason !== 'OOMKilled';
  if (isSigkill && atMs + CLOCK_SKEW_MS >= sigkillAtMs) return 'killed';
  // A pre-delete hook may have told the game to save and exit.
  if (CLEAN_EXIT_CODES.has(exit.exitCode)) return 'clean';
  // A game that had crashed before the stop had nothing to save. A young one may be crashing, so it gets no allowance for skew.
  const isNew = sigtermAtMs - parseTimestampMs(exit.startedAt) < SETTLED_MS;
  const wasUp = atMs + (isNew ? 0 : CLOCK_SKEW_MS) >= sigtermAtMs;
  return wasUp ? 'failed' : undefined;
}

/** The end, if it may have lost a save. Without a world, an exit code says nothing about one. */
export function findLostSave(pod: Pod): GameEnd | undefined {
  const end = hasUncleanExit(pod) ? judgeEnd(pod) : undefined;
  return end?.verdict === 'killed' || (end?.verdict === 'failed' && hasWorld(pod)) ? end : undefined;
}

const SIGTERM_FIX =
  'If a script starts the server, use "exec" so that SIGTERM reaches it. If the server ignores SIGTERM, stop it in ' +
  'preStop, or save with an rcon hook.';

export function describeLostSave({ verdict, pod, containers, exitCode, during, graceSeconds }: GameEnd): Cause {
  if (verdict === 'failed') {
    const message = `Container ${containers[0]} of pod ${pod} exited with code ${exitCode} in its ${during}, and may not have saved. Check its volume's free space and its memory limit.`;
    return { reason: 'SaveFailed', message };
  }
  const subject =
    containers.length === 1
      ? `Container ${containers[0]} of pod ${pod} was`
      : `Containers ${containers.join(', ')} of pod ${pod} were`;
  return {
    reason: 'KilledAfterGracePeriod',
    message:
      `${subject} killed at the end of the ${graceSeconds} s grace period of its ${during}, and may not have saved. ` +
      `${SIGTERM_FIX} If it needs more time, raise terminationGracePeriodSeconds.`,
  };
}

/** What a status says from `fromMs` on about a world that is being stopped. Nothing tells a long save from an ignored SIGTERM. */
export function findSlowStop(pod: Pod): { fromMs: number; message: string } | undefined {
  const running = hasWorld(pod) ? listStops(pod).filter(({ isRunning }) => isRunning) : [];
  if (running[0] === undefined) return undefined;
  const seconds = DEFAULT_TERMINATION_GRACE_SECONDS;
  // The status of a terminating pod shows no exit until all its containers have exited.
  const suspects = (isTerminating(pod) ? runningContainers(pod.spec) : running).map(({ name }) => name);
  return {
    fromMs: running[0].sigtermAtMs + seconds * 1000,
    message: `Pod ${pod.metadata.name} has been stopping for over ${seconds} s. Unless it is still saving, container ${suspects.join(' or ')} ignores SIGTERM. ${SIGTERM_FIX}`,
  };
}

/** The last version of a deleted world's pod that had a verdict. */
export interface EndedPod {
  pod: Pod;
  /** What its workload was rolling out at that time. */
  rollout?: string;
}
