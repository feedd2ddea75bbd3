import { describe, expect, it } from 'vitest';
import { CLAIM_LABEL, PLAYERS_CLAIM, STATE_LABEL } from '../../../crds/api.ts';
import { aCountingRun, aGamePod, PLAYERS, WAITING } from '../../../test/support/fixtures/game-pods.ts';
import { aRunOf, planWithHooks, UPDATED } from '../../../test/support/fixtures/hooked-pods.ts';
import { RolloutScenario } from '../../../test/support/fixtures/rollout.ts';
import type { PlayerState } from '../../pods/player-state.ts';
import { applyBlocked } from '../../rollout/events.ts';
import { UPDATED_ANNOTATION } from '../../well-known-keys.ts';
import { collectRolloutSignals, currentBasis, TRANSIENT_BLOCKER_MS } from '../rollout-notifications.ts';
import { newWorkloadState, type WorkloadState } from '../state.ts';
import type { Plan } from './types.ts';

type Builder = ReturnType<typeof aGamePod>;

const updated = (state: PlayerState) => aGamePod(1, state, undefined, 'r2');
const crashing = () =>
  updated('empty')
    .notReady(2_000)
    .with(({ status }) =>
      Object.assign(status!.containerStatuses![0]!, { state: { waiting: { reason: 'CrashLoopBackOff' } } }),
    );

/** A rollout with a deadline of 30 seconds, which gets the signals of a workload. */
function startRollout() {
  const rollout = new RolloutScenario([], { progressDeadlineSeconds: 30, safeguards: { progressDeadlineAbort: true } });
  const { number, sequence } = rollout.state;
  const state = { ...newWorkloadState(), rollout: { number, sequence, isOpen: true } } as WorkloadState;
  /** Returns the phase after the plan has held for that long. */
  return (plan: Plan, seconds: number) => {
    const observation = { ...plan, partition: 0, asOfMs: rollout.nowMs };
    const { blocked } = collectRolloutSignals(state, currentBasis(state), observation, TRANSIENT_BLOCKER_MS);
    if (blocked) rollout.state = applyBlocked(rollout.state, { number, sequence, ...blocked }, rollout.nowMs);
    return rollout.advanceTime(seconds).state.view.phase;
  };
}

// Under OrderedReady no other pod takes its turn beside an unavailable one, so none reports a wait.
describe.each(['GameDeployment', 'Parallel'] as const)('%s, while an old server waits for its players', (kind) => {
  const planOf = (pod: Builder, { spec = {}, hookRuns = [aCountingRun(0, 'Running')], annotations = {} } = {}) =>
    planWithHooks(kind, {
      pods: [aGamePod(0, 'occupied', WAITING).build(), pod.build()],
      spec: { preInplaceUpdateStrategy: {}, ...{ players: PLAYERS }, ...spec },
      budget: { maxUnavailable: 1, maxSurge: 0 },
      hookRuns,
      annotations,
    });
  const healthy = planOf(updated('empty'));

  it.each([
    ['crashes', crashing],
    ['is not ready', () => updated('empty').notReady(2_000)],
    ['has never answered', () => updated('starting')],
    ['is silent', () => updated('silent')],
  ])('the deadline runs if an updated pod %s', (_, build) => {
    const [hold, plan] = [startRollout(), planOf(build())];
    expect(plan.blockers).toMatchObject([{ reason: 'PodsNotReady', pod: 'lobby-1' }, { reason: 'GateWaiting' }]);
    expect([hold(healthy, 3_600), hold(plan, 29), hold(plan, 1)]).toEqual(['Progressing', 'Progressing', 'Aborted']);
  });

  it('also runs beside a failed hook, which the rollout still knows of', () => {
    const [hold, hookRuns] = [startRollout(), [aCountingRun(0, 'Failed')]];
    const plan = planOf(crashing(), { hookRuns });
    expect(plan.blockers[0]?.reason).toBe('GateFailed');
    expect([hold(planOf(updated('empty'), { hookRuns }), 3_600), hold(plan, 30)]).toEqual(['Progressing', 'Aborted']);
  });

  it('adds up the crashes of a pod that is ready in between', () => {
    const hold = startRollout();
    const phases = [1, 2, 3].map(() => hold(healthy, 29) && hold(planOf(crashing()), 10));
    expect(phases).toEqual(['Progressing', 'Progressing', 'Aborted']);
  });

  it('does not add up silences that are further apart than the deadline', () => {
    const hold = startRollout();
    const phases = [1, 2, 3].map(() => hold(healthy, 30) && hold(planOf(updated('silent')), 20));
    expect(phases).toEqual(['Progressing', 'Progressing', 'Progressing']);
  });

  it('does not run for an old pod, a pod that a scale-in drains, or a suspended workload', () => {
    const drained = aGamePod(1, 'silent', { ...WAITING, kind: 'scale-in', revision: undefined }, 'r2');
    const hookRuns = [aCountingRun(0, 'Running'), aCountingRun(1, 'Running')];
    const plans = [
      planOf(aGamePod(1, 'silent', WAITING), { hookRuns }),
      planOf(drained, { hookRuns, spec: { replicas: 0 } }),
      planOf(crashing(), { annotations: { 'holdfast.dev/suspend': 'true' } }),
    ];
    expect(plans.map((plan) => startRollout()(plan, 3_600))).toEqual(['Progressing', 'Progressing', 'Progressing']);
  });

  it('runs during the post-update hook of an unready pod only if the pod also fails', () => {
    const hookRuns = [aCountingRun(0, 'Running'), aRunOf(1, UPDATED, 'Running')];
    const phases = [updated('empty').notReady(2_000), updated('silent'), crashing()].map((pod) =>
      startRollout()(planOf(pod.annotated({ [UPDATED_ANNOTATION]: JSON.stringify(UPDATED) }), { hookRuns }), 30),
    );
    expect(phases).toEqual(['Progressing', 'Aborted', 'Aborted']);
  });
});

it('the deadline of a full fleet runs while a claimed server of the new revision is silent', () => {
  const claim = { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: PLAYERS_CLAIM };
  const phases = (['occupied', 'silent'] as const).map((state) => {
    const pods = [
      updated(state)
        .with(({ metadata }) => Object.assign(metadata.labels!, claim))
        .build(),
    ];
    const spec = { replicas: 1, players: PLAYERS, fleet: { maxPods: 1 } };
    return startRollout()({ ...planWithHooks('GameDeployment', { pods, spec }), reached: false }, 30);
  });
  expect(phases).toEqual(['Progressing', 'Aborted']);
});
