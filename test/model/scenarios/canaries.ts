/** Canary scenarios for both kinds: pauses, hook steps, user commands and concurrent changes. */

import {
  calm,
  completed,
  evict,
  kubectlDelete,
  pausedAt,
  rolledBack,
  say,
  scale,
  strategy,
  template,
  wait,
} from './script.ts';
import { type Act, deployment, IN_PLACE, type Story, set } from './types.ts';
import type { Actor } from './workload.ts';

const HOOK = { hook: { templateName: 'drain' } };

/** The example from the BCS operators' documentation. */
const BCS_EXAMPLE = [{ partition: 3 }, { pause: {} }, { partition: 2 }, { pause: { duration: 60 } }, HOOK];
const SIMPLE = [{ partition: 3 }, { pause: {} }];
const TWO_PAUSES = [{ partition: 3 }, { pause: {} }, { partition: 2 }, { pause: {} }];

const steps = (steps: object[]) => ({ ...IN_PLACE, canary: { steps } }) as never;

const failedHook: Act = {
  text: 'step hook failed',
  until: (workload: Actor) =>
    workload.desk.state.rollout?.view?.pause?.reason === 'PausedByStepBasedHook' && workload.isCalm(),
};

export const CANARIES: Story[] = [
  deployment({
    name: 'gd-canary',
    title: 'The BCS canary example continues after a user resumes past its failed hook',
    spec: { replicas: 4, updateStrategy: steps(BCS_EXAMPLE) },
    stepHook: () => 'Failed',
    play: [template('r2'), pausedAt(1), say('resume'), failedHook, say('resume'), completed],
  }),
  deployment({
    name: 'gd-canary-hook-retried',
    title: 'Retrying a failed step hook continues the rollout',
    spec: { replicas: 4, updateStrategy: steps([{ partition: 3 }, HOOK]) },
    stepHook: (attempt) => (attempt === 1 ? 'Failed' : 'Successful'),
    play: [template('r2'), failedHook, say('retry'), completed],
  }),
  deployment({
    name: 'gd-canary-abort',
    title: 'Abort rolls back all pods; retry restarts at step 0',
    spec: { replicas: 4, updateStrategy: steps(TWO_PAUSES) },
    play: [template('r2'), pausedAt(1), say('abort'), rolledBack, say('retry'), pausedAt(1), say('promote'), completed],
  }),
  deployment({
    name: 'gd-canary-rollback',
    title: 'Restoring the stable template during a pause rolls back the canary without steps',
    spec: { replicas: 4, updateStrategy: steps(SIMPLE) },
    play: [template('r2'), pausedAt(1), template('r1'), rolledBack],
  }),
  deployment({
    name: 'gd-canary-third-revision',
    title: 'A third revision starts at step 0 and updates the previous canary pods first',
    spec: { replicas: 4, updateStrategy: steps(TWO_PAUSES) },
    play: [
      template('r2'),
      pausedAt(1),
      say('resume'),
      pausedAt(3),
      template('r5'),
      pausedAt(1),
      say('resume'),
      pausedAt(3),
      say('resume'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-canary-steps-edited',
    title: 'When steps are edited during a pause, steps that are already satisfied pass immediately',
    spec: { replicas: 4, updateStrategy: steps(TWO_PAUSES) },
    play: [
      template('r2'),
      pausedAt(1),
      say('resume'),
      pausedAt(3),
      strategy('first step partition 2', {
        canary: { steps: [{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: {} }] },
      }),
      pausedAt(1),
      say('resume'),
      pausedAt(3),
      say('resume'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-canary-clamped',
    title: 'A partition above replicas is satisfied immediately',
    spec: { replicas: 3, updateStrategy: steps([{ partition: 5 }, { pause: {} }]) },
    play: [template('r2'), pausedAt(1), say('resume'), completed],
  }),
  deployment({
    name: 'gd-canary-scale-out',
    title: 'During a pause, scale-out creates stable pods and scale-in keeps a canary',
    spec: { replicas: 4, updateStrategy: steps(SIMPLE) },
    play: [template('r2'), pausedAt(1), scale(6), calm, scale(2), calm, say('resume'), completed],
  }),
  deployment({
    name: 'gd-canary-share',
    title: 'With a percentage partition, scale-out during a pause adds canaries in proportion; scale-in keeps one',
    spec: { replicas: 4, updateStrategy: steps([{ partition: '50%' }, { pause: {} }]) },
    isUndisturbed: true,
    play: [template('r2'), pausedAt(1), scale(8), calm, scale(2), calm, say('resume'), completed],
  }),
  deployment({
    name: 'gd-canary-lost',
    title: 'A canary evicted during a pause is replaced by a stable pod until the rollout resumes',
    spec: { replicas: 4, updateStrategy: steps(TWO_PAUSES) },
    play: [template('r2'), pausedAt(1), evict(0, 'r2'), calm, say('resume'), pausedAt(3), say('resume'), completed],
  }),
  deployment({
    name: 'gd-canary-first-use',
    title: 'Steps added in the same edit as a new template apply to that rollout',
    spec: { replicas: 3, updateStrategy: IN_PLACE },
    play: [
      strategy('canary steps', { canary: { steps: [{ partition: 2 }, { pause: {} }] } }),
      template('r2'),
      pausedAt(1),
      wait(20),
      say('resume'),
      completed,
    ],
  }),
  set({
    name: 'gsts-canary',
    title: 'An OrderedReady canary starts at the highest ordinal',
    spec: { replicas: 4, updateStrategy: { type: 'InplaceUpdate', canary: { steps: TWO_PAUSES } } as never },
    play: [template('r2'), pausedAt(1), say('resume'), pausedAt(3), say('resume'), completed],
  }),
  set({
    name: 'gsts-canary-third-revision',
    title: 'A paused GameStatefulSet gets a third revision and is rolled back during the next pause',
    spec: { replicas: 3, updateStrategy: { canary: { steps: [{ partition: 2 }, { pause: {} }] } } as never },
    play: [template('r2'), pausedAt(1), template('r5'), pausedAt(1), template('r1'), rolledBack],
  }),
  set({
    name: 'gsts-canary-superseded',
    title: 'A superseded canary below the partition runs until its step, or is recreated as stable if deleted',
    spec: { replicas: 4, updateStrategy: { canary: { steps: TWO_PAUSES } } as never },
    play: [
      template('r2'),
      pausedAt(1),
      say('resume'),
      pausedAt(3),
      template('r5'),
      pausedAt(1),
      wait(20),
      say('resume'),
      pausedAt(3),
      template('r6'),
      pausedAt(1),
      kubectlDelete(2),
      calm,
      say('resume'),
      pausedAt(3),
      say('resume'),
      completed,
    ],
  }),
  set({
    name: 'gsts-canary-scale-out',
    title: 'Scaling out a paused GameStatefulSet creates stable pods',
    spec: {
      replicas: 3,
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: 'InplaceUpdate', canary: { steps: [{ partition: 2 }, { pause: {} }] } } as never,
    },
    play: [template('r2'), pausedAt(1), scale(5), calm, say('resume'), completed],
  }),
];
