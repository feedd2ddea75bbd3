/** GameStatefulSet scenarios: ordering, ordinals, claims and node failures. */
import { DRAIN } from './fake-hooks.ts';
import {
  adopt,
  allowForce,
  blocked,
  calm,
  completed,
  edit,
  evict,
  findNode,
  kubectlDelete,
  loseNode,
  pods,
  release,
  retryGates,
  rolledBack,
  rollingUpdate,
  scale,
  strategy,
  template,
  wait,
} from './script.ts';
import { type Story, set } from './types.ts';

const PARALLEL = { podManagementPolicy: 'Parallel' } as const;
const IN_PLACE = { type: 'InplaceUpdate' } as const;

const UPDATES: Story[] = [
  set({
    name: 'gsts-ordered',
    title: 'OrderedReady recreates pods one at a time, from the highest ordinal down',
    spec: { replicas: 3 },
    play: [template('r2'), completed],
  }),
  set({
    name: 'gsts-ordered-alone',
    title: 'OrderedReady updates one pod at a time regardless of maxUnavailable',
    spec: { replicas: 3, updateStrategy: { ...IN_PLACE, rollingUpdate: { maxUnavailable: '100%' } } },
    play: [template('r2'), completed],
  }),
  set({
    name: 'gsts-parallel',
    title: 'Parallel updates as many pods at a time as maxUnavailable allows',
    spec: { ...PARALLEL, replicas: 5, updateStrategy: { rollingUpdate: { partition: 3, maxUnavailable: '25%' } } },
    play: [template('r2'), calm, rollingUpdate('partition 0', { partition: 0 }), completed],
  }),
  set({
    name: 'gsts-surge',
    title: 'Surge ordinals make room for the update and are deleted afterward',
    spec: { ...PARALLEL, replicas: 3, updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } },
    play: [template('r2'), completed],
  }),
  set({
    name: 'gsts-in-place',
    title: 'An OrderedReady in-place update keeps the name, node and claims of each pod',
    spec: { replicas: 3, updateStrategy: IN_PLACE },
    play: [template('r2'), completed],
  }),
  set({
    name: 'gsts-in-place-parallel',
    title: 'Parallel updates pods in place concurrently, up to maxUnavailable',
    spec: { ...PARALLEL, replicas: 4, updateStrategy: { ...IN_PLACE, rollingUpdate: { maxUnavailable: 2 } } },
    play: [template('r2'), completed],
  }),
  set({
    name: 'gsts-on-delete',
    title: 'OnDelete updates a pod only when a user deletes it',
    spec: { replicas: 3, updateStrategy: { type: 'OnDelete' } },
    isUndisturbed: true,
    play: [template('r2'), blocked('WaitsForDeletion'), kubectlDelete(1), calm],
  }),
  set({
    name: 'gsts-hot-patch',
    title: 'HotPatchUpdate under OrderedReady waits for each pod to report the new images',
    spec: { replicas: 3, updateStrategy: { type: 'HotPatchUpdate' } },
    play: [template('r2'), completed],
  }),
  set({
    name: 'gsts-partition',
    title: 'A deleted pod is recreated at the revision that the partition assigns to its ordinal',
    spec: { replicas: 3, updateStrategy: { rollingUpdate: { partition: 2 } } },
    play: [
      template('r2'),
      calm,
      kubectlDelete(0),
      calm,
      kubectlDelete(2),
      calm,
      rollingUpdate('partition 0', { partition: 0 }),
      completed,
    ],
  }),
];

const ROLLED_BACK: Story[] = [
  set({
    name: 'gsts-partition-rollback',
    title: 'The pod at the partition follows a rollback and then a third template',
    spec: { replicas: 3, updateStrategy: { ...IN_PLACE, rollingUpdate: { partition: 2 } } },
    play: [
      template('r2'),
      calm,
      template('r1'),
      rolledBack,
      template('r5'),
      calm,
      rollingUpdate('partition 0', { partition: 0 }),
      completed,
    ],
  }),
];

const FAILURES: Story[] = [
  set({
    name: 'gsts-broken-template',
    title: 'A GameStatefulSet stuck on a broken template recovers automatically when the template is fixed',
    spec: { replicas: 3 },
    play: [template('r3'), wait(30), template('r2'), completed],
  }),
  set({
    name: 'gsts-first-creation-mended',
    title: 'A new template unblocks a stuck initial creation despite the partition; available pods stay old',
    spec: { replicas: 4, updateStrategy: { rollingUpdate: { partition: 3 } } },
    pods: 0,
    isUndisturbed: true,
    play: [
      pods(2, 'r1'),
      template('r3'),
      pods(1, 'r3'),
      wait(15),
      template('r2'),
      calm,
      rollingUpdate('partition 0', { partition: 0 }),
      completed,
    ],
  }),
  set({
    name: 'gsts-all-broken',
    title: 'If a template breaks all pods, the next template replaces them all at once',
    spec: { ...PARALLEL, replicas: 3, updateStrategy: { rollingUpdate: { maxUnavailable: '100%' } } },
    isUndisturbed: true,
    play: [template('r3'), pods(3, 'r3'), wait(20), template('r2'), completed],
  }),
  set({
    name: 'gsts-rollback',
    title: 'A rollback during a rollout proceeds in ordinal order',
    spec: { replicas: 3, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] as never },
    play: [template('r2'), pods(2, 'r2'), template('r1'), rolledBack],
  }),
  set({
    name: 'gsts-evicted',
    title: 'Failed pods are recreated under the same name, lowest ordinal first',
    spec: { replicas: 3 },
    play: [evict(0), evict(2), calm],
  }),
  set({
    name: 'gsts-lost-node',
    title: 'A terminating pod on an unreachable node is not replaced until the user allows a force delete',
    spec: { replicas: 2 },
    isUndisturbed: true,
    play: [loseNode('n2'), kubectlDelete(1), wait(10), allowForce(1), calm],
  }),
  set({
    name: 'gsts-gone-node',
    title: 'A deleted Node is treated as unreachable',
    spec: { replicas: 2 },
    isUndisturbed: true,
    play: [allowForce(1), loseNode('n2', true), kubectlDelete(1), calm, findNode('n2'), calm],
  }),
  set({
    name: 'gsts-gate-retried',
    title: 'A failed pre-delete hook blocks an ordered update until a user retries it',
    spec: { replicas: 2, preDeleteUpdateStrategy: DRAIN },
    gate: (run) => (run === 1 ? 'Failed' : 'Successful'),
    isUndisturbed: true,
    play: [template('r2'), blocked('GateFailed'), wait(10), retryGates, completed],
  }),
  set({
    name: 'gsts-orphaned-pods',
    title: 'An adopted pod with a surplus ordinal is deleted; a released pod is recreated',
    spec: { replicas: 2 },
    isUndisturbed: true,
    play: [adopt('lobby-5'), calm, release(1), calm],
  }),
];

const SCALE: Story[] = [
  set({
    name: 'gsts-scale-ordered',
    title: 'OrderedReady scales out from the lowest ordinal, scales in from the highest and waits for unavailable pods',
    spec: { replicas: 2 },
    isUndisturbed: true,
    play: [scale(4), calm, loseNode('n2'), scale(2), wait(15), findNode('n2'), calm],
  }),
  set({
    name: 'gsts-claims',
    title: 'Claims are created before their pod, kept on scale-in and reused on scale-out',
    spec: { replicas: 1, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] as never },
    isUndisturbed: true,
    play: [scale(3), calm, scale(1), calm, scale(2), calm],
  }),
  set({
    name: 'gsts-gate-scale-in',
    title: 'Scale-in runs the pre-delete hook of the highest ordinal; a scale-out cancels the deletion',
    spec: { replicas: 3, preDeleteUpdateStrategy: DRAIN },
    isUndisturbed: true,
    play: [scale(1), wait(2), scale(3), calm, scale(1), calm],
  }),
  set({
    name: 'gsts-scale-parallel',
    title: 'Parallel scales without waiting for other pods',
    spec: { ...PARALLEL, replicas: 1 },
    play: [scale(4), calm, scale(1), calm],
  }),
  set({
    name: 'gsts-scale-in-rollout',
    title: 'Replicas change in the middle of a rollout',
    spec: { ...PARALLEL, replicas: 3, updateStrategy: { rollingUpdate: { maxUnavailable: 1 } } },
    play: [template('r2'), pods(1, 'r2'), scale(5), pods(3, 'r2'), scale(2), completed],
  }),
  set({
    name: 'gsts-create-batch',
    title: 'createBatch limits the initial creation of a Parallel GameStatefulSet',
    spec: { ...PARALLEL, replicas: 5, scaleStrategy: { createBatch: 2 } },
    pods: 0,
    play: [calm],
  }),
  set({
    name: 'gsts-reserve-orders',
    title: 'Reserved ordinals are skipped and higher ones are used instead',
    spec: { replicas: 3 },
    play: [
      edit('reserveOrders [1]', () => ({ reserveOrders: [1] })),
      calm,
      scale(2),
      calm,
      edit('reserveOrders []', () => ({ reserveOrders: [] })),
      calm,
    ],
  }),
  set({
    name: 'gsts-paused-by-user',
    title: 'updateStrategy.paused stops updates but not scaling',
    spec: { replicas: 2, updateStrategy: { paused: true } },
    play: [template('r2'), wait(5), scale(3), calm, strategy('paused false', { paused: false }), completed],
  }),
];

export const STATEFUL_SETS: Story[] = [...UPDATES, ...ROLLED_BACK, ...FAILURES, ...SCALE];
