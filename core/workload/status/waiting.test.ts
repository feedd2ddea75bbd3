import { describe, expect, it } from 'vitest';
import { aCountingRun, aGamePod, PLAYERS, UPDATE, WAITING } from '../../../test/support/fixtures/game-pods.ts';
import { planWithHooks } from '../../../test/support/fixtures/hooked-pods.ts';
import { makeInput, makeView, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import type { Mark } from '../../pods/marks.ts';
import type { RolloutView } from '../../rollout/types.ts';
import type { Blocker } from '../plan/types.ts';
import { stalledStatus } from './stalled.ts';
import { computeStatus } from './status.ts';

const FORCE = 'holdfast restart --pod lobby-0 -n games --force';
const ABORTED = makeView({ phase: 'Aborted' });
const UNREADY: Blocker = { reason: 'PodsNotReady', message: 'Pod lobby-1 is not available.', pod: 'lobby-1' };

/** An occupied server has this mark, and its HookRun is running. */
function aWaitingInput(mark: Mark, view: RolloutView = makeView(), before: Blocker[] = []) {
  const pods = [aGamePod(0, 'occupied', mark).build()];
  const hookRuns = [aCountingRun(0, 'Running')];
  const hook = mark === WAITING ? {} : { hook: { templateName: 'leave' } };
  const spec = { players: PLAYERS, preInplaceUpdateStrategy: hook, postInplaceUpdateStrategy: {} };
  const blockers = [...before, ...planWithHooks('Parallel', { pods, hookRuns, spec }).blockers];
  const planInput = { ...ROLLOUT_DUE.planInput, pods, hookRuns };
  return makeInput({ planInput, blockers, counts: { updated: 1 }, reached: false }, { view });
}

describe('a wait for players', () => {
  const wait = { reason: 'GateWaiting', pod: 'lobby-0', waitsForPlayers: true, forceCommands: [FORCE] };

  it('is named as that, with the way to end it and without its HookRun', () => {
    const status = computeStatus(aWaitingInput(WAITING));
    expect(status.waiting).toMatchObject([{ ...wait, conditions: ['Ready'] }]);
    expect(status.preDeleteHookCondition).toMatchObject([{ podName: 'lobby-0', waitsForPlayers: true }]);
    expect(status.conditions?.[0]?.message).toContain(FORCE);
    expect(JSON.stringify(status)).not.toContain('HookRun');
  });

  it('never advises a command that passes over the hook that saves the game', () => {
    const input = aWaitingInput(WAITING);
    const workload = structuredClone(input.planInput.workload);
    workload.spec.preDeleteUpdateStrategy = { hook: { templateName: 'save' } };
    const status = computeStatus({ ...input, planInput: { ...input.planInput, workload } });
    const [abort, skip] = ['abort', 'skip'].map(
      (verb) => `holdfast ${verb} gamedeployment/lobby -n games --pod lobby-0`,
    );
    expect(status.waiting).toMatchObject([{ forceCommands: [abort, skip] }]);
    expect(status.conditions?.[0]?.message).toContain(`\`${abort}\`, and then \`${skip}\``);
    expect(JSON.stringify(status)).not.toContain('--force');
  });

  it("differs from the wait for a user's hook", () => {
    const status = computeStatus(aWaitingInput({ ...UPDATE, gate: 'preinplace' }));
    expect(status.waiting).toMatchObject([{ pod: 'lobby-0', summary: expect.stringContaining('HookRun run') }]);
    expect(JSON.stringify(status)).not.toContain('waitsForPlayers');
  });

  it('is listed while the conditions report another pod, also after a partial write', () => {
    const input = aWaitingInput(WAITING, makeView(), [UNREADY]);
    const status = computeStatus(input);
    expect(status.waiting).toMatchObject([{ pod: 'lobby-1' }, { ...wait, conditions: [] }]);
    const failure = { reason: 'ReconcileFailed', message: 'It failed' } as const;
    expect(stalledStatus({ ...input.planInput.workload, status }, failure, 0).waiting?.at(-1)).toMatchObject(wait);
  });
});

describe('after an abort', () => {
  it('the status says that a pod still runs the version, and waits for its players', () => {
    const { waiting } = computeStatus(aWaitingInput(WAITING, ABORTED));
    expect(waiting).toMatchObject([
      { reason: 'RolloutAborted', abortedReplicas: 1 },
      { pod: 'lobby-0', waitsForPlayers: true },
    ]);
    expect(waiting?.[0]?.summary).toMatch(/1 pod still runs lobby-new\. Pod lobby-0 has players/);
  });

  it.each([
    [2, /2 pods still run lobby-new$/],
    [0, /All pods are back$/],
  ])("a fleet's %i claimed pods count too", (claimed, summary) => {
    const fleet = { free: 5, claimed, revisions: [{ name: 'lobby-new', free: 0, claimed }] };
    const { waiting } = computeStatus(makeInput({ ...ROLLOUT_DUE, counts: { updated: 0, fleet } }, { view: ABORTED }));
    expect(waiting).toMatchObject([{ abortedReplicas: claimed, summary: expect.stringMatching(summary) }]);
  });
});
