/** `holdfast rollback` and `holdfast history`: their output and their effect on pods. */
import { expect } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { startFaultProxy } from '../../support/faults/proxy.ts';
import type { ExecResult, WorkloadScenarios } from './fixture.ts';
import { type GameNamespace, uidsAndRestartsOf, uidsOf } from './game-namespace.ts';
import { canary, gameDeployment } from './manifests.ts';
import { createPausedCanary } from './pauses.ts';

const holdfast = ({ fixture, name }: GameNamespace, ...args: string[]): Promise<ExecResult> =>
  fixture.holdfast([...args, '-n', name]);

/** Runs a holdfast command that must succeed, and returns its stdout. */
async function expectSuccess(ns: GameNamespace, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await holdfast(ns, ...args);
  expect([code, stderr]).toEqual([0, '']);
  return stdout;
}

/** Runs a holdfast command that must fail, and returns its stderr. */
async function expectFailure(ns: GameNamespace, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await holdfast(ns, ...args);
  expect([code, stdout]).toEqual([1, '']);
  return stderr;
}

const generationOf = async (ns: GameNamespace) => (await ns.workload('lobby')).metadata.generation;

/** Returns the rows of `holdfast history` without name, age and image: revision, pods, ready, role, outcome and user. */
async function getHistoryRows(ns: GameNamespace): Promise<string[]> {
  const text = await expectSuccess(ns, 'history', 'gd/lobby');
  const rows = text.trimEnd().split('\n\n')[0]!.split('\n').slice(1);
  return rows.map((row) => row.replace(/^(\d+) +\S+ +\S+ +(.*?) +game:\d$/, '$1 $2').replaceAll(/ {2,}/g, ' | '));
}

export const rollbacks: WorkloadScenarios = {
  'rolls a canary back to the stable revision without steps and records the outcome': async (fixture) => {
    const ns = await fixture.namespace('rollback-canary');
    await createPausedCanary(ns);
    const before = uidsAndRestartsOf(await ns.pods());
    expect(await getHistoryRows(ns)).toEqual(['1 2 | 2 | stable', '2 1 | 1 | update | Paused at step 1']);
    const generation = await generationOf(ns);
    const dryRunOutput = await expectSuccess(ns, 'rollback', 'gd/lobby', '--dry-run');
    expect(dryRunOutput).toMatch(/^gamedeployment\/lobby would roll back to revision 1 \(lobby-\w+, stable\)\.$/m);
    expect(dryRunOutput).toMatch(/^-.*image: game:2\n\+.*image: game:1$/m);
    expect(await generationOf(ns)).toBe(generation);
    const output = await expectSuccess(ns, 'rollback', 'gd/lobby');
    expect(output).toMatch(
      /^gamedeployment\/lobby rolls back to revision 1 .*\nThis is the stable revision: .*\nChanges: the image of game \(game:2 → game:1\); pods are updated in place\.\n$/,
    );
    const pods = await ns.untilPods({ 'game:1': 3 });
    await ns.untilReady('lobby');
    expect(uidsOf(pods).map((uid) => before.some((entry) => entry.startsWith(uid)))).toEqual([true, true, true]);
    await ns.eventually('the history shows RolledBack', async () =>
      (await getHistoryRows(ns)).some((row) => row === '2 0 | 0 | RolledBack'),
    );
    expect(await expectFailure(ns, 'rollback', 'gd/lobby', '--to-revision', 'nothing')).toMatch(
      /^holdfast: gamedeployment\/lobby has no revision nothing: available revisions are 2 \(lobby-\w+\), 3 \(lobby-\w+, stable, update\)\n$/,
    );
  },

  'rolling back to an older revision starts a new rollout with steps': async (fixture) => {
    const ns = await fixture.namespace('rollback-two');
    const steps = canary([{ partition: 2 }, { pause: {} }]);
    await ns.apply(gameDeployment('lobby', { replicas: 3, ...canary([]) }));
    for (const image of ['game:1', 'game:2', 'game:3']) {
      if (image !== 'game:1') await ns.setImage('lobby', image);
      await ns.untilPods({ [image]: 3 });
      await ns.untilReady('lobby');
    }
    await ns.patch('lobby', { spec: steps });
    await ns.untilReady('lobby');
    expect(await expectFailure(ns, 'rollback', 'gd', 'lobby', '--to-revision', '3')).toMatch(
      /already specifies revision 3 \(lobby-\w+, stable, update\): nothing was written\n$/,
    );
    const output = await expectSuccess(ns, 'rollback', 'gd', 'lobby', '--to-revision', '1');
    expect(output).toContain('A new rollout to this revision starts, with 2 steps.');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await ns.untilPods({ 'game:3': 2, 'game:1': 1 });
    await expectSuccess(ns, 'resume', 'gd/lobby', '--step', '1', '--by', 'ana');
    await ns.untilPods({ 'game:1': 3 });
    expect((await ns.rolloutResult('lobby')).outcome).toBe('Completed');
    await ns.untilReady('lobby');
    await ns.eventually('the history shows the completed rollout', async () => {
      const rows = await getHistoryRows(ns);
      return (
        rows.join() ===
        ['2 0 | 0 | Completed', '3 0 | 0 | Completed', '4 3 | 3 | stable, update | Completed | ana'].join()
      );
    });
    expect(await expectSuccess(ns, 'history', 'gd/lobby', '--revision', '2')).toMatch(
      /^# revision 2 .*\n[\s\S]*image: game:2$/m,
    );
    expect(await expectSuccess(ns, 'history', 'gd/lobby', '--revision', '2', '--diff')).toMatch(
      /^-.*image: game:2\n\+.*image: game:1$/m,
    );
    const data = JSON.parse(await expectSuccess(ns, 'history', 'gd/lobby', '-o', 'json'));
    expect(data.at(-1)).toMatchObject({
      revision: 4,
      pods: 3,
      roles: ['stable', 'update'],
      rollout: { outcome: 'Completed' },
    });
    expect(await expectFailure(ns, 'rollback', 'gd/lobby')).toContain('that completed and was not rolled back');
  },

  'does not overwrite a concurrent edit': async (fixture) => {
    const ns = await fixture.namespace('rollback-race');
    await createPausedCanary(ns);
    const proxy = await startFaultProxy({ target: { kubeconfigPath: fixture.stack.kubeconfig } });
    try {
      const held = proxy.holdWrite(({ method, resource }) => method === 'PATCH' && resource === 'gamedeployments');
      const pendingRollback = holdfast(ns, 'rollback', 'gd/lobby', '--kubeconfig', proxy.kubeconfigPath);
      await eventually('the CLI has sent its patch', () => held.write !== undefined);
      await ns.setImage('lobby', 'game:3');
      held.release();
      const { code, stderr } = await pendingRollback;
      expect([code, stderr]).toEqual([1, expect.stringMatching(/was modified concurrently .*: nothing was written/)]);
    } finally {
      await proxy.close();
    }
    await ns.untilPods({ 'game:1': 2, 'game:3': 1 });
  },

  'rejects an impossible rollback with a one-line error': async (fixture) => {
    const ns = await fixture.namespace('rollback-rejected');
    expect(await expectFailure(ns, 'rollback', 'gsts/nobody')).toBe(
      `holdfast: There is no gamestatefulset/nobody in namespace ${ns.name}\n`,
    );
    expect((await holdfast(ns, 'history', 'hr/drain')).stderr).toMatch(/A HookRun has no rollouts/);
    await ns.apply(gameDeployment('lobby', { replicas: 1 }));
    await ns.untilReady('lobby');
    expect(await expectFailure(ns, 'rollback', 'gd/lobby')).toBe(
      'holdfast: gamedeployment/lobby has no revision other than the current one: nothing to roll back to\n',
    );
  },
};
