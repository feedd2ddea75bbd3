/** Tests on synthetic audit logs that a failed post-update hook blocks updates until it is resolved. */
import { describe, expect, test } from 'vitest';
import { listViolations, testCases } from './cases.ts';
import type { AuditLogBuilder } from './log-builder.ts';
import {
  HOOK,
  STATUS,
  STRATEGY,
  AFTER_UPDATE as TYPE,
  updateAndRunHook,
  updateNextPod,
  updatePod,
  withFailedHook,
  withPostUpdateHook,
} from './post-update-logs.ts';
import type { SentCommand } from './sent-commands.ts';

describe('updates after a failed post-update hook', () => {
  testCases([
    {
      name: 'reports a readiness-gate-off patch',
      log: () => updateNextPod(withFailedHook().log),
      want: ['failed-hook games/b'],
    },
    {
      name: 'reports an image patch while the readiness gate is True',
      log: () => withFailedHook().log.advance(30_000).update('b', 'r2'),
      want: ['failed-hook games/b'],
    },
    {
      name: 'reports a metadata-only update',
      log: () => withFailedHook().log.advance(30_000).setImage('b', 'game:1', 'r2'),
      want: ['failed-hook games/b'],
    },
    {
      name: 'allows an update 4 s after the failure',
      log: () => withFailedHook().log.advance(4_000).closeGate('b', 'r2'),
      want: [],
    },
    {
      name: 'allows finishing an update in progress',
      log: () => {
        const { log, attempt } = updateAndRunHook(withPostUpdateHook(), 'a');
        log.closeGate('b', 'r2').finishHook('a', { type: TYPE, attempt, phase: 'Failed' });
        return log.advance(30_000).update('b', 'r2');
      },
      want: [],
    },
    {
      name: 'allows updates while the hook is running',
      log: () => updateNextPod(updateAndRunHook(withPostUpdateHook(), 'a').log),
      want: [],
    },
    { name: 'allows a delete', log: () => withFailedHook().log.advance(30_000).delete('b'), want: [] },
    {
      name: 'does not treat a Terminated run as failed',
      log: () => updateNextPod(updateAndRunHook(withPostUpdateHook(), 'a', 'Terminated').log),
      want: [],
    },
    {
      name: 'allows a rollback to the stable revision',
      log: () => withFailedHook().log.advance(30_000).closeGate('a', 'r1'),
      want: [],
    },
    {
      name: 'allows updates to a new template',
      log: () =>
        withFailedHook()
          .log.writeStatus({ ...STATUS, updateRevision: 'r3' })
          .advance(30_000)
          .closeGate('b', 'r3'),
      want: [],
    },
    {
      name: 'allows a later rollout to the same revision',
      log: () => {
        const log = withFailedHook()
          .log.evict('a')
          .writeStatus({ ...STATUS, updateRevision: 'r3' })
          .writeStatus(STATUS);
        return updateNextPod(log);
      },
      want: [],
    },
    {
      name: 'reports an update after the failed pod is gone',
      log: () => updateNextPod(withFailedHook().log.evict('a')),
      want: ['failed-hook games/b'],
    },
    {
      name: 'allows updates once both the pod and its HookRun are gone',
      log: () => {
        const { log, attempt } = withFailedHook();
        return updateNextPod(log.evict('a').removeHook('a', { type: TYPE, attempt, phase: 'Failed' }, 'kubectl'));
      },
      want: [],
    },
    {
      name: 'allows updates after `retry: true` if the pod is gone',
      log: () => {
        const spec = { replicas: 5, updateStrategy: STRATEGY, postInplaceUpdateStrategy: { ...HOOK, retry: true } };
        return updateNextPod(withFailedHook().log.evict('a').writeSpec(spec));
      },
      want: [],
    },
    {
      name: 'ignores a failure from before the pod was rolled back and updated again',
      log: () => {
        const { log } = withFailedHook();
        log.closeGate('a', 'r1').update('a', 'r1', 'game:1').report('a', true, 'a-3').setGate('a', 'True');
        updatePod(log.report('a', true, 'a-3').advance(10_000), 'a');
        return updateNextPod(log);
      },
      want: [],
    },
    {
      name: 'requires a successful retry if the pod still exists',
      log: () => {
        const { log } = withFailedHook();
        const attempt = log.versionOf('a');
        log.setPendingHook('a', attempt).startHook('a', { type: TYPE, attempt });
        return updateNextPod(log).finishHook('a', { type: TYPE, attempt }).closeGate('c', 'r2');
      },
      want: ['failed-hook games/b'],
    },
  ]);
});

describe('user commands', () => {
  /** A command that is sent now and acknowledged one second later. */
  const command = (log: AuditLogBuilder, verb: string, pod?: string): SentCommand => ({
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
    const { log } = withFailedHook();
    if (isGone) log.evict('a');
    const commands = [command(log, verb, pod)];
    expect(listViolations(updateNextPod(log), { commands })).toEqual(want);
  });

  test('commands sent before the failure or after the write are ignored', () => {
    const log = withPostUpdateHook();
    const early = command(log, 'skip');
    withFailedHook(log.advance(60_000));
    updateNextPod(log);
    expect(listViolations(log, { commands: [early, command(log.advance(1_000), 'skip')] })).toEqual([
      'failed-hook games/b',
    ]);
  });

  test('skip applies to both post-update and pre-delete hooks', () => {
    const { log } = withFailedHook(
      withPostUpdateHook({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } }),
    );
    log.mark('b', 1).finishHook('b', { type: 'pre-delete-step', phase: 'Failed' });
    const commands = [command(log, 'skip')];
    log.setPendingHook('a', undefined).delete('b');
    expect(listViolations(log, { commands })).not.toContain('post-hook games/a');
    expect(listViolations(log, { commands })).not.toContain('pre-hook games/b');
    expect(listViolations(log)).toEqual(expect.arrayContaining(['post-hook games/a', 'pre-hook games/b']));
  });
});
