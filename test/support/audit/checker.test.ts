/** Tests the surge, lifecycle hook and OnDelete invariants and the result format on synthetic audit logs. */
import { describe, expect, test } from 'vitest';
import { broken, canary, five, table, turn } from './cases.ts';
import { assertKept, judge } from './checker.ts';
import { AuditStory } from './log-builder.ts';

describe('surge: creates', () => {
  const withSurge = (maxSurge: number | string) => five({ updateStrategy: { maxSurge, maxUnavailable: 1 } });
  table([
    { name: 'allows creating up to replicas', story: () => five().delete('a').create('f'), want: [] },
    { name: 'reports exceeding replicas without surge', story: () => five().create('f'), want: ['surge games/f'] },
    { name: 'rounds a percentage up', story: () => withSurge('25%').create('f').create('g'), want: [] },
    {
      name: 'reports exceeding maxSurge',
      story: () => withSurge('20%').create('f').create('g'),
      want: ['surge games/g'],
    },
    {
      name: 'does not count failed pods',
      story: () => five().fail('a').create('f'),
      want: [],
    },
    {
      name: 'counts a pod that another client created 6 s ago',
      story: () => withSurge(1).create('f', { by: 'x' }).pass(6_000).create('g'),
      want: ['surge games/g'],
    },
    {
      name: 'ignores a pod that another client created 1 s ago',
      story: () => withSurge(1).create('f', { by: 'x' }).pass(1_000).create('g'),
      want: [],
    },
    {
      name: 'applies a scale-in from 6 s ago',
      story: () => five().writeSpec({ replicas: 3 }).pass(6_000).delete('a').create('f'),
      want: ['surge games/f'],
    },
  ]);
});

describe('lifecycle hooks', () => {
  const hook = { hook: { templateName: 'drain' } };
  const withHook = () => five({ preDeleteUpdateStrategy: hook });
  table([
    {
      name: 'reports a delete before the hook',
      story: () => withHook().mark('a', 1).delete('a'),
      want: ['pre-hook games/a'],
    },
    {
      name: 'allows a delete after the hook succeeds',
      story: () => withHook().mark('a', 1).finishHook('a', { type: 'pre-delete-step' }).delete('a'),
      want: [],
    },
    {
      name: 'reports a delete after the hook fails',
      story: () => withHook().mark('a', 1).finishHook('a', { type: 'pre-delete-step', phase: 'Failed' }).delete('a'),
      want: ['pre-hook games/a'],
    },
    {
      name: "does not accept another pod's success",
      story: () => withHook().finishHook('b', { type: 'pre-delete-step' }).delete('a'),
      want: ['pre-hook games/a'],
    },
    {
      name: "does not accept an earlier attempt's success",
      story: () => withHook().mark('a', 2).finishHook('a', { type: 'pre-delete-step', attempt: 1 }).delete('a'),
      want: ['pre-hook games/a'],
    },
    {
      name: 'does not accept a success after the write',
      story: () => withHook().delete('a').finishHook('a', { type: 'pre-delete-step' }),
      want: ['pre-hook games/a'],
    },
    {
      name: 'requires preDelete for an in-place update if preInplace is not set',
      story: () => withHook().setGate('a', 'False'),
      want: ['pre-hook games/a'],
    },
    {
      name: 'requires preInplace if it is set',
      story: () => {
        const log = five({ preDeleteUpdateStrategy: hook, preInplaceUpdateStrategy: hook });
        return log.finishHook('a', { type: 'pre-delete-step' }).setGate('a', 'False');
      },
      want: ['pre-hook games/a'],
    },
    {
      name: 'exempts pods that are not Running',
      story: () => withHook().fail('a').delete('a'),
      want: [],
    },
    {
      name: 'exempts hot patches',
      story: () => {
        const updateStrategy = { type: 'HotPatchUpdate' as const, maxUnavailable: 1 };
        return five({ preDeleteUpdateStrategy: hook, updateStrategy }).setImage('a', 'game:2', 'r1');
      },
      want: [],
    },
    {
      name: 'ignores a hook configured 4 s ago',
      story: () => five().writeSpec({ replicas: 5, preDeleteUpdateStrategy: hook }).pass(4_000).delete('a'),
      want: [],
    },
    { name: 'exempts deletes by other clients', story: () => withHook().delete('a', 'kubectl/v1'), want: [] },
    {
      name: 'exempts deletes after the workload is deleted',
      story: () => withHook().deleteWorkload().delete('a'),
      want: [],
    },
  ]);
});

describe('OnDelete', () => {
  const onDelete = (spec = {}) => five({ updateStrategy: { type: 'OnDelete', maxUnavailable: 1 }, ...spec });
  table([
    { name: 'reports deleting a replica', story: () => onDelete().delete('a'), want: ['on-delete games/a'] },
    {
      name: 'reports an in-place update',
      story: () => onDelete().setImage('a', 'game:2', 'r2'),
      want: ['on-delete games/a'],
    },
    { name: 'ignores deletes by other clients', story: () => onDelete().delete('a', 'kubectl/v1'), want: [] },
    { name: 'allows a scale-in', story: () => onDelete().writeSpec({ replicas: 4 }).delete('a'), want: [] },
    {
      name: 'allows deleting a pod in podsToDelete',
      story: () => onDelete({ scaleStrategy: { podsToDelete: ['a'] } }).delete('a'),
      want: [],
    },
    { name: 'allows deleting a failed pod', story: () => onDelete().fail('a').delete('a'), want: [] },
    {
      name: 'ignores a switch to OnDelete 4 s ago',
      story: () =>
        five()
          .writeSpec({ replicas: 5, updateStrategy: { type: 'OnDelete' } })
          .pass(4_000)
          .delete('a'),
      want: [],
    },
  ]);
});

describe('audit result', () => {
  test('counts the checked writes', () => {
    const { judged: checked } = judge(turn(canary(0), ['a', 'b']).delete('c').create('f').events);
    expect(checked).toEqual({ spending: 3, creates: 6, turns: 8, questions: 0, known: 0 });
  });

  test('describes a violation with its time, pod and limits', () => {
    const { violations } = judge(five().delete('a').delete('b').events);
    expect(violations[0]?.sentence).toBe(
      '12:01:00.130 budget: delete pods games/b at resourceVersion 1013 for games/lobby: ' +
        'available pods drop from 4 to 3, below 5 replicas − 1 maxUnavailable = 4',
    );
    expect(() =>
      assertKept({ violations, judged: { spending: 2, creates: 0, turns: 0, questions: 0, known: 0 } }),
    ).toThrow('games/b');
  });

  test('reports writes that the log is too incomplete to check', () => {
    const log = five().delete('a');
    const [workload, ...pods] = log.events;
    expect(broken(Object.assign(new AuditStory(), { events: pods }))[0]).toBe('incomplete games/a');
    const beginning = { events: [workload, log.events.at(-1)] };
    expect(broken(Object.assign(new AuditStory(), beginning))).toEqual(['incomplete games/a']);
  });
});
