/** Tests the partition invariant on synthetic audit logs. */
import { describe, expect, test } from 'vitest';
import type { StepLogEntry } from '../../../core/rollout/types.ts';
import { canary, fivePods, listViolations, POD_NAMES, STEPS, testCases, updateInPlace } from './cases.ts';
import { checkAuditEvents } from './checker.ts';
import { AuditLogBuilder } from './log-builder.ts';
import { type EndedRollout, findRolloutPartition } from './rollout-log.ts';

describe('partition: in-place updates', () => {
  testCases([
    { name: 'allows two of five at partition 3', log: () => updateInPlace(canary(0), ['a', 'b']), want: [] },
    {
      name: 'reports a third update',
      log: () => updateInPlace(canary(0), ['a', 'b', 'c']),
      want: ['partition games/c'],
    },
    {
      name: 'keeps the previous partition during a pause',
      log: () => updateInPlace(canary(1), ['a', 'b', 'c']),
      want: ['partition games/c'],
    },
    { name: 'rounds 25% of five down to 1', log: () => updateInPlace(canary(2), ['a', 'b', 'c', 'd']), want: [] },
    {
      name: 'reports updating the last old pod at 25%',
      log: () => updateInPlace(canary(3), POD_NAMES),
      want: ['partition games/e'],
    },
    { name: 'allows all updates after the last step', log: () => updateInPlace(canary(4), POD_NAMES), want: [] },
    {
      name: 'reports any update before the first partition step',
      log: () => {
        const updateStrategy = { maxUnavailable: 5, canary: { steps: [{ pause: {} }] } };
        return updateInPlace(
          fivePods({ updateStrategy }).writeStatus({ updateRevision: 'r2', currentRevision: 'r1' }),
          ['a'],
        );
      },
      want: ['partition games/a'],
    },
    {
      name: 'uses the partition in the spec if there are no steps',
      log: () => updateInPlace(fivePods({ updateStrategy: { maxUnavailable: 5, partition: 4 } }), ['a', 'b']),
      want: ['partition games/b'],
    },
    {
      name: 'tolerates a step index that is reported up to 10 s late',
      log: () =>
        updateInPlace(updateInPlace(canary(1), ['a', 'b']), ['c'])
          .advance(3_000)
          .writeStatus({ updateRevision: 'r2', currentRevision: 'r1', currentStepIndex: 2 }),
      want: [],
    },
    {
      name: 'ignores the step index of another revision',
      log: () =>
        canary(4)
          .setGate('a', 'False')
          .setImage('a', 'game:3', 'r3')
          .advance(1)
          .setGate('b', 'False')
          .setImage('b', 'game:3', 'r3')
          .setGate('c', 'False')
          .setImage('c', 'game:3', 'r3'),
      want: ['partition games/c'],
    },
    {
      name: 'allows a rollback to the stable revision',
      log: () => updateInPlace(updateInPlace(canary(0), ['a', 'b']), ['a', 'b'], 'r1'),
      want: [],
    },
    {
      name: 'still counts an old pod evicted 4 s ago',
      log: () => updateInPlace(updateInPlace(canary(0), ['a']).evict('e').advance(4_000), ['b']),
      want: [],
    },
    {
      name: 'does not count an old pod evicted 6 s ago',
      log: () => updateInPlace(updateInPlace(canary(0), ['a']).evict('e').advance(6_000), ['b']),
      want: ['partition games/b'],
    },
  ]);

  test('prefers the partitionOf option to the status', () => {
    const log = updateInPlace(canary(4), ['a', 'b']);
    expect(listViolations(log, { partitionOf: () => 4 })).toEqual(['partition games/b']);
    expect(listViolations(log, { partitionOf: () => undefined })).toEqual([]);
  });
});

describe('partition: from the step log of a rollout result', () => {
  const STARTED = Date.parse('2026-11-30T06:00:00Z');
  const at = (seconds: number) => STARTED + seconds * 1000;
  const entry = (step: number, what: string, from: number, to: number, outcome: StepLogEntry['outcome'] = 'done') => ({
    ...{ step, what, outcome },
    startedAt: new Date(at(from)).toISOString(),
    endedAt: new Date(at(to)).toISOString(),
  });
  const rollout = (...steps: StepLogEntry[]): EndedRollout => {
    const ended = { startedAt: new Date(STARTED).toISOString(), endedAt: new Date(at(100)).toISOString() };
    const result = { outcome: 'Completed' as const, number: 2, fromRevision: 'r1', toRevision: 'r2', ...ended, steps };
    return { workload: 'games/lobby', result };
  };
  const completed = rollout(
    entry(0, 'partition 3', 0, 10),
    entry(1, 'pause until resumed', 10, 30, 'resumed'),
    entry(2, 'partition 25%', 30, 40),
    entry(3, 'hook test', 40, 60),
    entry(4, 'all pods', 60, 100),
  );
  const partition = (seconds: number, changes: object = {}, of = completed) =>
    findRolloutPartition([of], { workload: 'games/lobby', revision: 'r2', atMs: at(seconds), ...changes });

  test.each([
    ['uses the first step', 5, 3],
    ['keeps the partition during a pause', 29, 3],
    ['switches when the next step starts', 30, '25%'],
    ['keeps the partition during a hook step', 59, '25%'],
    ['is 0 after the last step', 60, 0],
    ['is undefined before the rollout', -1, undefined],
    ['is undefined after the rollout', 101, undefined],
  ])('%s', (_title, seconds, want) => expect(partition(seconds)).toBe(want));

  test('is undefined for another revision or workload', () => {
    expect(partition(5, { revision: 'r3' })).toBeUndefined();
    expect(partition(5, { workload: 'games/other' })).toBeUndefined();
  });

  test('is 0 after promote, and undefined if the spec sets the partition', () => {
    const promoted = rollout(entry(0, 'partition 3', 0, 10, 'promoted'));
    expect([partition(9, {}, promoted), partition(10, {}, promoted)]).toEqual([3, 0]);
    expect(partition(5, {}, rollout(entry(0, 'all pods that the spec allows', 0, 10)))).toBeUndefined();
  });

  test('reports an update during the final hook step regardless of status lag', () => {
    const status = { updateRevision: 'r2', currentRevision: 'r1' };
    const log = updateInPlace(canary(3), POD_NAMES)
      .advance(1_000)
      .writeStatus({ ...status, currentStepIndex: 4 });
    const updatedAt = checkAuditEvents(log.events, { statusLagMs: 0 }).violations[0]!.atMs;
    const late = { statusLagMs: 300_000 };
    expect(listViolations(log, late)).toEqual([]);
    const partitionOf = ({ atMs, ...of }: { workload: string; revision: string; atMs: number }) =>
      findRolloutPartition([completed], { ...of, atMs: atMs - updatedAt + at(59) });
    expect(listViolations(log, { ...late, partitionOf })).toEqual(['partition games/e']);
  });
});

describe('partition: recreated pods', () => {
  const twoRecreated = () =>
    canary(0).delete('a').create('f', { revision: 'r2' }).delete('b').create('g', { revision: 'r2' });
  testCases([
    {
      name: 'allows recreating two of five at the new revision',
      log: twoRecreated,
      want: [],
    },
    {
      name: 'reports a third',
      log: () => twoRecreated().delete('c').create('h', { revision: 'r2' }),
      want: ['partition games/h'],
    },
    {
      name: 'allows replacing an evicted new pod even if an old pod is also missing',
      log: () => twoRecreated().evict('c').evict('g').advance(6_000).create('h', { revision: 'r2' }),
      want: [],
    },
    {
      name: 'exempts the initial creation',
      log: () => new AuditLogBuilder().writeSpec({ replicas: 2, updateStrategy: STEPS }).createReady(['a', 'b']),
      want: [],
    },
  ]);
});

describe.each(['GameDeployment', 'GameStatefulSet'] as const)('partition: a %s with three of four pods', (kind) => {
  const update = (step: object, ordinals: number[], code = 403) => {
    const budget = { maxUnavailable: 4 };
    const updateStrategy = { ...budget, rollingUpdate: budget, canary: { steps: [step] } };
    const log = new AuditLogBuilder(kind)
      .writeSpec({ replicas: 4, updateStrategy })
      .writeStatus({ updateRevision: 'r2', currentRevision: 'r1', createdInFull: true })
      .createReady(['lobby-0', 'lobby-1', 'lobby-2'])
      .failCreate('lobby-3', code)
      .advance(60_000);
    return listViolations(
      updateInPlace(
        log,
        ordinals.map((ordinal) => `lobby-${ordinal}`),
      ),
    );
  };

  test.each([{ canaryReplicas: 1 }, { partition: '75%' }])('allows one canary for %j after a refusal', (step) => {
    expect(update(step, [2])).toEqual([]);
    expect(update(step, [2, 1])).toEqual(['partition games/lobby-1']);
  });
  test('demands the old pods if no create was refused, or if the partition is a number', () => {
    expect(update({ canaryReplicas: 1 }, [2], 500)).toEqual(['partition games/lobby-2']);
    expect(update({ partition: 3 }, [2])).toEqual(['partition games/lobby-2']);
  });
  test('keeps one running pod old', () => {
    expect(update({ canaryReplicas: 3 }, [2, 1, 0])).toEqual(['partition games/lobby-0']);
  });
  test('demands the highest ordinal only of a GameStatefulSet', () => {
    expect(update({ canaryReplicas: 1 }, [1])).toEqual(kind === 'GameDeployment' ? [] : ['partition games/lobby-1']);
  });
});
