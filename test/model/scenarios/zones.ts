/** GameStatefulSet scenarios with canary steps that name ordinals, and with held ordinals. */
import { DRAIN } from './fake-hooks.ts';
import {
  blocked,
  completed,
  evict,
  hold,
  kubectlDelete,
  pausedAt,
  scale,
  sendCommand,
  stableAt,
  steadyState,
  strategy,
  template,
  wait,
} from './script.ts';
import { type Scenario, type ScriptStep, statefulSet } from './types.ts';

const zones = (replicas: number, updateStrategy: object) => ({
  replicas,
  podManagementPolicy: 'Parallel' as const,
  updateStrategy,
});
const steps = (...all: object[]) => ({ type: 'InplaceUpdate', canary: { steps: all } });

const RELEASING = {
  type: 'InplaceUpdate',
  heldOrdinals: [2, 3],
  rollingUpdate: { maxUnavailable: 2 },
  canary: { steps: [{ ordinals: [0], pause: {} }], progressDeadlineAbort: true },
};

const failsOn = (...ordinals: number[]): ScriptStep => ({
  text: `r2 fails on ordinals ${ordinals.join(', ')}`,
  by: 'cluster',
  act: ({ api }) => {
    for (const ordinal of ordinals) api.failing.add(`lobby-${ordinal} game:2`);
  },
});

const aborted: ScriptStep = {
  text: 'aborted',
  until: ({ workflows }) => workflows.state.rollout?.view?.phase === 'Aborted',
};

export const ZONES: Scenario[] = [
  statefulSet({
    name: 'gsts-named-canary',
    title: 'Named ordinals stay the canary through a scale-out and a lost pod, and count toward a later step',
    spec: zones(4, steps({ ordinals: [0, 2], pause: {} }, { canaryReplicas: 3, pause: {} })),
    isUndisturbed: true,
    script: [
      ...[template('r2'), pausedAt(0), scale(5), kubectlDelete(0), wait(10), steadyState],
      ...[sendCommand('resume'), pausedAt(1), sendCommand('resume'), completed],
    ],
  }),
  statefulSet({
    name: 'gsts-named-missing',
    title: 'A step does not pass until the ordinal that it names has a pod',
    spec: zones(2, steps({ ordinals: [0, 2] })),
    script: [template('r2'), blocked('CanaryMissing'), wait(20), scale(3), completed],
  }),
  statefulSet({
    name: 'gsts-named-scaled-in',
    title: 'An edit of the steps corrects an ordinal that a scale-in has taken from a paused canary',
    spec: zones(3, steps({ ordinals: [0, 2], pause: {} })),
    isUndisturbed: true,
    script: [
      ...[template('r2'), pausedAt(0), scale(2), blocked('CanaryMissing')],
      ...[strategy('ordinals [0]', steps({ ordinals: [0] })), completed],
    ],
  }),
  statefulSet({
    name: 'gsts-held',
    title: 'A held ordinal sits out a rollout, gets its own revision back after a loss, and is updated once released',
    spec: { replicas: 3, updateStrategy: { heldOrdinals: [1] } },
    script: [wait(3), template('r2'), completed, evict(1), wait(10), steadyState, hold(), wait(3), completed],
  }),
  statefulSet({
    name: 'gsts-held-canary',
    title: 'A canary passes over a held ordinal, and an abort leaves a held canary alone',
    spec: zones(3, { ...steps({ canaryReplicas: 1, pause: {} }), heldOrdinals: [2] }),
    isUndisturbed: true,
    script: [
      template('r2'),
      pausedAt(0),
      hold(1, 2),
      wait(8),
      sendCommand('abort'),
      kubectlDelete(1),
      wait(10),
      steadyState,
    ],
  }),
  statefulSet({
    name: 'gsts-held-only-canary',
    title: 'A step whose ordinals are all held does not pass',
    spec: zones(2, { ...steps({ ordinals: [0] }), heldOrdinals: [0] }),
    script: [template('r2'), blocked('CanaryMissing'), wait(20), hold(), completed],
  }),
  statefulSet({
    name: 'gsts-held-scaled-in',
    title: 'A held ordinal that is stopped with all the others takes no surge pod, and returns at its revision',
    spec: zones(3, { heldOrdinals: [2], rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }),
    isUndisturbed: true,
    script: [
      ...[scale(0), wait(20), scale(2), wait(10)],
      ...[template('r2'), stableAt('r2'), steadyState, scale(3), wait(10), steadyState],
    ],
  }),
  statefulSet({
    name: 'gsts-held-scale-in-waits',
    title: 'A scale-in waits at a held ordinal, also through the loss of its pod and a rollout',
    spec: zones(5, { type: 'InplaceUpdate', heldOrdinals: [3] }),
    isUndisturbed: true,
    script: [
      ...[wait(3), scale(2), wait(10), steadyState, kubectlDelete(3), wait(10), steadyState],
      ...[template('r2'), completed, hold(), wait(10), steadyState],
    ],
  }),
  statefulSet({
    name: 'gsts-released-aborted',
    title: 'One released ordinal is updated alone, and a missed deadline returns it until it is held again',
    spec: { ...zones(4, RELEASING), progressDeadlineSeconds: 60 },
    isUndisturbed: true,
    script: [
      ...[failsOn(2, 3), wait(3), template('r2'), pausedAt(0), sendCommand('resume'), completed],
      ...[hold(), aborted, steadyState, kubectlDelete(3), wait(10), hold(2, 3), wait(3), completed],
    ],
  }),
  statefulSet({
    name: 'gsts-released-in-turn',
    title: 'Released ordinals follow the first one together, once that works',
    spec: zones(4, { type: 'InplaceUpdate', heldOrdinals: [1, 2, 3], rollingUpdate: { maxUnavailable: 3 } }),
    script: [wait(3), template('r2'), completed, hold(), wait(3), completed],
  }),
  statefulSet({
    name: 'gsts-released-in-rollout',
    title:
      'An abort of a later rollout returns a released ordinal to its own revision, and the others to the stable one',
    spec: { replicas: 3, updateStrategy: { heldOrdinals: [2] } },
    isUndisturbed: true,
    script: [
      ...[wait(3), template('r2'), completed, strategy('a canary', steps({ canaryReplicas: 2, pause: {} }))],
      ...[hold(), template('r5'), pausedAt(0), sendCommand('abort'), wait(3), steadyState],
    ],
  }),
  statefulSet({
    name: 'gsts-held-in-hook',
    title: 'A hold cancels an update that waits for its hook',
    spec: { ...zones(1, { type: 'InplaceUpdate' }), preInplaceUpdateStrategy: DRAIN },
    lifecycleHook: () => 'Failed',
    isUndisturbed: true,
    script: [template('r2'), blocked('GateFailed'), hold(0), completed],
  }),
];
