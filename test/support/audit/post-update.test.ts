/** Tests the post-update hook invariants (docs/adr/0016) on synthetic audit logs. */
import { describe, expect, test } from 'vitest';
import { fivePods, testCases } from './cases.ts';
import { checkAuditEvents } from './checker.ts';
import type { AuditLogBuilder } from './log-builder.ts';
import {
  STATUS,
  STRATEGY,
  AFTER_UPDATE as TYPE,
  updateAndRunHook,
  updatePod,
  withFailedHook,
  withPostUpdateHook,
} from './post-update-logs.ts';

describe('recording a pending post-update hook', () => {
  testCases([
    {
      name: 'accepts an image patch that records its base resourceVersion as the attempt',
      log: () => updatePod(withPostUpdateHook(), 'a').log,
      want: [],
    },
    {
      name: 'reports an image patch that records no hook',
      log: () => withPostUpdateHook().closeGate('a', 'r2').setImage('a', 'game:2', 'r2'),
      want: ['post-hook games/a'],
    },
    {
      name: 'reports an attempt left over from an earlier update',
      log: () => {
        const log = updatePod(withPostUpdateHook(), 'a').log.closeGate('a', 'r3');
        return log.change('a', 'holdfast/test', (pod) => {
          pod.spec.containers[0]!.image = 'game:3';
          pod.metadata.labels = { 'controller-revision-hash': 'r3' };
        });
      },
      want: ['post-hook games/a'],
    },
    {
      name: 'exempts workloads without the hook',
      log: () => fivePods().closeGate('a', 'r2').setImage('a', 'game:2', 'r2'),
      want: [],
    },
    {
      name: 'exempts hot patches',
      log: () =>
        withPostUpdateHook({ updateStrategy: { type: 'HotPatchUpdate', maxUnavailable: 5 } }).setImage(
          'a',
          'game:2',
          'r2',
        ),
      want: [],
    },
    {
      name: 'exempts metadata-only updates',
      log: () => withPostUpdateHook().setImage('a', 'game:1', 'r2'),
      want: [],
    },
  ]);
});

describe('a pod with a pending post-update hook', () => {
  const updateOne = () =>
    updateAndRunHook(withPostUpdateHook({ updateStrategy: { ...STRATEGY, maxUnavailable: 1 } }), 'a', 'Successful').log;
  testCases([
    { name: 'counts against the budget', log: () => updateOne().closeGate('b', 'r2'), want: ['budget games/b'] },
    { name: 'may be updated again', log: () => updateOne().closeGate('a', 'r1'), want: [] },
    {
      name: 'frees its slot with its mark',
      log: () => updateOne().setPendingHook('a', undefined).closeGate('b', 'r2'),
      want: [],
    },
  ]);
});

describe('removing the mark of a pre-update hook', () => {
  const unmark = (attempt: string | undefined) =>
    withPostUpdateHook()
      .change('a', 'holdfast/test', ({ metadata }) => {
        metadata.annotations = { 'holdfast.dev/move': JSON.stringify({ kind: 'update', gate: 'preinplace' }) };
      })
      .setPendingHook('a', attempt, ({ metadata }) => delete metadata.annotations?.['holdfast.dev/move']);
  testCases([
    { name: 'is allowed with a pending post-update hook', log: () => unmark('7'), want: [] },
    { name: 'is reported without one', log: () => unmark(undefined), want: ['post-hook games/a'] },
  ]);
});

describe('clearing a pending post-update hook', () => {
  const clearAfter = (phase?: string) =>
    updateAndRunHook(withPostUpdateHook(), 'a', phase).log.setPendingHook('a', undefined);
  testCases([
    { name: 'is allowed after a success', log: () => clearAfter('Successful'), want: [] },
    { name: 'is reported while the hook is running', log: () => clearAfter(), want: ['post-hook games/a'] },
    { name: 'is reported after a failure', log: () => clearAfter('Failed'), want: ['post-hook games/a'] },
    {
      name: 'is reported if the hook never started',
      log: () => updatePod(withPostUpdateHook(), 'a').log.setPendingHook('a', undefined),
      want: ['post-hook games/a'],
    },
    {
      name: 'is reported if only another pod or attempt succeeded',
      log: () => {
        const { log, attempt } = updatePod(withPostUpdateHook(), 'a');
        log.finishHook('b', { type: TYPE, attempt }).finishHook('a', { type: TYPE, attempt: '1' });
        return log.setPendingHook('a', undefined);
      },
      want: ['post-hook games/a'],
    },
    {
      name: 'is allowed as part of another update',
      log: () =>
        updateAndRunHook(withPostUpdateHook(), 'a', 'Failed').log.closeGate('a', 'r1').update('a', 'r1', 'game:1'),
      want: [],
    },
    {
      name: 'is allowed if the hook was removed from the spec',
      log: () =>
        updatePod(withPostUpdateHook().writeSpec({ replicas: 5, updateStrategy: STRATEGY }), 'a').log.setPendingHook(
          'a',
          undefined,
        ),
      want: [],
    },
    {
      name: 'is allowed for a new attempt after a failure',
      log: () => {
        const { log } = withFailedHook();
        return log.setPendingHook('a', log.versionOf('a'));
      },
      want: [],
    },
    {
      name: 'is reported for a new attempt while the hook is running',
      log: () => {
        const { log } = updateAndRunHook(withPostUpdateHook(), 'a');
        return log.setPendingHook('a', log.versionOf('a'));
      },
      want: ['post-hook games/a'],
    },
  ]);
});

describe('starting a post-update hook', () => {
  testCases([
    {
      name: 'is reported before the containers restart',
      log: () => {
        const log = withPostUpdateHook().closeGate('a', 'r2');
        const attempt = log.versionOf('a');
        return log.update('a', 'r2').startHook('a', { type: TYPE, attempt });
      },
      want: [`hook-start games/${TYPE}-a-1013`],
    },
    {
      name: 'is reported while the readiness gate is False',
      log: () => {
        const log = withPostUpdateHook().closeGate('a', 'r2');
        const attempt = log.versionOf('a');
        return log.update('a', 'r2').report('a', true, 'a-2').startHook('a', { type: TYPE, attempt });
      },
      want: [`hook-start games/${TYPE}-a-1013`],
    },
    {
      name: 'is reported if the attempt has already succeeded',
      log: () => {
        const { log, attempt } = updateAndRunHook(withPostUpdateHook(), 'a', 'Successful');
        return log.removeHook('a', { type: TYPE, attempt }).startHook('a', { type: TYPE, attempt });
      },
      want: [`hook-start games/${TYPE}-a-1013`],
    },
    {
      name: 'is allowed again if another client deleted the successful run',
      log: () => {
        const { log, attempt } = updateAndRunHook(withPostUpdateHook(), 'a', 'Successful');
        return log.removeHook('a', { type: TYPE, attempt }, 'kubectl').startHook('a', { type: TYPE, attempt });
      },
      want: [],
    },
  ]);
});

describe('step progress with post-update hooks', () => {
  const advanceStep = (log: AuditLogBuilder, status: object = { currentStepIndex: 3 }) =>
    log.advance(11_000).writeStatus({ ...STATUS, ...status });
  testCases([
    {
      name: 'allows advancing after the hooks succeed',
      log: () =>
        advanceStep(updateAndRunHook(withPostUpdateHook(), 'a', 'Successful').log.setPendingHook('a', undefined)),
      want: [],
    },
    {
      name: 'reports advancing while a hook is running',
      log: () => advanceStep(updateAndRunHook(withPostUpdateHook(), 'a').log),
      want: ['step-progress games/lobby'],
    },
    {
      name: 'reports advancing after a hook fails',
      log: () => advanceStep(withFailedHook().log),
      want: ['step-progress games/lobby'],
    },
    {
      name: 'reports advancing after a hook fails and its pod is gone',
      log: () => advanceStep(withFailedHook().log.evict('a')),
      want: ['step-progress games/lobby'],
    },
    {
      name: 'reports completing the rollout after a hook fails',
      log: () => advanceStep(withFailedHook().log, { currentRevision: 'r2' }),
      want: ['step-progress games/lobby'],
    },
    {
      name: 'allows a status write at the same step',
      log: () => advanceStep(withFailedHook().log, { currentStepIndex: 2 }),
      want: [],
    },
    {
      name: 'allows any step index for a new revision',
      log: () => advanceStep(withFailedHook().log, { updateRevision: 'r3', currentStepIndex: 3 }),
      want: [],
    },
    {
      name: 'ignores hooks that became pending within the status lag',
      log: () =>
        updateAndRunHook(withPostUpdateHook(), 'a')
          .log.advance(9_000)
          .writeStatus({ ...STATUS, currentStepIndex: 3 }),
      want: [],
    },
  ]);
});

test('the result counts the checked HookRuns', () => {
  expect(checkAuditEvents(updateAndRunHook(withPostUpdateHook(), 'a').log.events).checked.hookRuns).toBe(1);
});
