/** Canary scenarios for both kinds: pauses, hook steps, user commands and concurrent changes. */

import {
  completed,
  evict,
  kubectlDelete,
  pausedAt,
  podQuota,
  rolledBack,
  scale,
  sendCommand,
  steadyState,
  strategy,
  template,
  wait,
} from './script.ts';
import { deployment, IN_PLACE, type Scenario, type ScriptStep, statefulSet } from './types.ts';
import type { ScenarioWorkload } from './workload.ts';

const HOOK = { hook: { templateName: 'drain' } };
const TIMED = { pause: { duration: 120 } };

/** The example from the BCS operators' documentation. */
const BCS_EXAMPLE = [{ partition: 3 }, { pause: {} }, { partition: 2 }, { pause: { duration: 60 } }, HOOK];
const SIMPLE = [{ partition: 3 }, { pause: {} }];
const TWO_PAUSES = [{ partition: 3 }, { pause: {} }, { partition: 2 }, { pause: {} }];

const steps = (steps: object[]) => ({ ...IN_PLACE, canary: { steps } }) as never;

const failedHook: ScriptStep = {
  text: 'step hook failed',
  until: (workload: ScenarioWorkload) =>
    workload.workflows.state.rollout?.view?.pause?.reason === 'PausedByStepBasedHook' && workload.isSteady(),
};

const ONE = [{ canaryReplicas: 1 }, { pause: {} }];
const pausedWithoutPod: ScriptStep = {
  text: 'paused',
  until: ({ workflows }) => workflows.state.rollout?.view?.pause !== undefined,
};
const UNDER_QUOTA = [
  ...[podQuota(3), scale(4), wait(5), template('r2'), pausedWithoutPod],
  ...[podQuota(4), steadyState, sendCommand('resume'), completed],
];

const COUNTED = [{ canaryReplicas: 1 }, { pause: {} }, HOOK, { canaryReplicas: '50%', pause: {} }];
const SCALED_IN_PAUSE = [
  ...[template('r2'), pausedAt(1), scale(6), steadyState, scale(2), steadyState, scale(5), steadyState],
  ...[sendCommand('resume'), pausedAt(3), sendCommand('resume'), completed],
];

export const CANARIES: Scenario[] = [
  deployment({
    name: 'gd-canary-replicas',
    title: 'canaryReplicas 1 keeps one pod updated through scaling, and carries over to a hook step',
    spec: { replicas: 4, updateStrategy: steps(COUNTED) },
    script: SCALED_IN_PAUSE,
  }),
  statefulSet({
    name: 'gsts-canary-replicas',
    title: 'canaryReplicas 1 updates the highest ordinal, and scaling never makes it two pods',
    spec: { replicas: 4, podManagementPolicy: 'Parallel', updateStrategy: steps(COUNTED) },
    script: SCALED_IN_PAUSE,
  }),
  deployment({
    name: 'gd-canary-quota',
    title: 'A running pod becomes the canary while a quota refuses the last one',
    spec: { replicas: 3, updateStrategy: { ...(steps(ONE) as object), maxUnavailable: 2 } },
    isUndisturbed: true,
    script: UNDER_QUOTA,
  }),
  ...(['Parallel', 'OrderedReady'] as const).map((podManagementPolicy) =>
    statefulSet({
      name: `gsts-canary-quota-${podManagementPolicy.toLowerCase()}`,
      title: 'The highest running ordinal becomes the canary while a quota refuses the last one',
      spec: {
        replicas: 3,
        podManagementPolicy,
        updateStrategy: { ...(steps(ONE) as object), rollingUpdate: { maxUnavailable: 2 } },
      },
      isUndisturbed: true,
      script: UNDER_QUOTA,
    }),
  ),
  deployment({
    name: 'gd-canary',
    title: 'The BCS canary example continues after a user skips its failed hook',
    spec: { replicas: 4, updateStrategy: steps(BCS_EXAMPLE) },
    stepHook: () => 'Failed',
    script: [template('r2'), pausedAt(1), sendCommand('resume'), failedHook, sendCommand('skip'), completed],
  }),
  deployment({
    name: 'gd-canary-hook-retried',
    title: 'Retrying a failed step hook continues the rollout',
    spec: { replicas: 4, updateStrategy: steps([{ partition: 3 }, HOOK]) },
    stepHook: (attempt) => (attempt === 1 ? 'Failed' : 'Successful'),
    script: [template('r2'), failedHook, sendCommand('retry'), completed],
  }),
  deployment({
    name: 'gd-canary-abort',
    title: 'Abort rolls back all pods; retry restarts at step 0',
    spec: { replicas: 4, updateStrategy: steps(TWO_PAUSES) },
    script: [
      template('r2'),
      pausedAt(1),
      sendCommand('abort'),
      rolledBack,
      sendCommand('retry'),
      pausedAt(1),
      sendCommand('promote'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-canary-rollback',
    title: 'Restoring the stable template during a pause rolls back the canary without steps',
    spec: { replicas: 4, updateStrategy: steps(SIMPLE) },
    script: [template('r2'), pausedAt(1), template('r1'), rolledBack],
  }),
  deployment({
    name: 'gd-canary-third-revision',
    title: 'A third revision starts at step 0 and updates the previous canary pods first',
    spec: { replicas: 4, updateStrategy: steps(TWO_PAUSES) },
    script: [
      template('r2'),
      pausedAt(1),
      sendCommand('resume'),
      pausedAt(3),
      template('r5'),
      pausedAt(1),
      sendCommand('resume'),
      pausedAt(3),
      sendCommand('resume'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-canary-steps-edited',
    title: 'When steps are edited during a pause, steps that are already satisfied pass immediately',
    spec: { replicas: 4, updateStrategy: steps(TWO_PAUSES) },
    script: [
      template('r2'),
      pausedAt(1),
      sendCommand('resume'),
      pausedAt(3),
      strategy('first step partition 2', {
        canary: { steps: [{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: {} }] },
      }),
      pausedAt(1),
      sendCommand('resume'),
      pausedAt(3),
      sendCommand('resume'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-canary-clamped',
    title: 'A partition above replicas is satisfied immediately',
    spec: { replicas: 3, updateStrategy: steps([{ partition: 5 }, { pause: {} }]) },
    script: [template('r2'), pausedAt(1), sendCommand('resume'), completed],
  }),
  deployment({
    name: 'gd-canary-scale-out',
    title: 'During a pause, scale-out creates stable pods and scale-in keeps a canary',
    spec: { replicas: 4, updateStrategy: steps(SIMPLE) },
    script: [
      template('r2'),
      pausedAt(1),
      scale(6),
      steadyState,
      scale(2),
      steadyState,
      sendCommand('resume'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-canary-percent',
    title: 'With a percentage partition, scale-out during a pause adds canaries in proportion; scale-in keeps one',
    spec: { replicas: 4, updateStrategy: steps([{ partition: '50%' }, { pause: {} }]) },
    isUndisturbed: true,
    script: [
      template('r2'),
      pausedAt(1),
      scale(8),
      steadyState,
      scale(2),
      steadyState,
      sendCommand('resume'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-canary-lost',
    title: 'A canary evicted during a pause is replaced by a stable pod until the rollout resumes',
    spec: { replicas: 4, updateStrategy: steps(TWO_PAUSES) },
    script: [
      template('r2'),
      pausedAt(1),
      evict(0, 'r2'),
      steadyState,
      sendCommand('resume'),
      pausedAt(3),
      sendCommand('resume'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-canary-first-use',
    title: 'Steps added in the same edit as a new template apply to that rollout',
    spec: { replicas: 3, updateStrategy: IN_PLACE },
    script: [
      strategy('canary steps', { canary: { steps: [{ partition: 2 }, { pause: {} }] } }),
      template('r2'),
      pausedAt(1),
      wait(20),
      sendCommand('resume'),
      completed,
    ],
  }),
  statefulSet({
    name: 'gsts-canary',
    title: 'An OrderedReady canary starts at the highest ordinal',
    spec: { replicas: 4, updateStrategy: { type: 'InplaceUpdate', canary: { steps: TWO_PAUSES } } as never },
    script: [template('r2'), pausedAt(1), sendCommand('resume'), pausedAt(3), sendCommand('resume'), completed],
  }),
  statefulSet({
    name: 'gsts-canary-third-revision',
    title: 'A paused GameStatefulSet gets a third revision and is rolled back during the next pause',
    spec: { replicas: 3, updateStrategy: { canary: { steps: [{ partition: 2 }, { pause: {} }] } } as never },
    script: [template('r2'), pausedAt(1), template('r5'), pausedAt(1), template('r1'), rolledBack],
  }),
  statefulSet({
    name: 'gsts-canary-superseded',
    title: 'A superseded canary without a world runs until its step, or is recreated as stable if deleted',
    spec: { replicas: 4, updateStrategy: { canary: { steps: TWO_PAUSES } } as never },
    script: [
      template('r2'),
      pausedAt(1),
      sendCommand('resume'),
      pausedAt(3),
      template('r5'),
      pausedAt(1),
      wait(20),
      sendCommand('resume'),
      pausedAt(3),
      template('r6'),
      pausedAt(1),
      kubectlDelete(2),
      steadyState,
      sendCommand('resume'),
      pausedAt(3),
      sendCommand('resume'),
      completed,
    ],
  }),
  statefulSet({
    name: 'gsts-canary-lost-in-timed-pause',
    title: 'A timed pause starts again when a scale-in removes its canary, but not when the canary is replaced',
    spec: { replicas: 4, podManagementPolicy: 'Parallel', updateStrategy: steps([{ canaryReplicas: 1 }, TIMED]) },
    script: [template('r2'), pausedAt(1), wait(30), scale(3), wait(30), kubectlDelete(2), completed],
  }),
  deployment({
    name: 'gd-canary-lost-in-timed-pause',
    title: 'A timed pause starts again when a stable pod replaces its canary',
    spec: { replicas: 4, updateStrategy: steps([{ partition: 3 }, TIMED]) },
    script: [template('r2'), pausedAt(1), wait(30), evict(0), completed],
  }),
  statefulSet({
    name: 'gsts-canary-scale-out',
    title: 'Scaling out a paused GameStatefulSet creates stable pods',
    spec: {
      replicas: 3,
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: 'InplaceUpdate', canary: { steps: [{ partition: 2 }, { pause: {} }] } } as never,
    },
    script: [template('r2'), pausedAt(1), scale(5), steadyState, sendCommand('resume'), completed],
  }),
];
