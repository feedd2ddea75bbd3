/**
 * Decides whether a non-disruptive move can be retried on a newer version of its pod
 * (docs/write-protocol.md).
 */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isClaimed } from '../../claims/claim.ts';
import { asksBeforeStop } from '../../game-stop/decide.ts';
import { isWaiver } from '../../game-stop/last-check.ts';
import type { LastCheck } from '../../game-stop/types.ts';
import { classifyContainers, isAnyRunning } from '../../pods/game-containers.ts';
import { isDelivering } from '../../pods/in-place/delivery.ts';
import { canOpenReadinessGate, imagePatchOf, inPlaceStageOf, patchStageOf } from '../../pods/in-place/state.ts';
import { getMoveMark, getPostUpdateMark } from '../../pods/marks.ts';
import { playerStateOf } from '../../pods/player-state.ts';
import { getReadinessGateState, hasStarted, isActive, isReady, revisionOf } from '../../pods/predicates.ts';
import { isStoppingMove } from './disruption.ts';
import type { Move } from './types.ts';

/**
 * The image patch can conflict with the kubelet's Ready=False update, which follows the readiness-gate-off patch. While
 * the readiness gate is False, a retry causes no further disruption.
 */
function isImagePatchValid(pod: Pod, revision: string, nowMs: number): boolean {
  if (getReadinessGateState(pod) !== 'closed') return false;
  const stage = inPlaceStageOf(pod, nowMs);
  if (stage.stage === 'grace' && stage.revision === revision) return true;
  const { stage: patched } = patchStageOf(pod, nowMs);
  return patched === 'next' && revisionOf(pod) === revision;
}

/** Whether such a permit may rest on a game that was not running. With `spec.players`, `none` means that the patch spares the game. */
const mayAssumeNoGame = (permit: LastCheck, { spec }: GameWorkload): boolean =>
  permit === (spec.players === undefined ? 'none' : 'stopped');

/** The plan skips the hook and the wait of a game that is not running, and the game may have started since. */
const mayHaveToAsk = (pod: Pod, workload: GameWorkload): boolean =>
  asksBeforeStop(workload, 'restart') &&
  (hasStarted(pod) || isAnyRunning(pod, classifyContainers(pod, workload).possible));

/** Returns false for disruptive moves. They must be planned again and are never retried on another resourceVersion. */
export function isMoveStillValid(pod: Pod, move: Move, nowMs: number, workload?: GameWorkload): boolean {
  if (!('uid' in move) || pod.metadata.uid !== move.uid || !isActive(pod)) return false;
  // The pod may have been claimed since the plan.
  if (isClaimed(pod)) return false;
  // The plan has checked neither the copies nor the wait of this version's delivery.
  if (isStoppingMove(move) && isDelivering(imagePatchOf(pod)?.delivery)) return false;
  switch (move.act) {
    case 'patch-images':
      // The change may be that a player was counted after the last check.
      if (playerStateOf(pod) === 'occupied' && move.permit !== 'none' && !isWaiver(move.permit)) return false;
      if (workload && mayAssumeNoGame(move.permit, workload) && mayHaveToAsk(pod, workload)) return false;
      return isImagePatchValid(pod, move.revision, nowMs);
    case 'close-gate':
      return (
        !move.spends && !isReady(pod) && revisionOf(pod) !== move.revision && !(workload && mayHaveToAsk(pod, workload))
      );
    case 'open-gate':
      return canOpenReadinessGate(pod, nowMs);
    case 'unmark':
      return (move.kind === 'updated' ? getPostUpdateMark(pod) : getMoveMark(pod))?.hookRun === move.hookRun;
    case 'fence':
    case 'end-hook':
      return false;
    case 'delete':
    case 'leave-services':
    case 'mark':
    case 'patch-metadata':
    case 'resize':
    case 'adopt':
    case 'release':
      return false;
  }
}
