/** The rollout workflow's UI metadata, edits, deadlines and restarts, against a real Temporal server. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Step } from '../../../core/rollout/types.ts';
import { readResult } from '../../../core/util/run-result.ts';
import { blocked, commandSignal, revise, supersede } from '../../../workflows/messages.ts';
import { eventually } from '../../support/eventually.ts';
import { editSignal } from './fake-workload.ts';
import { RolloutFixture, type TestRollout } from './fixture.ts';
import { countHistoryEvents, timerSummaries } from './rollout-history.ts';

const hook = { templateName: 'check' };
const CANARY: Step[] = [{ partition: 3 }, { pause: {} }, { partition: 1 }, { pause: { durationSeconds: 1 } }, { hook }];

let fixture: RolloutFixture;
let rollouts: TestRollout[] = [];

beforeAll(async () => {
  fixture = await RolloutFixture.open();
});

afterEach(async () => {
  for (const rollout of rollouts) await fixture.replay(rollout);
  rollouts = [];
});

afterAll(() => fixture.close());

const start = async (...args: Parameters<RolloutFixture['start']>): Promise<TestRollout> => {
  const rollout = await fixture.start(...args);
  rollouts.push(rollout);
  return rollout;
};

describe('the Temporal UI', () => {
  test('shows a short history with one timer per step and note', async () => {
    const rollout = await start('timeline', CANARY.slice(0, 4));
    await rollout.waitForStep(1);
    await rollout.handle.signal(commandSignal('resume'));
    await readResult(rollout.handle);
    const history = await rollout.handle.fetchHistory();
    // Each step is one bar in the timeline, regardless of signal timing.
    expect(timerSummaries(history).filter((summary) => !summary.startsWith('until the next check'))).toEqual([
      'step 0: partition 3',
      'step 1: paused until resumed',
      'resume by an unnamed sender (not verified)',
      'step 1: check of the canary',
      'step 2: partition 1',
      'step 3: pause 1 s',
      'step 3: check of the canary',
      'all pods',
      'ended as Completed: all pods are at timeline-new',
    ]);
    expect(countHistoryEvents(history)).toBeLessThan(110);
  });

  test('finds a rollout by its search attributes', async () => {
    const rollout = await start('search', [{ partition: 3 }, { pause: {} }]);
    await rollout.waitForStep(1);
    const phase = "HoldfastPhase='Paused' and HoldfastPaused=true and HoldfastStep=1";
    const query = `${phase} and HoldfastWorkload='gamedeployment/default/search'`;
    await eventually('the rollout is listed', async () => {
      const listed = await fixture.cli('workflow', 'list', '-q', query);
      return listed.includes(rollout.id);
    });
    await rollout.handle.signal(commandSignal('promote'));
    await readResult(rollout.handle);
  });
});

describe('concurrent commands', () => {
  test('two resumes end only one pause', async () => {
    const rollout = await start('twice', [{ pause: {} }, { pause: {} }]);
    await rollout.waitForStep(0);
    await fixture.stopWorkers();
    await rollout.handle.signal(commandSignal('resume'), { by: 'ana' });
    await rollout.handle.signal(commandSignal('resume'), { by: 'bob' });
    await fixture.startWorkers();
    const { log, notices } = await rollout.waitForStep(1);
    expect(log.map(({ by, outcome }) => [by, outcome])).toEqual([
      ['ana', 'resumed'],
      [undefined, undefined],
    ]);
    expect(notices.at(-1)?.text).toContain('signal resume was rejected');
    await rollout.executeUpdate('resume', { step: 1 });
    await readResult(rollout.handle);
  });
});

describe('other workflows', () => {
  test('a new template ends the rollout and terminates its hook', async () => {
    const rollout = await start('supersede', [{ hook }]);
    await eventually('the hook runs', async () => (await rollout.report()).view.hookRun);
    await rollout.handle.signal(supersede, { number: 2, revision: 'supersede-old', rolledBack: true });
    expect((await readResult(rollout.handle)).outcome).toBe('RolledBack');
    expect(fixture.terminated).toContain('run-0-1');
  });

  test('a rollout without steps waits until the spec partition is 0', async () => {
    const rollout = await start('held', [], { alone: true });
    await rollout.startWorkload(3);
    await eventually('the rollout is held', () => rollout.report(), {
      until: ({ view }) => view.message === 'spec.updateStrategy.partition keeps 3 of the pods at an older revision',
    });
    await rollout.workload.signal(editSignal, 0);
    expect((await readResult(rollout.handle)).outcome).toBe('Completed');
  });

  test('applies edited steps and a resume annotation', async () => {
    const rollout = await start('revise', CANARY);
    await rollout.waitForStep(1);
    const steps: Step[] = [...CANARY.slice(0, 2), { pause: {} }];
    await rollout.handle.signal(revise, {
      steps,
      stepsHash: 'edited',
      pausedByUser: false,
      resumeToken: 'revise-new/1',
    });
    const { view } = await rollout.waitForStep(2);
    expect(view).toMatchObject({ stepCount: 3, stepsHash: 'edited', consumedResume: ['revise-new/1'] });
    await rollout.handle.signal(revise, { pausedByUser: false, pauseLifted: true });
    await readResult(rollout.handle);
  });

  test('enforces a progress deadline that is added during the rollout', async () => {
    const rollout = await start('deadline', [{ partition: 3 }, { pause: {} }], { alone: true });
    await rollout.handle.signal(revise, { pausedByUser: false, progressDeadlineSeconds: 1 });
    await eventually('the deadline is exceeded', () => rollout.report(), {
      until: ({ view }) => view.blocked?.reason === 'ProgressDeadlineExceeded',
    });
    await rollout.handle.signal(revise, { pausedByUser: false, progressDeadlineSeconds: null });
    await eventually('the rollout is unblocked', () => rollout.report(), {
      until: ({ view }) => view.blocked === undefined,
    });
    await rollout.startWorkload();
    await rollout.executeUpdate('promote');
    await readResult(rollout.handle);
  });

  test('retries the allowance signal until the workload workflow is running', async () => {
    const rollout = await start('alone', [{ partition: 3 }, { pause: {} }], { alone: true });
    await eventually('the signal is being retried', async () =>
      (await fetchTimerSummaries(rollout)).some((summary) => summary.includes('retry the signal')),
    );
    await rollout.startWorkload();
    await rollout.waitForStep(1);
    await rollout.handle.signal(commandSignal('promote'));
    await readResult(rollout.handle);
  });

  test('pauses with the reason if a HookRun cannot be created, and continues on skip', async () => {
    fixture.createHookRun = async () => ({
      blocked: 'HookTemplateMissing',
      message: 'HookTemplate check does not exist',
    });
    const rollout = await start('missing', [{ hook }]);
    expect((await rollout.waitForStep(0)).view.message).toContain('HookTemplate check does not exist');
    await rollout.executeUpdate('skip', { by: 'ana' });
    await readResult(rollout.handle);
  });
});

describe('interruptions', () => {
  test('handles commands while HookRun creation hangs, and terminates the HookRun if it is created later', async () => {
    let finishCreation = (_: { hookRun: string }) => {};
    fixture.createHookRun = () =>
      new Promise((resolve) => {
        finishCreation = resolve;
      });
    const rollout = await start('api-down', [{ hook }]);
    await eventually('the creation has started', () => fixture.created.some(({ uid }) => uid === 'uid-api-down'));
    await rollout.executeUpdate('abort', { by: 'ana' });
    await eventually('the allowance returns to the old revision', () => rollout.receivedSignals(), {
      until: ({ allows }) => allows.at(-1)?.allowance.revision === 'api-down-old',
    });
    finishCreation({ hookRun: 'run-late' });
    await eventually('the late run is terminated', () => fixture.terminated.includes('run-late'));
    await rollout.handle.signal(supersede, { number: 2, revision: 'other', rolledBack: false });
    expect((await readResult(rollout.handle)).outcome).toBe('Aborted');
  });

  test('a pause survives worker and server restarts', async () => {
    const rollout = await start('outage', [{ partition: 3 }, { pause: {} }, { partition: 1 }]);
    await rollout.waitForStep(1);
    await fixture.replay(rollout, 'paused');
    await fixture.stopWorkers();
    await fixture.restartServer();
    await fixture.startWorkers();
    await rollout.waitForStep(1);
    await rollout.executeUpdate('resume', { step: 1 });
    expect((await readResult(rollout.handle)).outcome).toBe('Completed');
  });

  test('continues as new after many signals and keeps its state', async () => {
    const rollout = await start('full', [{ partition: 3 }, { pause: {} }]);
    const before = await rollout.waitForStep(1);
    const first = (await rollout.handle.describe()).runId;
    const message = { number: 1, sequence: 1, observedGeneration: 1, reason: 'PodsNotReady', message: 'lobby-1' };
    for (let sent = 0; sent < 1_010; sent += 101) {
      await Promise.all(Array.from({ length: 101 }, () => rollout.handle.signal(blocked, message)));
    }
    const described = await eventually('a new run has started', () => rollout.handle.describe(), {
      until: ({ runId }) => runId !== first,
    });
    expect(described.memo).toMatchObject({ number: 1 });
    const after = await rollout.waitForStep(1);
    expect(after.view.pause).toEqual(before.view.pause);
    await rollout.executeUpdate('resume', { step: 1 });
    expect((await readResult(rollout.handle)).steps).toHaveLength(3);
  });
});

const fetchTimerSummaries = async (rollout: TestRollout) => timerSummaries(await rollout.handle.fetchHistory());
