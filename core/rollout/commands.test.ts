import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { ROLLOUT_COMMANDS, type RolloutCommand, type Step } from './types.ts';

const hook = { templateName: 'check' };
const STEPS: Step[] = [{ partition: 3 }, { pause: {} }, { partition: 2 }, { pause: { durationSeconds: 60 } }, { hook }];

const updating = () => new RolloutScenario(STEPS);
const paused = () => updating().reach(3);
const inTimedPause = () => {
  const rollout = paused().advanceTime(1);
  rollout.send('resume');
  return rollout.advanceTime(1).reach(2);
};
const inHookStep = () => inTimedPause().advanceTime(60).reach(2);
const afterFailedHook = () => inHookStep().finishHook('Failed', 'value 3');
const aborted = () => {
  const rollout = paused().advanceTime(1);
  rollout.send('abort');
  return rollout.advanceTime(1);
};
const afterLastStep = () => {
  const rollout = inHookStep().finishHook('Successful');
  return rollout.advanceTime(1);
};
const completed = () => afterLastStep().reach(0);

/** The result of each command in each state: the new position, or the rejection. */
const TABLE: [string, () => RolloutScenario, Record<RolloutCommand, string>][] = [
  [
    'while pods are being updated',
    updating,
    {
      pause: '0 partition held',
      resume: 'rejected: Nothing to resume. Step 0 is updating all but 3 pods to lobby-new',
      skip: 'rejected: Nothing to skip',
      retry: '0 partition',
      abort: 'aborted',
      promote: '5 partition',
    },
  ],
  [
    'in an untimed pause',
    paused,
    {
      pause: 'rejected: Already paused. Step 1 is paused since 2026-01-01T00:00:00Z until someone resumes it',
      resume: '2 partition',
      skip: '2 partition',
      retry: 'rejected: Nothing to retry',
      abort: 'aborted',
      promote: '5 partition',
    },
  ],
  [
    'in a timed pause',
    inTimedPause,
    {
      pause: '3 pause paused held',
      resume: '4 hook',
      skip: '4 hook',
      retry: 'rejected: Nothing to retry',
      abort: 'aborted',
      promote: '5 partition',
    },
  ],
  [
    'while a hook runs',
    inHookStep,
    {
      pause: '4 hook held',
      resume: 'rejected: Nothing to resume. Step 4 is waiting for hook check (HookRun run-4-1)',
      skip: '5 partition',
      retry: 'rejected: Nothing to retry',
      abort: 'aborted',
      promote: '5 partition',
    },
  ],
  [
    'after a failed hook',
    afterFailedHook,
    {
      pause:
        'rejected: Already paused. Step 4 is paused since 2026-01-01T00:01:02Z because value 3 (HookRun run-4-1 is Failed)',
      resume: 'rejected: A resume does not pass a failure',
      skip: '5 partition',
      retry: '4 hook',
      abort: 'aborted',
      promote: '5 partition',
    },
  ],
  [
    'when aborted',
    aborted,
    {
      pause: 'rejected: The rollout is aborted: change the template, or send retry',
      resume: 'rejected: The rollout is aborted: change the template, or send retry',
      skip: 'rejected: The rollout is aborted: change the template, or send retry',
      retry: '0 partition',
      abort: 'rejected: The rollout is aborted: change the template, or send retry',
      promote: 'rejected: The rollout is aborted: change the template, or send retry',
    },
  ],
  [
    'after the last step',
    afterLastStep,
    {
      pause: '5 partition held',
      resume: 'rejected: Nothing to resume. Updating all pods to lobby-new',
      skip: 'rejected: Nothing to skip',
      retry: '5 partition',
      abort: 'aborted',
      promote: 'rejected: No steps remain',
    },
  ],
  [
    'when completed',
    completed,
    Object.fromEntries(
      ROLLOUT_COMMANDS.map((command) => [command, 'rejected: The rollout has ended (Completed)']),
    ) as Record<RolloutCommand, string>,
  ],
];

describe.each(TABLE)('%s', (_, setUp, expected) => {
  test.each(ROLLOUT_COMMANDS)('%s', (command) => {
    const rollout = setUp();
    const response = rollout.send(command);
    const position = rollout.state.aborted ? 'aborted' : rollout.position;
    expect(response.startsWith('rejected') ? response : position).toContain(expected[command]);
  });

  test('responses do not repeat themselves', () => {
    for (const command of ROLLOUT_COMMANDS) {
      const sentences = setUp().send(command).split('. ');
      const firstWords = sentences.map((sentence) => sentence.split(/[ :]/)[0]);
      expect(firstWords).toEqual([...new Set(firstWords)]);
    }
  });

  test('rejects a command that names another step', () => {
    const rollout = setUp();
    const rejection = rollout.state.closed ? /^rejected: The rollout has ended/ : /^rejected: .*not at step 9$/;
    for (const command of ROLLOUT_COMMANDS) expect(rollout.send(command, { step: 9 })).toMatch(rejection);
  });
});

describe('resume', () => {
  test('ends only one pause if two arrive concurrently', () => {
    const rollout = new RolloutScenario([{ pause: {} }, { pause: {} }]).reach(4);
    expect(rollout.send('resume')).toContain('Resumed step 0');
    rollout.reach(4);
    expect(rollout.send('resume')).toBe('rejected: A concurrent resume was already applied');
    expect(rollout.position).toBe('1 pause paused');
    expect(rollout.advanceTime(0.3).send('resume'), 'a bit later').toContain('rejected: A concurrent resume');
    expect(rollout.advanceTime(0.1).send('resume', { step: 1 }), 'with an explicit step').toContain('Resumed step 1');
  });

  test('ends a user pause without ending the timed pause of the step', () => {
    const rollout = inTimedPause();
    rollout.send('pause', { by: 'ana', reason: 'spike' });
    expect(rollout.state.view.message).toContain('Paused by ana at 2026-01-01T00:00:02Z (spike) while at step 3');
    expect(rollout.advanceTime(30).send('resume')).toContain(
      'Resumed at step 3. Step 3 is paused until 2026-01-01T00:01:02Z',
    );
    expect(rollout.advanceTime(30).position).toBe('4 hook');
  });

  test('also passes a timed pause that expired during the user pause', () => {
    const rollout = inTimedPause();
    rollout.send('pause');
    expect(rollout.advanceTime(600).position).toBe('3 pause paused held');
    rollout.send('resume');
    expect(rollout.position).toBe('4 hook');
  });

  test('records the user and the reason in the step log', () => {
    const rollout = paused();
    rollout.send('resume', { by: 'ana', reason: 'graphs are flat' });
    const entry = { outcome: 'resumed', by: 'ana', reason: 'graphs are flat' };
    expect(rollout.state.log.find(({ step }) => step === 1)).toMatchObject(entry);
  });
});

describe('pause', () => {
  test('stops pod updates, and allows the same partition again after resume', () => {
    const rollout = updating();
    rollout.send('pause');
    expect(rollout.allowance).toEqual({ revision: 'lobby-new', partition: 3, paused: true });
    expect(rollout.reach(3).advanceTime(1).position).toBe('0 partition held');
    rollout.send('resume');
    expect(rollout.allowance).toEqual({ revision: 'lobby-new', partition: 3, paused: false });
    expect(rollout.position).toBe('0 partition');
  });

  test('defers a hook result until resume', () => {
    const rollout = inHookStep();
    rollout.send('pause');
    expect(rollout.finishHook('Successful').position).toBe('4 hook held');
    rollout.advanceTime(1).send('resume');
    expect(rollout.position).toBe('5 partition');
  });
});

describe('abort and retry', () => {
  test('abort returns pods to the stable revision and keeps the workflow running', () => {
    const rollout = aborted();
    expect(rollout.allowance).toEqual({ revision: 'lobby-old', partition: 0, paused: false });
    expect(rollout.state.view).toMatchObject({
      phase: 'Aborted',
      message: expect.stringContaining('are returning to lobby-old'),
    });
    rollout.reach(0);
    expect(rollout.state.view.message).toContain('all pods are back at lobby-old');
    expect(rollout.result).toBeUndefined();
  });

  test('retry starts again at step 0', () => {
    const rollout = aborted();
    rollout.send('retry');
    expect(rollout.allowance).toEqual({ revision: 'lobby-new', partition: 3, paused: false });
    expect(rollout.reach(3).position).toBe('1 pause paused');
  });

  test('the step log attributes the restart, but not the abort, to the user who retried', () => {
    for (const rollout of [aborted(), aborted().reach(0)]) {
      rollout.send('retry', { by: 'bob', reason: 'false alarm' });
      const [abortEntry, restartEntry] = rollout.state.log.slice(-3);
      expect(abortEntry).toMatchObject({ what: 'back to lobby-old' });
      expect(abortEntry).not.toMatchObject({ by: 'bob' });
      expect(restartEntry).toMatchObject({ what: 'start again', by: 'bob', reason: 'false alarm', outcome: 'done' });
    }
  });

  test('a hook that ran before the abort runs again', () => {
    const rollout = afterFailedHook();
    rollout.send('abort');
    rollout.advanceTime(1).send('retry');
    rollout.reach(3).advanceTime(1).send('resume');
    rollout.reach(2).advanceTime(60).reach(2);
    expect(rollout.created).toEqual([
      { stepIndex: 4, attempt: 1 },
      { stepIndex: 4, attempt: 2 },
    ]);
  });

  test('a superseded aborted rollout ends as Aborted, or as RolledBack if the stable template superseded it', () => {
    expect(aborted().supersede().result?.outcome).toBe('Aborted');
    expect(aborted().supersede(true).result?.outcome).toBe('RolledBack');
  });

  test('abort terminates a running hook', () => {
    const rollout = inHookStep();
    rollout.send('abort');
    expect(rollout.terminated).toEqual(['run-4-1']);
  });
});

describe('commands for failed lifecycle hooks', () => {
  test.each(['retry', 'skip'] as const)('forwards %s to the workload', (command) => {
    const rollout = updating().block('GateFailed', 'lobby-7 failed');
    expect(rollout.send(command, { by: 'ana' })).toContain(
      `Forwarded to the workload: ${command} any failed lifecycle hooks.`,
    );
    expect(rollout.forwarded).toEqual([{ verb: command, message: { by: 'ana' } }]);
  });

  test.each(['retry', 'skip'] as const)('forwards %s for one pod in any rollout state', (command) => {
    for (const rollout of [updating(), paused(), afterFailedHook(), aborted()]) {
      expect(rollout.send(command, { pod: 'lobby-7' })).toContain(
        `${command} any failed lifecycle hooks of pod lobby-7`,
      );
      expect(rollout.forwarded).toEqual([{ verb: command, message: { pod: 'lobby-7' } }]);
    }
  });

  test('rejects other commands that name a pod', () => {
    expect(updating().send('abort', { pod: 'lobby-7' })).toMatch(
      /^rejected: Only retry and skip take a pod; to abort the hook of a pod, send abort to /,
    );
    expect(updating().send('promote', { pod: 'lobby-7' })).toBe('rejected: Only retry and skip take a pod');
  });

  test('forwards retry before the workload has reported a failure', () => {
    const rollout = updating();
    expect(rollout.send('retry')).toContain('Forwarded to the workload: retry');
    expect(rollout.forwarded).toEqual([{ verb: 'retry', message: {} }]);
  });

  test('does not forward a duplicate of the skip that passed a hook step', () => {
    const rollout = afterFailedHook();
    expect(rollout.send('skip')).toContain('Skipped the hook');
    expect(rollout.send('skip')).toContain('rejected: Nothing to skip');
    expect(rollout.forwarded).toEqual([]);
  });

  test('forwards retry during a pause only after the workload has reported a failure', () => {
    const rollout = paused();
    expect(rollout.send('retry')).toContain('rejected: Nothing to retry');
    rollout.block('GateFailed', 'lobby-7 failed');
    expect(rollout.send('retry')).toContain('Forwarded to the workload: retry');
  });
});

describe('a command that names a revision', () => {
  test.each(ROLLOUT_COMMANDS)('%s is rejected by the rollout to another one', (command) => {
    expect(paused().send(command, { revision: 'lobby-x' })).toBe(
      'rejected: The rollout is to revision lobby-new, not lobby-x',
    );
  });
});
