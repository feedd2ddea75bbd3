/** Finds the rollout that a game workload would be in after an apply. The status stands in for the workflow's state. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isHeldPod, releasedOrdinalsOf } from '../pods/held-ordinals.ts';
import { isReady, revisionOf } from '../pods/predicates.ts';
import { isAborted } from '../reasons.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { toSteps } from '../rollout/steps-hash.ts';
import { readSummary } from '../rollout/summary.ts';
import { isSuspended } from '../suspension.ts';
import { PAUSED_AT_ANNOTATION } from '../well-known-keys.ts';
import { isFirstCreation } from '../workload/first-creation.ts';
import { assessPrewarm } from '../workload/plan/prewarm-hold.ts';
import type { PlanInput } from '../workload/plan/types.ts';
import { countScaledIn } from '../workload/released-ordinals.ts';
import { canSkipRollout, chooseRollout, markRevisionStable } from '../workload/rollout-choice.ts';
import { findWorkloadSkipReason } from '../workload/skip-steps.ts';
import { newWorkloadState, type WorkloadState } from '../workload/state.ts';
import { unclaimedOf } from './claims.ts';
import { continuedStepIndex, type RolloutOutline } from './phases.ts';
import type { RolloutPreview, WaitReason } from './types.ts';

type Input = PlanInput<GameWorkload>;

const listFollowingPods = ({ workload, pods }: Input): Pod[] =>
  unclaimedOf(pods).filter((pod) => !isHeldPod(workload, pod));

const hasReleased = ({ workload }: Input): boolean => releasedOrdinalsOf(workload.status).length > 0;

function readWorkflowState(live: GameWorkload | undefined, input: Input): WorkloadState {
  const { stableRevision, pods, controllerRevisions = [] } = input;
  const state = { ...newWorkloadState(), stableRevision };
  const toRevision = live?.status?.updateRevision ?? stableRevision;
  if (toRevision !== stableRevision) {
    const link = { number: 0, sequence: 0, allowance: null, view: null };
    return {
      ...state,
      rollout: { ...link, fromRevision: stableRevision, toRevision, rolledBack: false, isOpen: true },
    };
  }
  // The status does not say whether pods that are gone were ever ready.
  const hadPods = pods.length === 0 && live?.status?.createdInFull === true;
  const hasServed =
    hadPods || pods.some(isReady) || controllerRevisions.some((each) => readSummary(each) !== undefined);
  return hasServed ? state : { ...state, hasNeverServed: true };
}

export function outlineGameRollout(
  live: GameWorkload | undefined,
  observed: Input,
): RolloutOutline & Pick<Input, 'hasNeverServed'> {
  const { workload, updateRevision } = observed;
  const state = readWorkflowState(live, observed);
  const byRevision = Map.groupBy(listFollowingPods(observed), revisionOf);
  const perRevision = Object.fromEntries([...byRevision].map(([name, all]) => [name, all.length]));
  const firstCreation = isFirstCreation({
    ...observed,
    workload: { ...workload, status: live?.status } as GameWorkload,
    hasNeverServed: state.hasNeverServed,
  });
  const observation = { updateRevision, firstCreation, counts: { perRevision, scaledIn: countScaledIn(observed) } };
  const isSkipped = canSkipRollout(state, observation);
  if (isSkipped) markRevisionStable(state, observation);
  const { stableRevision, hasNeverServed } = state;
  const input = { ...observed, stableRevision };
  const choice = isSkipped ? null : chooseRollout(state, observation);
  const open = state.rollout?.toRevision;
  const rollout = describeRollout(live, input, { isNew: choice !== null, open });
  const steps = toSteps(workload.spec);
  const isContinued = live !== undefined && rollout?.state === 'continues';
  return {
    rollout,
    stableRevision,
    steps,
    stepIndex: isContinued ? continuedStepIndex(live.status?.currentStepIndex ?? 0, toSteps(live.spec), steps) : 0,
    waits: listWaits(live, input, rollout),
    followsAbort: isAborted(live?.status),
    hasNeverServed,
  };
}

function describeRollout(
  live: GameWorkload | undefined,
  input: Input,
  { isNew, open }: { isNew: boolean; open: string | undefined },
): RolloutPreview | undefined {
  const { workload, stableRevision: fromRevision, updateRevision: toRevision } = input;
  const revisions = { fromRevision, toRevision };
  const backgroundHook = workload.spec.updateStrategy?.canary?.backgroundHook?.templateName;
  if (!isNew) {
    if (open !== toRevision) return undefined;
    return isAborted(live?.status)
      ? { state: 'staysAborted', ...revisions }
      : { state: 'continues', ...revisions, backgroundHook };
  }
  if (fromRevision === toRevision && !open && hasReleased(input) && isAborted(live?.status))
    return { state: 'staysAborted', ...revisions };
  if (fromRevision === toRevision) return { state: 'rollsBack', ...revisions, supersedes: open };
  const skipReason = findWorkloadSkipReason({
    ...input,
    workload: { ...workload, status: live?.status } as GameWorkload,
  });
  return { state: 'starts', ...revisions, supersedes: open, ...(skipReason ? { skipReason } : { backgroundHook }) };
}

function awaitsAdmission(live: GameWorkload | undefined, input: Input, rollout: RolloutPreview | undefined): boolean {
  if (rollout === undefined || rollout.state === 'staysAborted') return false;
  if (rollout.state === 'starts') return true;
  if (hasReleased(input) && live?.status?.release === undefined) return true;
  if (rollout.supersedes === undefined) return live?.status?.release?.gate === 'Waiting';
  return !isAborted(live?.status) && listFollowingPods(input).some((pod) => revisionOf(pod) !== rollout.toRevision);
}

function listWaits(live: GameWorkload | undefined, input: Input, rollout: RolloutPreview | undefined): WaitReason[] {
  const { workload, updateRevision } = input;
  const { spec, metadata } = workload;
  const isForward = rollout?.state === 'starts' || rollout?.state === 'continues';
  // With this annotation, the pause is that of a canary step, which Holdfast has written to the spec.
  const isPausedByUser = spec.updateStrategy?.paused === true && !metadata.annotations?.[PAUSED_AT_ANNOTATION];
  const allowance = { revision: updateRevision, partition: 0, paused: false };
  const applies: [WaitReason, boolean][] = [
    ['Suspended', isSuspended(metadata)],
    ['Paused', rollout !== undefined && isPausedByUser],
    ['Prewarm', isForward && assessPrewarm({ ...input, allowance }).isHolding],
    ['Release', hasReleaseLabel(workload) && awaitsAdmission(live, input, rollout)],
  ];
  return applies.flatMap(([reason, isTrue]) => (isTrue ? [reason] : []));
}
