/** Tests the GameStatefulSet invariants on synthetic audit logs. */
import { describe, expect, test } from 'vitest';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { broken, table } from './cases.ts';
import { judge } from './checker.ts';
import { AuditStory } from './log-builder.ts';

type Spec = Partial<GameStatefulSet['spec']>;

const updating = (
  rollingUpdate: NonNullable<NonNullable<Spec['updateStrategy']>['rollingUpdate']>,
): Pick<Spec, 'updateStrategy'> => ({ updateStrategy: { type: 'RollingUpdate', rollingUpdate } });

/** Five ready pods at the stable revision r1, older than every grace period. */
const fivePods = (spec: Spec, ordinals = [0, 1, 2, 3, 4]): AuditStory =>
  new AuditStory('GameStatefulSet')
    .writeSpec({ replicas: 5, ...spec })
    .writeStatus({ updateRevision: 'r2', currentRevision: 'r1' })
    .createReady(ordinals.map((ordinal) => `lobby-${ordinal}`))
    .pass(60_000);

const recreate = (log: AuditStory, ordinal: number): AuditStory =>
  log.delete(`lobby-${ordinal}`).create(`lobby-${ordinal}`, { revision: 'r2' });

describe('budget', () => {
  const deleteTwo = (spec: Spec) => fivePods(spec).delete('lobby-4').delete('lobby-3');
  table([
    { name: 'defaults to 25%, which is two of five', story: () => deleteTwo({}), want: [] },
    { name: 'reports a third delete', story: () => deleteTwo({}).delete('lobby-2'), want: ['budget games/lobby-2'] },
    {
      name: 'reads rollingUpdate.maxUnavailable',
      story: () => deleteTwo(updating({ maxUnavailable: 1 })),
      want: ['budget games/lobby-3'],
    },
    {
      name: 'rounds up even if maxSurge is set',
      story: () => deleteTwo({ ...updating({ maxUnavailable: '25%', maxSurge: 1 }) }),
      want: [],
    },
  ]);
});

describe('surge', () => {
  const createSixth = (spec: Spec) => fivePods({ ...spec, ...updating({ maxSurge: 1 }) }).create('lobby-5');
  table([
    {
      name: 'allows a surge pod under Parallel',
      story: () => createSixth({ podManagementPolicy: 'Parallel' }),
      want: [],
    },
    { name: 'reports a surge pod under OrderedReady', story: () => createSixth({}), want: ['surge games/lobby-5'] },
    {
      name: 'allows replacing an evicted pod while surplus pods remain',
      story: () => fivePods({}).writeSpec({ replicas: 3 }).pass(60_000).evict('lobby-0').pass(60_000).create('lobby-0'),
      want: [],
    },
  ]);
});

describe('partition', () => {
  const budget = { maxUnavailable: 5 };
  table([
    {
      name: 'allows updating ordinals 3 and 4 at partition 3',
      story: () => recreate(recreate(fivePods(updating({ ...budget, partition: 3 })), 4), 3),
      want: [],
    },
    {
      name: 'reports updating ordinal 2 regardless of the other pods',
      story: () => recreate(fivePods(updating({ ...budget, partition: 3 })), 2),
      want: ['partition games/lobby-2'],
    },
    {
      name: 'keeps two of five ordinals at 50%',
      story: () => recreate(recreate(fivePods(updating({ ...budget, partition: '50%' })), 2), 1),
      want: ['partition games/lobby-1'],
    },
    {
      name: 'allows updating ordinal 4 at partition 3 if ordinal 1 is reserved',
      story: () =>
        recreate(fivePods({ reserveOrders: [1], ...updating({ ...budget, partition: 3 }) }, [0, 2, 3, 4, 5]), 4),
      want: [],
    },
    {
      name: 'reports updating ordinal 3 at partition 3 if ordinal 1 is reserved',
      story: () =>
        recreate(fivePods({ reserveOrders: [1], ...updating({ ...budget, partition: 3 }) }, [0, 2, 3, 4, 5]), 3),
      want: ['partition games/lobby-3'],
    },
    {
      name: 'allows recreating a pod at the stable revision',
      story: () =>
        fivePods(updating({ partition: 5 }))
          .evict('lobby-0')
          .create('lobby-0'),
      want: [],
    },
  ]);
});

describe('partition during the initial OrderedReady creation', () => {
  /** Ordinals 0 and 1 are ready. Ordinal 2 has never been ready. */
  const partlyCreated = (spec: Spec, status: GameStatefulSet['status'] = {}): AuditStory =>
    new AuditStory('GameStatefulSet')
      .writeSpec({ replicas: 5, ...updating({ partition: 3, maxUnavailable: 5 }), ...spec })
      .writeStatus({ updateRevision: 'r2', currentRevision: 'r1', ...status })
      .createReady(['lobby-0', 'lobby-1'])
      .create('lobby-2')
      .pass(60_000);
  table([
    { name: 'allows recreating a pod that was never ready', story: () => recreate(partlyCreated({}), 2), want: [] },
    {
      name: 'allows patching a pod that was never ready',
      story: () => partlyCreated({}).setImage('lobby-2', 'game:2', 'r2'),
      want: [],
    },
    {
      name: 'allows replacing an evicted pod at the new revision',
      story: () => partlyCreated({}).evict('lobby-0').create('lobby-0', { revision: 'r2' }),
      want: [],
    },
    {
      name: 'reports recreating a ready pod',
      story: () => recreate(partlyCreated({}), 1),
      want: ['partition games/lobby-1'],
    },
    {
      name: 'reports patching a ready pod',
      story: () => partlyCreated({}).setImage('lobby-0', 'game:2', 'r2'),
      want: ['partition games/lobby-0'],
    },
    {
      name: 'enforces the partition once createdInFull is set',
      story: () => recreate(partlyCreated({}, { createdInFull: true }), 2),
      want: ['partition games/lobby-2'],
    },
    {
      name: 'enforces the partition under Parallel',
      story: () => recreate(partlyCreated({ podManagementPolicy: 'Parallel' }), 2),
      want: ['partition games/lobby-2'],
    },
  ]);
});

describe('OnDelete', () => {
  const ON_DELETE = { updateStrategy: { type: 'OnDelete' } } as const;
  const onDelete = (): AuditStory =>
    fivePods(ON_DELETE).change('lobby-4', 'kwok', ({ spec }) => {
      spec.nodeName = 'node-1';
    });
  table([
    {
      name: 'reports deleting a replica',
      story: () => onDelete().delete('lobby-4'),
      want: ['on-delete games/lobby-4'],
    },
    {
      name: 'reports an in-place update',
      story: () => onDelete().setImage('lobby-4', 'game:2', 'r2'),
      want: ['on-delete games/lobby-4'],
    },
    {
      name: 'allows recreating a pod that a user deleted',
      story: () => onDelete().delete('lobby-4', 'kubectl').create('lobby-4', { revision: 'r2' }),
      want: [],
    },
    {
      name: 'allows deleting a surplus pod',
      story: () =>
        onDelete()
          .writeSpec({ replicas: 4, ...ON_DELETE })
          .delete('lobby-4'),
      want: [],
    },
    {
      name: 'allows deleting a pod with a reserved ordinal',
      story: () =>
        onDelete()
          .writeSpec({ replicas: 5, reserveOrders: [4], ...ON_DELETE })
          .delete('lobby-4'),
      want: [],
    },
    {
      name: 'allows deleting an unscheduled pod, which may be waiting for a deleted claim',
      story: () => onDelete().delete('lobby-0', 'kubectl').pass(6_000).create('lobby-0').pass(20_000).delete('lobby-0'),
      want: [],
    },
    {
      name: 'allows a delete right after a switch to OnDelete',
      story: () =>
        fivePods({})
          .writeSpec({ replicas: 5, updateStrategy: { type: 'OnDelete' } })
          .delete('lobby-4'),
      want: [],
    },
  ]);
});

describe('force delete', () => {
  const allowForce = (pod: Pod) => {
    pod.spec.nodeName = 'node-1';
    pod.metadata.annotations = { 'pod.gamestatefulset.bkbcs.tencent.com/node-lost-force-delete': 'true' };
  };
  const terminatingFor = (log: AuditStory, ms: number) => log.delete('lobby-4', 'kubectl').pass(ms);
  table([
    {
      name: 'is allowed with the annotation 10 s after deletionTimestamp',
      story: () => terminatingFor(fivePods({}).change('lobby-4', 'kubectl', allowForce), 10_000).forceDelete('lobby-4'),
      want: [],
    },
    {
      name: 'is reported 9 s after deletionTimestamp',
      story: () => terminatingFor(fivePods({}).change('lobby-4', 'kubectl', allowForce), 9_000).forceDelete('lobby-4'),
      want: ['force games/lobby-4'],
    },
    {
      name: 'is reported on a Ready node',
      story: () =>
        terminatingFor(
          fivePods({}).reportNode('node-1', true).change('lobby-4', 'kubectl', allowForce),
          10_000,
        ).forceDelete('lobby-4'),
      want: ['force games/lobby-4'],
    },
    {
      name: 'is allowed on a node that became NotReady',
      story: () =>
        terminatingFor(fivePods({}).reportNode('node-1', true).change('lobby-4', 'kubectl', allowForce), 10_000)
          .reportNode('node-1', false)
          .forceDelete('lobby-4'),
      want: [],
    },
    {
      name: 'is reported without a prior graceful delete',
      story: () => fivePods({}).change('lobby-4', 'kubectl', allowForce).forceDelete('lobby-4'),
      want: ['force games/lobby-4'],
    },
    {
      name: 'is reported without the annotation',
      story: () => terminatingFor(fivePods({}), 60_000).forceDelete('lobby-4'),
      want: ['force games/lobby-4'],
    },
  ]);
});

test('checks and counts GameStatefulSet writes', () => {
  const log = recreate(fivePods(updating({ maxUnavailable: 5, partition: 3 })), 4);
  expect(broken(log)).toEqual([]);
  expect(judge(log.events).judged).toEqual({ spending: 1, creates: 6, turns: 6, known: 0, questions: 0 });
});
