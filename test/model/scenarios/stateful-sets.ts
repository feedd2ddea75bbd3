/** GameStatefulSet scenarios: ordering, ordinals, claims and node failures. */
import { DRAIN } from './fake-hooks.ts';
import {
  adopt,
  allowForceDelete,
  blocked,
  completed,
  edit,
  evict,
  failNode,
  kubectlDelete,
  podQuota,
  pods,
  recoverNode,
  release,
  retryHooks,
  rolledBack,
  rollingUpdate,
  scale,
  steadyState,
  strategy,
  template,
  wait,
} from './script.ts';
import { type Scenario, statefulSet } from './types.ts';

const PARALLEL = { podManagementPolicy: 'Parallel' } as const;
const IN_PLACE = { type: 'InplaceUpdate' } as const;

const UPDATES: Scenario[] = [
  statefulSet({
    name: 'gsts-ordered',
    title: 'OrderedReady recreates pods one at a time, from the highest ordinal down',
    spec: { replicas: 3 },
    script: [template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-ordered-alone',
    title: 'OrderedReady updates one pod at a time regardless of maxUnavailable',
    spec: { replicas: 3, updateStrategy: { ...IN_PLACE, rollingUpdate: { maxUnavailable: '100%' } } },
    script: [template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-parallel',
    title: 'Parallel updates as many pods at a time as maxUnavailable allows',
    spec: { ...PARALLEL, replicas: 5, updateStrategy: { rollingUpdate: { partition: 3, maxUnavailable: '25%' } } },
    script: [template('r2'), steadyState, rollingUpdate('partition 0', { partition: 0 }), completed],
  }),
  statefulSet({
    name: 'gsts-surge',
    title: 'Surge ordinals make room for the update and are deleted afterward',
    spec: { ...PARALLEL, replicas: 3, updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } },
    script: [template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-tight-quota',
    title: 'Under a quota without room for the surge, each ordinal is refilled as soon as its pod is gone',
    spec: { ...PARALLEL, replicas: 4, updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 1 } } },
    script: [podQuota(4), template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-in-place',
    title: 'An OrderedReady in-place update keeps the name, node and claims of each pod',
    spec: { replicas: 3, updateStrategy: IN_PLACE },
    script: [template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-in-place-parallel',
    title: 'Parallel updates pods in place concurrently, up to maxUnavailable',
    spec: { ...PARALLEL, replicas: 4, updateStrategy: { ...IN_PLACE, rollingUpdate: { maxUnavailable: 2 } } },
    script: [template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-on-delete',
    title: 'OnDelete updates a pod only when a user deletes it',
    spec: { replicas: 3, updateStrategy: { type: 'OnDelete' } },
    isUndisturbed: true,
    script: [template('r2'), blocked('WaitsForDeletion'), kubectlDelete(1), steadyState],
  }),
  statefulSet({
    name: 'gsts-hot-patch',
    title: 'HotPatchUpdate under OrderedReady waits for each pod to report the new images',
    spec: { replicas: 3, updateStrategy: { type: 'HotPatchUpdate' } },
    script: [template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-partition',
    title: 'A deleted pod is recreated at the revision that the partition assigns to its ordinal',
    spec: { replicas: 3, updateStrategy: { rollingUpdate: { partition: 2 } } },
    script: [
      template('r2'),
      steadyState,
      kubectlDelete(0),
      steadyState,
      kubectlDelete(2),
      steadyState,
      rollingUpdate('partition 0', { partition: 0 }),
      completed,
    ],
  }),
];

const ROLLED_BACK: Scenario[] = [
  statefulSet({
    name: 'gsts-partition-rollback',
    title: 'The pod at the partition follows a rollback and then a third template',
    spec: { replicas: 3, updateStrategy: { ...IN_PLACE, rollingUpdate: { partition: 2 } } },
    script: [
      template('r2'),
      steadyState,
      template('r1'),
      rolledBack,
      template('r5'),
      steadyState,
      rollingUpdate('partition 0', { partition: 0 }),
      completed,
    ],
  }),
];

const FAILURES: Scenario[] = [
  statefulSet({
    name: 'gsts-broken-template',
    title: 'A GameStatefulSet stuck on a broken template recovers automatically when the template is fixed',
    spec: { replicas: 3 },
    script: [template('r3'), wait(30), template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-first-creation-fixed',
    title: 'A new template unblocks a stuck initial creation despite the partition; available pods stay old',
    spec: { replicas: 4, updateStrategy: { rollingUpdate: { partition: 3 } } },
    pods: 0,
    isUndisturbed: true,
    script: [
      pods(2, 'r1'),
      template('r3'),
      pods(1, 'r3'),
      wait(15),
      template('r2'),
      steadyState,
      rollingUpdate('partition 0', { partition: 0 }),
      completed,
    ],
  }),
  statefulSet({
    name: 'gsts-all-broken',
    title: 'If a template breaks all pods, the next template replaces them all at once',
    spec: { ...PARALLEL, replicas: 3, updateStrategy: { rollingUpdate: { maxUnavailable: '100%' } } },
    isUndisturbed: true,
    script: [template('r3'), pods(3, 'r3'), wait(20), template('r2'), completed],
  }),
  statefulSet({
    name: 'gsts-rollback',
    title: 'A rollback during a rollout proceeds in ordinal order',
    spec: { replicas: 3, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] as never },
    script: [template('r2'), pods(2, 'r2'), template('r1'), rolledBack],
  }),
  statefulSet({
    name: 'gsts-evicted',
    title: 'Failed pods are recreated under the same name, lowest ordinal first',
    spec: { replicas: 3 },
    script: [evict(0), evict(2), steadyState],
  }),
  statefulSet({
    name: 'gsts-lost-node',
    title: 'A terminating pod on an unreachable node is not replaced until the user allows a force delete',
    spec: { replicas: 2 },
    isUndisturbed: true,
    script: [failNode('n2'), kubectlDelete(1), wait(10), allowForceDelete(1), steadyState],
  }),
  statefulSet({
    name: 'gsts-gone-node',
    title: 'A deleted Node is treated as unreachable',
    spec: { replicas: 2 },
    isUndisturbed: true,
    script: [allowForceDelete(1), failNode('n2', true), kubectlDelete(1), steadyState, recoverNode('n2'), steadyState],
  }),
  statefulSet({
    name: 'gsts-pre-delete-retried',
    title: 'A failed pre-delete hook blocks an ordered update until a user retries it',
    spec: { replicas: 2, preDeleteUpdateStrategy: DRAIN },
    lifecycleHook: (run) => (run === 1 ? 'Failed' : 'Successful'),
    isUndisturbed: true,
    script: [template('r2'), blocked('GateFailed'), wait(10), retryHooks, completed],
  }),
  statefulSet({
    name: 'gsts-orphaned-pods',
    title: 'An adopted pod with a surplus ordinal is deleted; a released pod is recreated',
    spec: { replicas: 2 },
    isUndisturbed: true,
    script: [adopt('lobby-5'), steadyState, release(1), steadyState],
  }),
];

const SCALE: Scenario[] = [
  statefulSet({
    name: 'gsts-scale-ordered',
    title: 'OrderedReady scales out from the lowest ordinal, scales in from the highest and waits for unavailable pods',
    spec: { replicas: 2 },
    isUndisturbed: true,
    script: [scale(4), steadyState, failNode('n2'), scale(2), wait(15), recoverNode('n2'), steadyState],
  }),
  statefulSet({
    name: 'gsts-claims',
    title: 'Claims are created before their pod, kept on scale-in and reused on scale-out',
    spec: { replicas: 1, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] as never },
    isUndisturbed: true,
    script: [scale(3), steadyState, scale(1), steadyState, scale(2), steadyState],
  }),
  statefulSet({
    name: 'gsts-pre-delete-scale-in',
    title: 'Scale-in runs the pre-delete hook of the highest ordinal; a scale-out cancels the deletion',
    spec: { replicas: 3, preDeleteUpdateStrategy: DRAIN },
    isUndisturbed: true,
    script: [scale(1), wait(2), scale(3), steadyState, scale(1), steadyState],
  }),
  statefulSet({
    name: 'gsts-scale-parallel',
    title: 'Parallel scales without waiting for other pods',
    spec: { ...PARALLEL, replicas: 1 },
    script: [scale(4), steadyState, scale(1), steadyState],
  }),
  statefulSet({
    name: 'gsts-scale-in-rollout',
    title: 'Replicas change in the middle of a rollout',
    spec: { ...PARALLEL, replicas: 3, updateStrategy: { rollingUpdate: { maxUnavailable: 1 } } },
    script: [template('r2'), pods(1, 'r2'), scale(5), pods(3, 'r2'), scale(2), completed],
  }),
  statefulSet({
    name: 'gsts-create-batch',
    title: 'createBatch limits the initial creation of a Parallel GameStatefulSet',
    spec: { ...PARALLEL, replicas: 5, scaleStrategy: { createBatch: 2 } },
    pods: 0,
    script: [steadyState],
  }),
  statefulSet({
    name: 'gsts-reserve-orders',
    title: 'Reserved ordinals are skipped and higher ones are used instead',
    spec: { replicas: 3 },
    script: [
      edit('reserveOrders [1]', () => ({ reserveOrders: [1] })),
      steadyState,
      scale(2),
      steadyState,
      edit('reserveOrders []', () => ({ reserveOrders: [] })),
      steadyState,
    ],
  }),
  statefulSet({
    name: 'gsts-paused-by-user',
    title: 'updateStrategy.paused stops updates but not scaling',
    spec: { replicas: 2, updateStrategy: { paused: true } },
    script: [template('r2'), wait(5), scale(3), steadyState, strategy('paused false', { paused: false }), completed],
  }),
];

export const STATEFUL_SETS: Scenario[] = [...UPDATES, ...ROLLED_BACK, ...FAILURES, ...SCALE];
