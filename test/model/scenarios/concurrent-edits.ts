/** Scenarios for both kinds in which an edit arrives during another operation. */
import { DRAIN } from './fake-hooks.ts';
import {
  blocked,
  calm,
  completed,
  edit,
  evict,
  findNode,
  kubectlDelete,
  listToDelete,
  loseNode,
  pods,
  retryGates,
  rolledBack,
  rollingUpdate,
  say,
  scale,
  stableAt,
  strategy,
  template,
  wait,
} from './script.ts';
import { deployment, IN_PLACE, RECREATE, type Story, set } from './types.ts';

const parallel = (fields: object) => ({
  podManagementPolicy: 'Parallel' as const,
  updateStrategy: { rollingUpdate: fields },
});

const DEPLOYMENTS: Story[] = [
  deployment({
    name: 'gd-paused-in-surge',
    title: 'Pausing deletes the surge pod and keeps the old pod that is draining',
    isUndisturbed: true,
    spec: {
      replicas: 4,
      preInplaceUpdateStrategy: DRAIN,
      updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 0, maxSurge: 1 },
    },
    gate: () => 'Failed',
    play: [template('r2'), pods(1, 'r2'), wait(5), strategy('paused: true', { paused: true }), calm],
  }),
  deployment({
    name: 'gd-partition-at-zero',
    title: 'A partition survives scaling to zero: three of five pods are recreated at the old revision',
    spec: { replicas: 5, updateStrategy: { ...RECREATE, partition: 3 } },
    play: [template('r2'), pods(2, 'r2'), calm, scale(0), calm, wait(5), scale(5), pods(2, 'r2'), calm],
  }),
  deployment({
    name: 'gd-share-at-one',
    title: 'A 50% partition keeps no old pod at one replica, and two again at four replicas',
    spec: { replicas: 4, updateStrategy: { ...RECREATE, partition: '50%' } },
    play: [template('r2'), pods(2, 'r2'), calm, scale(1), calm, wait(5), scale(4), pods(2, 'r2'), calm],
  }),
  deployment({
    name: 'gd-restart-aborted',
    title: 'Aborting a restart by annotation does not restart pods again',
    spec: { replicas: 4, updateStrategy: IN_PLACE },
    play: [template('r6'), pods(2, 'r6'), say('abort'), rolledBack],
  }),
  deployment({
    name: 'gd-first-batch-mended',
    title: 'A first batch that never became ready is replaced regardless of the partition',
    pods: 0,
    spec: {
      replicas: 0,
      scaleStrategy: { createBatch: '20%' },
      updateStrategy: { type: 'RollingUpdate', partition: 5 },
    },
    play: [template('r3'), stableAt('r3'), scale(10), wait(20), template('r2'), pods(10, 'r2'), completed],
  }),
  deployment({
    name: 'gd-back-from-zero',
    title: 'Steps still apply if the template changes while a previously ready workload scales up from zero',
    spec: {
      replicas: 4,
      updateStrategy: { type: 'RollingUpdate', canary: { steps: [{ partition: 3 }, { pause: {} }] } },
    },
    play: [scale(0), calm, scale(4), wait(2), template('r2'), pods(1, 'r2'), wait(20), say('resume'), completed],
  }),
  deployment({
    name: 'gd-template-at-zero',
    title: 'A template set at zero replicas applies to all new pods, regardless of the previous allowance',
    spec: { replicas: 3, updateStrategy: { ...RECREATE, partition: '10%' } },
    play: [template('r2'), completed, scale(0), calm, template('r5'), stableAt('r5'), scale(3), pods(3, 'r5'), calm],
  }),
  deployment({
    name: 'gd-first-creation-mended',
    title: 'Template changes skip the steps as long as no pod has ever been ready',
    pods: 0,
    spec: {
      replicas: 0,
      updateStrategy: { type: 'RollingUpdate', canary: { steps: [{ partition: 3 }, { pause: {} }] } },
    },
    play: [
      ...[template('r3'), stableAt('r3'), scale(4), wait(20), template('r2'), wait(2), template('r5')],
      ...[pods(4, 'r5'), completed],
    ],
  }),
  deployment({
    name: 'gd-listed-in-surge',
    title: 'An old pod in podsToDelete is replaced at the old revision, even through a surge',
    spec: { replicas: 4, updateStrategy: { type: 'RollingUpdate', maxSurge: 1, maxUnavailable: 0, partition: 3 } },
    play: [template('r2'), pods(1, 'r2'), calm, listToDelete(0), calm],
  }),
  deployment({
    name: 'gd-scale-in-stuck',
    title: 'Scale-in during a stuck rollout deletes as many broken pods as the budget leaves room for',
    spec: { replicas: 20, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: '25%', maxSurge: '25%' } },
    play: [template('r3'), pods(10, 'r3'), wait(30), scale(10), wait(30), template('r2'), completed],
  }),
  deployment({
    name: 'gd-labels-in-surge',
    title: 'A metadata-only update creates no surge pods',
    spec: { replicas: 4, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 2 } },
    play: [template('r2'), completed, template('r4'), completed],
  }),
];

const STATEFUL_SETS: Story[] = [
  set({
    name: 'gsts-update-under-lost-node',
    title: 'OrderedReady deletes no available pod for an update while an unreachable lower ordinal blocks recreation',
    spec: { replicas: 3, updateStrategy: { rollingUpdate: { maxUnavailable: 2 } } },
    play: [loseNode('n2'), wait(15), template('r2'), wait(30), findNode('n2'), completed],
  }),
  set({
    name: 'gsts-heals-beside-scale-in',
    title: 'Pod replacement and updates continue while surplus pods wait for their hooks',
    isUndisturbed: true,
    spec: { ...parallel({ maxUnavailable: 1 }), replicas: 5, preDeleteUpdateStrategy: DRAIN },
    gate: (run) => (run <= 2 ? 'Failed' : 'Successful'),
    play: [scale(3), wait(5), evict(0), wait(10), template('r2'), pods(3, 'r2'), retryGates, completed],
  }),
  set({
    name: 'gsts-heals-in-order',
    title: 'OrderedReady replaces an evicted pod before the second surplus pod has started its hook',
    isUndisturbed: true,
    spec: { replicas: 5, preDeleteUpdateStrategy: DRAIN },
    gate: (run) => (run === 1 ? 'Failed' : 'Successful'),
    play: [scale(3), wait(5), evict(0), wait(15), blocked('GateFailed'), retryGates, calm],
  }),
  set({
    name: 'gsts-scale-in-after-surge',
    title: 'After a rollout, surplus pods are not kept as surge, even if a pod is unreachable',
    spec: { ...parallel({ maxSurge: 2, maxUnavailable: 3 }), replicas: 6 },
    play: [template('r2'), completed, loseNode('n2'), wait(10), scale(3), wait(30), findNode('n2'), calm],
  }),
  set({
    name: 'gsts-no-surge-for-kept',
    title: 'No surge pod is created for an old pod that compensates for an updated pod below the partition',
    spec: { ...parallel({ partition: 2, maxSurge: 1, maxUnavailable: 1 }), replicas: 5 },
    play: [
      template('r2'),
      calm,
      rollingUpdate('partition 3', { partition: 3 }),
      calm,
      kubectlDelete(4),
      calm,
      edit('reserveOrders 1', () => ({ reserveOrders: [1] })),
      calm,
    ],
  }),
  set({
    name: 'gsts-steps-while-it-goes',
    title: 'Steps are not skipped when the only pod is terminating',
    isUndisturbed: true,
    spec: { replicas: 1, updateStrategy: { canary: { steps: [{ pause: {} }] } } },
    play: [loseNode('n1'), kubectlDelete(0), wait(3), template('r3'), wait(5), findNode('n1'), pods(1, 'r1'), wait(5)],
  }),
  set({
    name: 'gsts-partition-at-zero',
    title: 'A partition survives scaling to zero',
    spec: { replicas: 5, updateStrategy: { rollingUpdate: { partition: 3 } } },
    play: [template('r2'), calm, scale(0), calm, wait(5), scale(5), pods(2, 'r2'), calm],
  }),
];

export const SPARED: readonly Story[] = [...DEPLOYMENTS, ...STATEFUL_SETS];
