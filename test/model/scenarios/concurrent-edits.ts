/** Of both kinds: what an edit in the middle of something else leaves alone, and what it does not leave behind. */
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
    title: 'A pause gives the surge back; the old pod whose players are asked to leave stays',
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
    title: 'A rollout that the partition holds is held also while there are no pods: three of five come back old',
    spec: { replicas: 5, updateStrategy: { ...RECREATE, partition: 3 } },
    play: [template('r2'), pods(2, 'r2'), calm, scale(0), calm, wait(5), scale(5), pods(2, 'r2'), calm],
  }),
  deployment({
    name: 'gd-share-at-one',
    title: 'Half of one pod is none, and half of four is two again',
    spec: { replicas: 4, updateStrategy: { ...RECREATE, partition: '50%' } },
    play: [template('r2'), pods(2, 'r2'), calm, scale(1), calm, wait(5), scale(4), pods(2, 'r2'), calm],
  }),
  deployment({
    name: 'gd-restart-aborted',
    title: 'The way back from a restart by annotation restarts no pod again',
    spec: { replicas: 4, updateStrategy: IN_PLACE },
    play: [template('r6'), pods(2, 'r6'), say('abort'), rolledBack],
  }),
  deployment({
    name: 'gd-first-batch-mended',
    title: 'A first batch that never came up is made anew, and no partition keeps it',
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
    title: 'A workload that has served has its steps, also where another template comes before its pods are back',
    spec: {
      replicas: 4,
      updateStrategy: { type: 'RollingUpdate', canary: { steps: [{ partition: 3 }, { pause: {} }] } },
    },
    play: [scale(0), calm, scale(4), wait(2), template('r2'), pods(1, 'r2'), wait(20), say('resume'), completed],
  }),
  deployment({
    name: 'gd-template-at-zero',
    title: 'Another template while there are no pods is that of all that come, whatever the rollout before has said',
    spec: { replicas: 3, updateStrategy: { ...RECREATE, partition: '10%' } },
    play: [template('r2'), completed, scale(0), calm, template('r5'), stableAt('r5'), scale(3), pods(3, 'r5'), calm],
  }),
  deployment({
    name: 'gd-first-creation-mended',
    title:
      'While no pod of a first creation has ever been ready, another template has no steps, and one more has none either',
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
    title: 'An old pod that the user names is made anew as an old one, also where a surge comes first',
    spec: { replicas: 4, updateStrategy: { type: 'RollingUpdate', maxSurge: 1, maxUnavailable: 0, partition: 3 } },
    play: [template('r2'), pods(1, 'r2'), calm, listToDelete(0), calm],
  }),
  deployment({
    name: 'gd-scale-in-stuck',
    title: 'A scale-in under a broken image takes the broken pods that the budget leaves it',
    spec: { replicas: 20, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: '25%', maxSurge: '25%' } },
    play: [template('r3'), pods(10, 'r3'), wait(30), scale(10), wait(30), template('r2'), completed],
  }),
  deployment({
    name: 'gd-labels-in-surge',
    title: 'New labels need no surge: no pod goes out of service for them',
    spec: { replicas: 4, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 2 } },
    play: [template('r2'), completed, template('r4'), completed],
  }),
];

const SETS: Story[] = [
  set({
    name: 'gsts-update-under-lost-node',
    title: 'In order, no pod in service is deleted for an update while one below it is lost: it could not come back',
    spec: { replicas: 3, updateStrategy: { rollingUpdate: { maxUnavailable: 2 } } },
    play: [loseNode('n2'), wait(15), template('r2'), wait(30), findNode('n2'), completed],
  }),
  set({
    name: 'gsts-heals-beside-scale-in',
    title: 'A lost ordinal comes back, and an update goes on, while pods beyond replicas wait for their hooks',
    isUndisturbed: true,
    spec: { ...parallel({ maxUnavailable: 1 }), replicas: 5, preDeleteUpdateStrategy: DRAIN },
    gate: (run) => (run <= 2 ? 'Failed' : 'Successful'),
    play: [scale(3), wait(5), evict(0), wait(10), template('r2'), pods(3, 'r2'), retryGates, completed],
  }),
  set({
    name: 'gsts-heals-in-order',
    title: 'So it does under OrderedReady, where the second surplus pod has not been asked yet',
    isUndisturbed: true,
    spec: { replicas: 5, preDeleteUpdateStrategy: DRAIN },
    gate: (run) => (run === 1 ? 'Failed' : 'Successful'),
    play: [scale(3), wait(5), evict(0), wait(15), blocked('GateFailed'), retryGates, calm],
  }),
  set({
    name: 'gsts-scale-in-after-surge',
    title: 'After a rollout pods beyond replicas are no surge, also where a pod is lost',
    spec: { ...parallel({ maxSurge: 2, maxUnavailable: 3 }), replicas: 6 },
    play: [template('r2'), completed, loseNode('n2'), wait(10), scale(3), wait(30), findNode('n2'), calm],
  }),
  set({
    name: 'gsts-no-surge-for-kept',
    title: 'No surge is made for an old pod that stays in place of a new one below the partition',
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
    title: 'Steps are not skipped because the only pod is on its way out',
    isUndisturbed: true,
    spec: { replicas: 1, updateStrategy: { canary: { steps: [{ pause: {} }] } } },
    play: [loseNode('n1'), kubectlDelete(0), wait(3), template('r3'), wait(5), findNode('n1'), pods(1, 'r1'), wait(5)],
  }),
  set({
    name: 'gsts-partition-at-zero',
    title: 'A rollout that the partition holds is held also while there are no pods',
    spec: { replicas: 5, updateStrategy: { rollingUpdate: { partition: 3 } } },
    play: [template('r2'), calm, scale(0), calm, wait(5), scale(5), pods(2, 'r2'), calm],
  }),
];

export const SPARED: readonly Story[] = [...DEPLOYMENTS, ...SETS];
