/**
 * Reads a pod once: where it is in a stop, how healthy it is, and what its update still owes. Pods of every release are read
 * here. docs/architecture.md shows the phases, and advance.ts says what follows from each.
 */
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isWaitRun } from '../hooks/names.ts';
import { isTerminal } from '../hooks/phases.ts';
import { podReadyOf } from '../pods/finished-helpers.ts';
import { hasUnreportedRestart, isRestartingWithOpenGate, trustedReadyOf } from '../pods/in-place/readiness.ts';
import { type InPlaceStage, inPlaceStageOf, patchStageOf, reloadedAtMs } from '../pods/in-place/state.ts';
import { getMoveMark, getPostUpdateMark, isWaitMark, type Mark } from '../pods/marks.ts';
import { isUnanswered, mayHavePlayers, playerStateOf } from '../pods/player-state.ts';
import {
  getReadinessGateState,
  hasBeenUnreadyForLong,
  hasLeftServices,
  isActive,
  isBroken,
  minReadyAtMs,
  readySinceMs,
  revisionOf,
  servesIfReady,
} from '../pods/predicates.ts';

/** In the order of an update in place. */
export const PHASES = [
  /** No stop has begun. */
  'Serving',
  /** The stop waits for the players. */
  'Waiting',
  /** The user's hook runs or has ended, or the next patch of an update is due. */
  'Saving',
  /** The readiness gate is closed for a restart that has not been sent. */
  'Leaving',
  /** A restart has been sent, and is not confirmed. */
  'Restarting',
  /** The readiness gate has yet to open, or the post-update hook to pass. */
  'Reopening',
] as const;

export type Phase = (typeof PHASES)[number];

/** From worst to best. */
export const HEALTHS = [
  /** It does not serve, and the pod itself is failing. */
  'broken',
  /** It does not serve for now, as during a start or after a failed probe. */
  'unready',
  /** It works, but gets no new players: it has left its Services, or its fleet does not offer it. */
  'absent',
  /** It may still serve, but the kubelet can restart it at any moment. */
  'patched',
  /** It may serve, but is within `minReadySeconds`, has never answered, or awaits a restart for new files. */
  'unproven',
  /** Available, but its post-update hook has yet to pass. */
  'reopening',
  'available',
] as const;

export type Health = (typeof HEALTHS)[number];

interface Progress {
  stage: InPlaceStage;
  /** What the pod's own update has left to do: confirm a `restart`, or send a further `patch`. */
  owed?: 'restart' | 'patch';
  mark?: Mark;
  /** Set from an in-place update, or its cancellation, until the post-update hook passes. */
  postUpdateMark?: Mark;
}

interface Service {
  isReady: boolean;
  /** Epoch milliseconds, or 0 if the pod is not ready. */
  readySinceMs: number;
  /** Serving for at least minReadySeconds. The status reports this count. */
  isAvailable: boolean;
  /**
   * Active and Ready, with a readiness gate that is not False. Such a pod may become available before a write is
   * applied, so moving it counts as a disruption.
   */
  isServing: boolean;
  /** It is serving, or would be if its game answered the query of `spec.players`. */
  mayServe: boolean;
  /** The pod itself is failing, as opposed to its node, so moving it needs no budget. */
  isBroken: boolean;
  /**
   * The state of a server that Kubernetes reports as Ready, and whose game may have players but does not answer. A `silent`
   * one is taken to serve as it did. A `starting` one may also be starting indeed, so it does not count as available.
   */
  unanswered?: 'silent' | 'starting';
  /** It is `silent`, and has been Ready for minReadySeconds. */
  isSilentInService: boolean;
  /** See core/workload/plan/leave-services.ts. */
  hasLeftServices: boolean;
}

export interface Server extends Progress, Service {
  pod: Pod;
  revision: string;
  phase: Phase;
  health: Health;
  isNodeReady: boolean;
  /** Its game has players, or has gone silent. Always false without `spec.players`. */
  mayHavePlayers: boolean;
}

export interface Surroundings {
  isNodeReady: boolean;
  minReadySeconds?: number;
  /** That of an eviction or a deletion, which writes no mark. */
  removalRun?: HookRun;
}

export function readServer(pod: Pod, surroundings: Surroundings, nowMs: number): Server {
  const progress = readProgress(pod, nowMs);
  const service = readService(pod, progress.stage, surroundings, nowMs);
  return {
    pod,
    revision: revisionOf(pod),
    phase: findPhase(progress, surroundings.removalRun),
    health: findHealth(pod, progress, service),
    isNodeReady: surroundings.isNodeReady,
    mayHavePlayers: mayHavePlayers(pod),
    ...progress,
    ...service,
  };
}

/** For those who show a server, and do not know its node. */
export const phaseOf = (pod: Pod, removalRun: HookRun | undefined, nowMs: number): Phase =>
  findPhase(readProgress(pod, nowMs), removalRun);

const OWED = { restarting: 'restart', next: 'patch', restarted: undefined, none: undefined } as const;

function readProgress(pod: Pod, nowMs: number): Progress {
  const stage = inPlaceStageOf(pod, nowMs);
  const owed = OWED[stage.stage === 'grace' ? patchStageOf(pod, nowMs).stage : stage.stage];
  return { stage, owed, mark: getMoveMark(pod), postUpdateMark: getPostUpdateMark(pod) };
}

/** Of two runs, the mark's counts. A removal's run that has ended may be that of a drain that was given up. */
function findPhase({ stage: { stage }, mark, postUpdateMark }: Progress, removalRun: HookRun | undefined): Phase {
  if (stage === 'restarting') return 'Restarting';
  if (stage === 'grace') return 'Leaving';
  if (mark !== undefined) return isWaitMark(mark) ? 'Waiting' : 'Saving';
  if (removalRun !== undefined && !isTerminal(removalRun.status?.phase))
    return isWaitRun(removalRun) ? 'Waiting' : 'Saving';
  if (stage === 'next') return 'Saving';
  return stage === 'restarted' || postUpdateMark !== undefined ? 'Reopening' : 'Serving';
}

function findHealth(pod: Pod, progress: Progress, service: Service): Health {
  if (!service.mayServe) return service.isBroken ? 'broken' : service.hasLeftServices ? 'absent' : 'unready';
  // The delivery of a newer update does not wait for the restart that an earlier one has sent.
  if (progress.stage.stage === 'restarting' || (isRestartPending(progress) && hasUnreportedRestart(pod)))
    return 'patched';
  if (!isInService(service) || isRestartPending(progress)) return 'unproven';
  return progress.postUpdateMark === undefined ? 'available' : 'reopening';
}

function readService(pod: Pod, stage: InPlaceStage, surroundings: Surroundings, nowMs: number): Service {
  const { minReadySeconds = 0, isNodeReady } = surroundings;
  const ready = trustedReadyOf(pod, stage);
  const readySince = readySinceMs(pod, ready);
  const servingSince = servesIfReady(pod) ? readySince : undefined;
  const unanswered = readySince === undefined && isNodeReady ? findUnanswered(pod, stage) : undefined;
  // A hot patch leaves the gate as the wait for players has set it, and can then fail like any other update.
  const isOutForPlayers = hasLeftServices(pod) && stage.stage === 'none';
  const isUnreadyForLong = !isOutForPlayers && hasBeenUnreadyForLong(ready, nowMs);
  return {
    isReady: readySince !== undefined,
    readySinceMs: readySince ?? 0,
    isAvailable:
      servingSince !== undefined &&
      minReadyAtMs(pod, servingSince, minReadySeconds) <= nowMs &&
      (minReadySeconds === 0 || reloadedAtMs(pod) + minReadySeconds * 1000 <= nowMs),
    isServing: servingSince !== undefined || unanswered === 'silent',
    mayServe:
      servingSince !== undefined || unanswered !== undefined || (!isNodeReady && podReadyOf(pod)?.status === 'True'),
    isBroken: unanswered !== 'silent' && isBroken(pod, isNodeReady, isUnreadyForLong),
    unanswered,
    isSilentInService: unanswered === 'silent' && getSilentInServiceAtMs(pod, minReadySeconds) <= nowMs,
    hasLeftServices: servingSince === undefined && isOutForPlayers,
  };
}

function findUnanswered(pod: Pod, stage: InPlaceStage): Service['unanswered'] {
  const state = playerStateOf(pod);
  if (!isUnanswered(state) || isRestartingWithOpenGate(pod, stage)) return undefined;
  const isReady = podReadyOf(pod)?.status === 'True' && getReadinessGateState(pod) !== 'closed';
  return isReady && isActive(pod) ? state : undefined;
}

/** A silent server can get a new sidecar or new files, and must then last as long as any other. */
export function getSilentInServiceAtMs(pod: Pod, minReadySeconds: number): number {
  if (minReadySeconds === 0) return 0;
  const sinceMs = Math.max(readySinceMs(pod, podReadyOf(pod)) ?? 0, reloadedAtMs(pod));
  return minReadyAtMs(pod, sinceMs, minReadySeconds);
}

/** For the budget and the order of moves. The status does not count a silent server as available. */
export const isInService = ({ isAvailable, isSilentInService }: Service): boolean => isAvailable || isSilentInService;

/** Whether a container restart is pending. The pod may still be serving if no readiness gate is False. */
export const isRestartPending = ({ stage }: Progress): boolean =>
  stage.stage === 'restarting' || (stage.stage === 'next' && stage.delivery !== undefined);

/** Whether the mark is for the rest of the pod's own update, which a late player holds up. */
export const isMidUpdateMark = ({ stage, revision }: Server, mark: Mark | undefined): boolean =>
  mark?.kind === 'update' && mark.revision === revision && stage.stage !== 'none' && stage.stage !== 'restarted';
