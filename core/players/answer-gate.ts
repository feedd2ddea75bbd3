/** Keeps a pod without a readiness probe out of its Services until its game has answered the query of `spec.players`. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { hasAgonesSdk } from '../pods/agones-sdk.ts';
import { findContainer } from '../pods/containers.ts';
import { classifyContainers } from '../pods/game-containers.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { playerStateOf } from '../pods/player-state.ts';
import { conditionOf, isActive } from '../pods/predicates.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { ANSWER_GATE } from '../well-known-keys.ts';

const hasAnswerGate = ({ spec }: Pod): boolean =>
  spec.readinessGates?.some(({ conditionType }) => conditionType === ANSWER_GATE) === true;

/** For a new pod. A helper's probe says nothing about the game, but a game with the Agones SDK reports its own readiness. */
export function withAnswerGate(pod: Pod, workload: GameWorkload): Pod {
  const { players, disableReadinessGate } = workload.spec;
  if (players === undefined || disableReadinessGate || hasAgonesSdk(pod) || hasAnswerGate(pod)) return pod;
  if (classifyContainers(pod, workload).starting.every((name) => findContainer(pod.spec, name)?.readinessProbe))
    return pod;
  const readinessGates = [...(pod.spec.readinessGates ?? []), { conditionType: ANSWER_GATE }];
  return { ...pod, spec: { ...pod.spec, readinessGates } };
}

/**
 * Returns the patch of the status, if one is due. Only a restart closes the gate again: silence may be a map change, or a
 * closed network path, which would take all servers out at once. A new pod's gate is closed without a write.
 */
export function planAnswerGate(pod: Pod, nowMs: number): object | undefined {
  if (!hasAnswerGate(pod) || !isActive(pod)) return undefined;
  const isStarting = playerStateOf(pod) === 'starting';
  if (isStarting !== (conditionOf(pod, ANSWER_GATE)?.status === 'True')) return undefined;
  const state = isStarting
    ? {
        status: 'False',
        reason: 'GameRestarted',
        message: 'Holdfast has had no answer to spec.players since the restart.',
      }
    : { status: 'True', reason: 'Answered', message: '' };
  const conditions = [{ type: ANSWER_GATE, ...state, lastTransitionTime: formatRfc3339(nowMs) }];
  return { metadata: preconditions(pod), status: { conditions } };
}
