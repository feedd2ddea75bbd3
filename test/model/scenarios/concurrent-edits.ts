/** Scenarios for both kinds in which an edit arrives during another operation. */
import { DRAIN } from './fake-hooks.ts';
import {
  blocked,
  completed,
  edit,
  evict,
  failNode,
  kubectlDelete,
  listToDelete,
  pods,
  recoverNode,
  retryHooks,
  rolledBack,
  rollingUpdate,
  scale,
  sendCommand,
  stableAt,
  steadyState,
  strategy,
  template,
  wait,
} from './script.ts';
import { deployment, IN_PLACE, RECREATE, type Scenario, statefulSet } from './types.ts';

const parallel = (fields: object) => ({
  podManagementPolicy: 'Parallel' as const,
  updateStrategy: { rollingUpdate: fields },
});

const DEPLOYMENTS: Scenario[] = [
  deployment({
    name: 'gd-paused-in-surge',
    title: 'Pausing deletes the surge pod and keeps the old pod that is draining',
    isUndisturbed: true,
    spec: {
      replicas: 4,
      preInplaceUpdateStrategy: DRAIN,
      updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 0, maxSurge: 1 },
    },
    lifecycleHook: () => 'Failed',
    script: [template('r2'), pods(1, 'r2'), wait(5), strategy('paused: true', { paused: true }), steadyState],
  }),
  deployment({
    name: 'gd-partition-at-zero',
    title: 'A partition survives scaling to zero: three of five pods are recreated at the old revision',
    spec: { replicas: 5, updateStrategy: { ...RECREATE, partition: 3 } },
    script: [
      template('r2'),
      pods(2, 'r2'),
      steadyState,
      scale(0),
      steadyState,
      wait(5),
      scale(5),
      pods(2, 'r2'),
      steadyState,
    ],
  }),
  deployment({
    name: 'gd-percent-at-one',
    title: 'A 50% partition keeps no old pod at one replica, and two again at four replicas',
    spec: { replicas: 4, updateStrategy: { ...RECREATE, partition: '50%' } },
    script: [
      template('r2'),
      pods(2, 'r2'),
      steadyState,
      scale(1),
      steadyState,
      wait(5),
      scale(4),
      pods(2, 'r2'),
      steadyState,
    ],
  }),
  deployment({
    name: 'gd-restart-aborted',
    title: 'Aborting a restart by annotation does not restart pods again',
    spec: { replicas: 4, updateStrategy: IN_PLACE },
    script: [template('r6'), pods(2, 'r6'), sendCommand('abort'), rolledBack],
  }),
  deployment({
    name: 'gd-first-batch-fixed',
    title: 'A first batch that never became ready is replaced regardless of the partition',
    pods: 0,
    spec: {
      replicas: 0,
      scaleStrategy: { createBatch: '20%' },
      updateStrategy: { type: 'RollingUpdate', partition: 5 },
    },
    script: [template('r3'), stableAt('r3'), scale(10), wait(20), template('r2'), pods(10, 'r2'), completed],
  }),
  deployment({
    name: 'gd-back-from-zero',
    title: 'Steps still apply if the template changes while a previously ready workload scales up from zero',
    spec: {
      replicas: 4,
      updateStrategy: { type: 'RollingUpdate', canary: { steps: [{ partition: 3 }, { pause: {} }] } },
    },
    script: [
      scale(0),
      steadyState,
      scale(4),
      wait(2),
      template('r2'),
      pods(1, 'r2'),
      wait(20),
      sendCommand('resume'),
      completed,
    ],
  }),
  deployment({
    name: 'gd-template-at-zero',
    title: 'A template set at zero replicas applies to all new pods, regardless of the previous allowance',
    spec: { replicas: 3, updateStrategy: { ...RECREATE, partition: '10%' } },
    script: [
      template('r2'),
      completed,
      scale(0),
      steadyState,
      template('r5'),
      stableAt('r5'),
      scale(3),
      pods(3, 'r5'),
      steadyState,
    ],
  }),
  deployment({
    name: 'gd-first-creation-fixed',
    title: 'Template changes skip the steps as long as no pod has ever been ready',
    pods: 0,
    spec: {
      replicas: 0,
      updateStrategy: { type: 'RollingUpdate', canary: { steps: [{ partition: 3 }, { pause: {} }] } },
    },
    script: [
      ...[template('r3'), stableAt('r3'), scale(4), wait(20), template('r2'), wait(2), template('r5')],
      ...[pods(4, 'r5'), completed],
    ],
  }),
  deployment({
    name: 'gd-listed-in-surge',
    title: 'An old pod in podsToDelete is replaced at the old revision, even through a surge',
    spec: { replicas: 4, updateStrategy: { type: 'RollingUpdate', maxSurge: 1, maxUnavailable: 0, partition: 3 } },
    script: [template('r2'), pods(1, 'r2'), steadyState, listToDelete(0), steadyState],
  }),
  deployment({
    name: 'gd-scale-in-stuck',
    title: 'Scale-in during a stuck rollout deletes as many broken pods as the budget leaves room for',
    spec: { replicas: 20, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: '25%', maxSurge: '25%' } },
    script: [template('r3'), pods(10, 'r3'), wait(30), scale(10), wait(30), template('r2'), completed],
  }),
  deployment({
    name: 'gd-labels-in-surge',
    title: 'A metadata-only update creates no surge pods',
    spec: { replicas: 4, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 2 } },
    script: [template('r2'), completed, template('r4'), completed],
  }),
];

const STATEFUL_SETS: Scenario[] = [
  statefulSet({
    name: 'gsts-update-under-lost-node',
    title: 'OrderedReady deletes no available pod for an update while an unreachable lower ordinal blocks recreation',
    spec: { replicas: 3, updateStrategy: { rollingUpdate: { maxUnavailable: 2 } } },
    script: [failNode('n2'), wait(15), template('r2'), wait(30), recoverNode('n2'), completed],
  }),
  statefulSet({
    name: 'gsts-replaces-during-scale-in',
    title: 'Pod replacement and updates continue while surplus pods wait for their hooks',
    isUndisturbed: true,
    spec: { ...parallel({ maxUnavailable: 1 }), replicas: 5, preDeleteUpdateStrategy: DRAIN },
    lifecycleHook: (run) => (run <= 2 ? 'Failed' : 'Successful'),
    script: [scale(3), wait(5), evict(0), wait(10), template('r2'), pods(3, 'r2'), retryHooks, completed],
  }),
  statefulSet({
    name: 'gsts-replaces-in-order',
    title: 'OrderedReady replaces an evicted pod before the second surplus pod has started its hook',
    isUndisturbed: true,
    spec: { replicas: 5, preDeleteUpdateStrategy: DRAIN },
    lifecycleHook: (run) => (run === 1 ? 'Failed' : 'Successful'),
    script: [scale(3), wait(5), evict(0), wait(15), blocked('GateFailed'), retryHooks, steadyState],
  }),
  statefulSet({
    name: 'gsts-scale-in-after-surge',
    title: 'After a rollout, surplus pods are not kept as surge, even if a pod is unreachable',
    spec: { ...parallel({ maxSurge: 2, maxUnavailable: 3 }), replicas: 6 },
    script: [template('r2'), completed, failNode('n2'), wait(10), scale(3), wait(30), recoverNode('n2'), steadyState],
  }),
  statefulSet({
    name: 'gsts-no-surge-for-kept',
    title: 'No surge pod is created for an old pod that compensates for an updated pod below the partition',
    spec: { ...parallel({ partition: 2, maxSurge: 1, maxUnavailable: 1 }), replicas: 5 },
    script: [
      template('r2'),
      steadyState,
      rollingUpdate('partition 3', { partition: 3 }),
      steadyState,
      kubectlDelete(4),
      steadyState,
      edit('reserveOrders 1', () => ({ reserveOrders: [1] })),
      steadyState,
    ],
  }),
  statefulSet({
    name: 'gsts-steps-while-terminating',
    title: 'Steps are not skipped when the only pod is terminating',
    isUndisturbed: true,
    spec: { replicas: 1, updateStrategy: { canary: { steps: [{ pause: {} }] } } },
    script: [
      failNode('n1'),
      kubectlDelete(0),
      wait(3),
      template('r3'),
      wait(5),
      recoverNode('n1'),
      pods(1, 'r1'),
      wait(5),
    ],
  }),
  statefulSet({
    name: 'gsts-partition-at-zero',
    title: 'A partition survives scaling to zero',
    spec: { replicas: 5, updateStrategy: { rollingUpdate: { partition: 3 } } },
    script: [template('r2'), steadyState, scale(0), steadyState, wait(5), scale(5), pods(2, 'r2'), steadyState],
  }),
];

export const CONCURRENT_EDITS: readonly Scenario[] = [...DEPLOYMENTS, ...STATEFUL_SETS];
