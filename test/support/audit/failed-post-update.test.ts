/** Tests on synthetic audit logs that a failed post-update hook blocks updates until it is resolved. */
import { describe, expect, test } from 'vitest';
import { broken, table } from './cases.ts';
import type { AuditStory } from './log-builder.ts';
import {
  asked,
  failed,
  goOn,
  HOOK,
  hooked,
  STRATEGY,
  TOLD,
  AFTER_UPDATE as TYPE,
  updated,
} from './post-update-logs.ts';
import type { SpokenWord } from './sent-commands.ts';

describe('updates after a failed post-update hook', () => {
  table([
    { name: 'reports a readiness-gate-off patch', story: () => goOn(failed().story), want: ['failed-hook games/b'] },
    {
      name: 'reports an image patch while the readiness gate is True',
      story: () => failed().story.pass(30_000).update('b', 'r2'),
      want: ['failed-hook games/b'],
    },
    {
      name: 'reports a metadata-only update',
      story: () => failed().story.pass(30_000).setImage('b', 'game:1', 'r2'),
      want: ['failed-hook games/b'],
    },
    {
      name: 'allows an update 4 s after the failure',
      story: () => failed().story.pass(4_000).closeGate('b', 'r2'),
      want: [],
    },
    {
      name: 'allows finishing an update in progress',
      story: () => {
        const { story: log, attempt } = asked(hooked(), 'a');
        log.closeGate('b', 'r2').finishHook('a', { type: TYPE, attempt, phase: 'Failed' });
        return log.pass(30_000).update('b', 'r2');
      },
      want: [],
    },
    { name: 'allows updates while the hook is running', story: () => goOn(asked(hooked(), 'a').story), want: [] },
    { name: 'allows a delete', story: () => failed().story.pass(30_000).delete('b'), want: [] },
    {
      name: 'does not treat a Terminated run as failed',
      story: () => goOn(asked(hooked(), 'a', 'Terminated').story),
      want: [],
    },
    {
      name: 'allows a rollback to the stable revision',
      story: () => failed().story.pass(30_000).closeGate('a', 'r1'),
      want: [],
    },
    {
      name: 'allows updates to a new template',
      story: () =>
        failed()
          .story.writeStatus({ ...TOLD, updateRevision: 'r3' })
          .pass(30_000)
          .closeGate('b', 'r3'),
      want: [],
    },
    {
      name: 'allows a later rollout to the same revision',
      story: () => {
        const log = failed()
          .story.evict('a')
          .writeStatus({ ...TOLD, updateRevision: 'r3' })
          .writeStatus(TOLD);
        return goOn(log);
      },
      want: [],
    },
    {
      name: 'reports an update after the failed pod is gone',
      story: () => goOn(failed().story.evict('a')),
      want: ['failed-hook games/b'],
    },
    {
      name: 'allows updates once both the pod and its HookRun are gone',
      story: () => {
        const { story: log, attempt } = failed();
        return goOn(log.evict('a').removeHook('a', { type: TYPE, attempt, phase: 'Failed' }, 'kubectl'));
      },
      want: [],
    },
    {
      name: 'allows updates after `retry: true` if the pod is gone',
      story: () => {
        const spec = { replicas: 5, updateStrategy: STRATEGY, postInplaceUpdateStrategy: { ...HOOK, retry: true } };
        return goOn(failed().story.evict('a').writeSpec(spec));
      },
      want: [],
    },
    {
      name: 'ignores a failure from before the pod was rolled back and updated again',
      story: () => {
        const { story: log } = failed();
        log.closeGate('a', 'r1').update('a', 'r1', 'game:1').report('a', true, 'a-3').setGate('a', 'True');
        updated(log.report('a', true, 'a-3').pass(10_000), 'a');
        return goOn(log);
      },
      want: [],
    },
    {
      name: 'requires a successful retry if the pod still exists',
      story: () => {
        const { story: log } = failed();
        const attempt = log.versionOf('a');
        log.owe('a', attempt).askHook('a', { type: TYPE, attempt });
        return goOn(log).finishHook('a', { type: TYPE, attempt }).closeGate('c', 'r2');
      },
      want: ['failed-hook games/b'],
    },
  ]);
});

describe('user commands', () => {
  /** A command that is sent now and acknowledged one second later. */
  const command = (log: AuditStory, verb: string, pod?: string): SpokenWord => ({
    ...{ workload: 'games/lobby', verb, pod },
    fromMs: log.nowMs,
    toMs: log.nowMs + 1_000,
  });

  test.each<[title: string, verb: string, pod: string | undefined, isGone: boolean, want: string[]]>([
    ['skip clears the failure', 'skip', undefined, false, []],
    ['skip for the failed pod clears the failure', 'skip', 'a', false, []],
    ['skip for another pod does not clear the failure', 'skip', 'b', false, ['failed-hook games/b']],
    ['retry alone does not clear the failure', 'retry', undefined, false, ['failed-hook games/b']],
    ['retry clears the failure if the pod is gone', 'retry', undefined, true, []],
  ])('%s', (_title, verb, pod, isGone, want) => {
    const { story: log } = failed();
    if (isGone) log.evict('a');
    const commands = [command(log, verb, pod)];
    expect(broken(goOn(log), { words: commands })).toEqual(want);
  });

  test('commands sent before the failure or after the write are ignored', () => {
    const log = hooked();
    const early = command(log, 'skip');
    failed(log.pass(60_000));
    goOn(log);
    expect(broken(log, { words: [early, command(log.pass(1_000), 'skip')] })).toEqual(['failed-hook games/b']);
  });

  test('skip applies to both post-update and pre-delete hooks', () => {
    const { story: log } = failed(hooked({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } }));
    log.mark('b', 1).finishHook('b', { type: 'pre-delete-step', phase: 'Failed' });
    const commands = [command(log, 'skip')];
    log.owe('a', undefined).delete('b');
    expect(broken(log, { words: commands })).not.toContain('post-hook games/a');
    expect(broken(log, { words: commands })).not.toContain('pre-hook games/b');
    expect(broken(log)).toEqual(expect.arrayContaining(['post-hook games/a', 'pre-hook games/b']));
  });
});
