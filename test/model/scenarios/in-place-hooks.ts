/** Scenarios for both kinds with hooks before and after in-place updates. */
import { DRAIN } from './fake-hooks.ts';
import {
  blocked,
  completed,
  kubectlDelete,
  pausedAt,
  pods,
  retryHooks,
  rolledBack,
  rolloutNotified,
  scale,
  sendCommand,
  skipPodHook,
  steadyState,
  template,
  updating,
  wait,
} from './script.ts';
import { deployment, IN_PLACE, type Scenario, statefulSet } from './types.ts';

const firstFails = (run: number) => (run === 1 ? 'Failed' : 'Successful');

const BEFORE = { updateStrategy: IN_PLACE, preDeleteUpdateStrategy: DRAIN, preInplaceUpdateStrategy: DRAIN };
const AFTER = { updateStrategy: IN_PLACE, postInplaceUpdateStrategy: DRAIN };
const AROUND = { preInplaceUpdateStrategy: DRAIN, postInplaceUpdateStrategy: DRAIN };
const ORDERED = {
  replicas: 2,
  updateStrategy: { type: 'InplaceUpdate' as const, rollingUpdate: { maxUnavailable: 1 } },
};
const canary = (steps: object[]) => ({ ...IN_PLACE, canary: { steps } }) as never;

export const IN_PLACE_HOOKS: Scenario[] = [
  deployment({
    name: 'gd-pre-in-place',
    title: 'preInplace runs before an in-place update, and preDelete before a scale-in',
    spec: { replicas: 3, ...BEFORE },
    script: [template('r2'), completed, scale(2), steadyState],
  }),
  deployment({
    name: 'gd-pre-in-place-superseded',
    title: 'A template change during a hook discards its result and runs the hook again for the new revision',
    spec: { replicas: 2, ...BEFORE },
    script: [template('r2'), wait(2), template('r5'), completed],
  }),
  deployment({
    name: 'gd-pre-in-place-partition',
    title: 'A pod waiting for its hook stays old if another pod is deleted; the replacement becomes the canary',
    spec: { replicas: 2, ...BEFORE, updateStrategy: { ...IN_PLACE, partition: '99%' } },
    lifecycleHook: firstFails,
    isUndisturbed: true,
    script: [template('r2'), blocked('GateFailed'), kubectlDelete(1), steadyState, scale(3), steadyState],
  }),
  deployment({
    name: 'gd-pre-in-place-aborted',
    title: 'Abort during a hook removes the mark; updated pods run the hook again before rolling back',
    spec: { replicas: 3, ...BEFORE },
    script: [template('r2'), pods(1, 'r2'), wait(7), sendCommand('abort'), rolledBack],
  }),
  deployment({
    name: 'gd-post-in-place',
    title: 'The post-update hook runs after the restart; the rollout completes when all hooks succeed',
    spec: { replicas: 3, ...AFTER },
    script: [template('r2'), completed],
  }),
  deployment({
    name: 'gd-post-in-place-retried',
    title: 'A failed post-update hook blocks updates, but not scaling, until it is retried',
    spec: { replicas: 3, ...AFTER },
    lifecycleHook: firstFails,
    isUndisturbed: true,
    script: [template('r2'), blocked('PostInplaceHookFailed'), scale(4), wait(20), retryHooks, completed],
  }),
  deployment({
    name: 'gd-post-in-place-skipped',
    title: 'Skipping a failed post-update hook for one pod still runs the hook for the others',
    spec: { replicas: 3, ...AFTER },
    lifecycleHook: firstFails,
    isUndisturbed: true,
    script: [template('r2'), rolloutNotified('PostInplaceHookFailed'), skipPodHook('r2'), completed],
  }),
  deployment({
    name: 'gd-post-in-place-aborted',
    title: 'A failed post-update hook does not block abort; pods roll back and run the hook again',
    spec: { replicas: 3, ...AFTER },
    lifecycleHook: firstFails,
    isUndisturbed: true,
    script: [template('r2'), rolloutNotified('PostInplaceHookFailed'), sendCommand('abort'), rolledBack],
  }),
  deployment({
    name: 'gd-post-in-place-canary',
    title: 'A canary step completes when the post-update hooks of its pods have succeeded',
    spec: {
      replicas: 3,
      updateStrategy: canary([{ partition: 2 }, { pause: {} }]),
      postInplaceUpdateStrategy: DRAIN,
    },
    script: [template('r2'), updating(1), pausedAt(1), sendCommand('resume'), completed],
  }),
  deployment({
    name: 'gd-canary-hook-aborts',
    title: 'A hook step with onFailure: abort rolls back automatically; retry restarts at step 0',
    spec: { replicas: 3, updateStrategy: canary([{ partition: 2 }, { ...DRAIN, onFailure: 'abort' }]) },
    stepHook: (attempt) => (attempt === 1 ? 'Failed' : 'Successful'),
    script: [template('r2'), pods(1, 'r2'), rolledBack, sendCommand('retry'), completed],
  }),
  statefulSet({
    name: 'gsts-hooks-in-place',
    title: 'A GameStatefulSet runs hooks before and after each in-place update, one ordinal at a time',
    spec: { ...ORDERED, preInplaceUpdateStrategy: DRAIN, postInplaceUpdateStrategy: DRAIN },
    script: [template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-post-in-place-retried',
    title: 'A failed post-update hook blocks lower ordinals until a retry succeeds',
    spec: { ...ORDERED, replicas: 3, postInplaceUpdateStrategy: DRAIN },
    lifecycleHook: firstFails,
    isUndisturbed: true,
    script: [template('r2'), blocked('PostInplaceHookFailed'), wait(20), retryHooks, completed],
  }),
  deployment({
    name: 'gd-post-in-place-surge-aborted',
    title: 'With maxUnavailable 0, a pod whose post-update hook failed rolls back first, in the slot that it holds',
    spec: { replicas: 3, ...AFTER, updateStrategy: { ...IN_PLACE, maxUnavailable: 0, maxSurge: 1 } },
    lifecycleHook: firstFails,
    isUndisturbed: true,
    script: [template('r2'), rolloutNotified('PostInplaceHookFailed'), sendCommand('abort'), rolledBack],
  }),
  statefulSet({
    name: 'gsts-post-in-place-fixed',
    title: 'A new template goes first to the pod whose post-update hook failed, although a higher ordinal is old too',
    spec: { ...ORDERED, replicas: 3, postInplaceUpdateStrategy: DRAIN },
    lifecycleHook: (run) => (run === 2 ? 'Failed' : 'Successful'),
    isUndisturbed: true,
    script: [template('r2'), blocked('PostInplaceHookFailed'), template('r5'), completed],
  }),
  deployment({
    name: 'gd-drained-rollback',
    title: 'After a rollback in the grace period, the drained pod gets its post-update hook',
    spec: {
      replicas: 3,
      ...AROUND,
      updateStrategy: { ...IN_PLACE, inPlaceUpdateStrategy: { gracePeriodSeconds: 20 } },
    },
    script: [template('r2'), updating(1), template('r1'), completed],
  }),
  statefulSet({
    name: 'gsts-drained-paused',
    title: 'A pod that finishes draining during a pause gets its post-update hook, and drains again after resume',
    spec: { ...ORDERED, ...AROUND },
    script: [template('r2'), wait(3), sendCommand('pause'), wait(10), sendCommand('resume'), completed],
  }),
  deployment({
    name: 'gd-canary-hook-waits',
    title: 'A hook step waits until a canary that was deleted during the pause is available again',
    spec: { replicas: 3, updateStrategy: canary([{ partition: 2 }, { pause: {} }, DRAIN]) },
    isUndisturbed: true,
    script: [template('r2'), pausedAt(1), kubectlDelete(0, 'r2'), steadyState, sendCommand('resume'), completed],
  }),
];
