/** Tests the post-update hook invariants (docs/adr/0016) on synthetic audit logs. */
import { describe, expect, test } from 'vitest';
import { five, table } from './cases.ts';
import { judge } from './checker.ts';
import type { AuditStory } from './log-builder.ts';
import { asked, failed, hooked, STRATEGY, TOLD, AFTER_UPDATE as TYPE, updated } from './post-update-logs.ts';

describe('recording a pending post-update hook', () => {
  table([
    {
      name: 'accepts an image patch that records its base resourceVersion as the attempt',
      story: () => updated(hooked(), 'a').story,
      want: [],
    },
    {
      name: 'reports an image patch that records no hook',
      story: () => hooked().closeGate('a', 'r2').setImage('a', 'game:2', 'r2'),
      want: ['post-hook games/a'],
    },
    {
      name: 'reports an attempt left over from an earlier update',
      story: () => {
        const log = updated(hooked(), 'a').story.closeGate('a', 'r3');
        return log.change('a', 'holdfast/test', (pod) => {
          pod.spec.containers[0]!.image = 'game:3';
          pod.metadata.labels = { 'controller-revision-hash': 'r3' };
        });
      },
      want: ['post-hook games/a'],
    },
    {
      name: 'exempts workloads without the hook',
      story: () => five().closeGate('a', 'r2').setImage('a', 'game:2', 'r2'),
      want: [],
    },
    {
      name: 'exempts hot patches',
      story: () =>
        hooked({ updateStrategy: { type: 'HotPatchUpdate', maxUnavailable: 5 } }).setImage('a', 'game:2', 'r2'),
      want: [],
    },
    {
      name: 'exempts metadata-only updates',
      story: () => hooked().setImage('a', 'game:1', 'r2'),
      want: [],
    },
  ]);
});

describe('clearing a pending post-update hook', () => {
  const clearAfter = (phase?: string) => asked(hooked(), 'a', phase).story.owe('a', undefined);
  table([
    { name: 'is allowed after a success', story: () => clearAfter('Successful'), want: [] },
    { name: 'is reported while the hook is running', story: () => clearAfter(), want: ['post-hook games/a'] },
    { name: 'is reported after a failure', story: () => clearAfter('Failed'), want: ['post-hook games/a'] },
    {
      name: 'is reported if the hook never started',
      story: () => updated(hooked(), 'a').story.owe('a', undefined),
      want: ['post-hook games/a'],
    },
    {
      name: 'is reported if only another pod or attempt succeeded',
      story: () => {
        const { story: log, attempt } = updated(hooked(), 'a');
        log.finishHook('b', { type: TYPE, attempt }).finishHook('a', { type: TYPE, attempt: '1' });
        return log.owe('a', undefined);
      },
      want: ['post-hook games/a'],
    },
    {
      name: 'is allowed as part of another update',
      story: () => asked(hooked(), 'a', 'Failed').story.closeGate('a', 'r1').update('a', 'r1', 'game:1'),
      want: [],
    },
    {
      name: 'is allowed if the hook was removed from the spec',
      story: () =>
        updated(hooked().writeSpec({ replicas: 5, updateStrategy: STRATEGY }), 'a').story.owe('a', undefined),
      want: [],
    },
    {
      name: 'is allowed for a new attempt after a failure',
      story: () => {
        const { story: log } = failed();
        return log.owe('a', log.versionOf('a'));
      },
      want: [],
    },
    {
      name: 'is reported for a new attempt while the hook is running',
      story: () => {
        const { story: log } = asked(hooked(), 'a');
        return log.owe('a', log.versionOf('a'));
      },
      want: ['post-hook games/a'],
    },
  ]);
});

describe('starting a post-update hook', () => {
  table([
    {
      name: 'is reported before the containers restart',
      story: () => {
        const log = hooked().closeGate('a', 'r2');
        const attempt = log.versionOf('a');
        return log.update('a', 'r2').askHook('a', { type: TYPE, attempt });
      },
      want: [`hook-start games/${TYPE}-a-1013`],
    },
    {
      name: 'is reported while the readiness gate is False',
      story: () => {
        const log = hooked().closeGate('a', 'r2');
        const attempt = log.versionOf('a');
        return log.update('a', 'r2').report('a', true, 'a-2').askHook('a', { type: TYPE, attempt });
      },
      want: [`hook-start games/${TYPE}-a-1013`],
    },
    {
      name: 'is reported if the attempt has already succeeded',
      story: () => {
        const { story: log, attempt } = asked(hooked(), 'a', 'Successful');
        return log.removeHook('a', { type: TYPE, attempt }).askHook('a', { type: TYPE, attempt });
      },
      want: [`hook-start games/${TYPE}-a-1013`],
    },
    {
      name: 'is allowed again if another client deleted the successful run',
      story: () => {
        const { story: log, attempt } = asked(hooked(), 'a', 'Successful');
        return log.removeHook('a', { type: TYPE, attempt }, 'kubectl').askHook('a', { type: TYPE, attempt });
      },
      want: [],
    },
  ]);
});

describe('step progress with post-update hooks', () => {
  const advanceStep = (log: AuditStory, status: object = { currentStepIndex: 3 }) =>
    log.pass(11_000).writeStatus({ ...TOLD, ...status });
  table([
    {
      name: 'allows advancing after the hooks succeed',
      story: () => advanceStep(asked(hooked(), 'a', 'Successful').story.owe('a', undefined)),
      want: [],
    },
    {
      name: 'reports advancing while a hook is running',
      story: () => advanceStep(asked(hooked(), 'a').story),
      want: ['step-progress games/lobby'],
    },
    {
      name: 'reports advancing after a hook fails',
      story: () => advanceStep(failed().story),
      want: ['step-progress games/lobby'],
    },
    {
      name: 'reports advancing after a hook fails and its pod is gone',
      story: () => advanceStep(failed().story.evict('a')),
      want: ['step-progress games/lobby'],
    },
    {
      name: 'reports completing the rollout after a hook fails',
      story: () => advanceStep(failed().story, { currentRevision: 'r2' }),
      want: ['step-progress games/lobby'],
    },
    {
      name: 'allows a status write at the same step',
      story: () => advanceStep(failed().story, { currentStepIndex: 2 }),
      want: [],
    },
    {
      name: 'allows any step index for a new revision',
      story: () => advanceStep(failed().story, { updateRevision: 'r3', currentStepIndex: 3 }),
      want: [],
    },
    {
      name: 'ignores hooks that became pending within the status lag',
      story: () =>
        asked(hooked(), 'a')
          .story.pass(9_000)
          .writeStatus({ ...TOLD, currentStepIndex: 3 }),
      want: [],
    },
  ]);
});

test('the result counts the checked HookRuns', () => {
  expect(judge(asked(hooked(), 'a').story.events).judged.questions).toBe(1);
});
