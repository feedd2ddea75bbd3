/** Lifecycle hooks and step hooks with providers other than `web`. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { canary, gameDeployment, hookTemplate } from './manifests.ts';

const fields = [{ path: 'metadata.annotations.game.example/drained', value: 'yes' }];
const PRE_DELETE_HOOK = { preDeleteUpdateStrategy: { hook: { templateName: 'drained' } } };

export const jobHooks: WorkloadScenarios = {
  'a canary step runs its Job, and passes when that is complete': async (fixture) => {
    const ns = await fixture.namespace('job');
    // A simulated container never exits, so this Job needs no pod to complete.
    const job = { spec: { completions: 0, template: { spec: { containers: [{ name: 'm', image: 'm:1' }] } } } };
    await ns.apply(
      hookTemplate('migrated', '', { args: [], provider: { job }, successCondition: undefined }),
      gameDeployment('lobby', { replicas: 1, ...canary([{ hook: { templateName: 'migrated' } }]) }),
    );
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:2': 1 });
    expect(await ns.hookRuns()).toMatchObject([{ status: { phase: 'Successful' } }]);
    expect((await ns.untilEvent('Completed')).regarding).toMatch(/^Job/);
  },
};

export const providers: WorkloadScenarios = {
  'a pre-delete hook with the kubernetes provider succeeds once the pod is annotated': async (fixture) => {
    const ns = await fixture.namespace('provider-kubernetes');
    const polled = { interval: '1s', successfulLimit: 1, successCondition: undefined };
    const provider = { kubernetes: { function: 'get', fields } };
    await ns.apply(hookTemplate('drained', '', { ...polled, provider }));
    await ns.apply(gameDeployment('lobby', { replicas: 2, ...PRE_DELETE_HOOK }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=1');
    const waiting = await ns.until('the pre-delete hook is running', 'lobby', ({ status }) =>
      (status?.preDeleteHookCondition ?? []).some(({ phase }) => phase === 'Running'),
    );
    const chosen = waiting.status?.preDeleteHookCondition?.[0]?.podName ?? '';
    await ns.eventually('two measurements have found no annotation', async () =>
      (await ns.hookRuns()).some(({ status }) => (status?.metricResults?.[0]?.error ?? 0) >= 2),
    );
    expect(await ns.pods()).toHaveLength(2);
    await ns.kubectl('annotate', 'pod', chosen, 'game.example/drained=yes');
    const [remaining] = await ns.untilPods({ 'game:1': 1 });
    expect(remaining?.metadata.name).not.toBe(chosen);
    await ns.untilReady('lobby');
  },

  'a HookRun with the longest name runs, and cannot call Temporal': async (fixture) => {
    const ns = await fixture.namespace('provider-denied');
    const url = `http://${fixture.stack.env.TEMPORAL_ADDRESS}/`;
    const template = hookTemplate('n'.repeat(253), url, { args: [], consecutiveErrorLimit: 0 });
    await ns.apply({ ...template, kind: 'HookRun' });
    await ns.eventually('the run has ended', async () => (await ns.hookRuns())[0]?.status?.phase === 'Error');
    expect((await ns.hookRuns())[0]?.status?.message).toContain('(--hook-deny-endpoints)');
  },

  'a canary step whose Job is rejected pauses and reports the reason': async (fixture) => {
    const ns = await fixture.namespace('provider-job');
    const job = { spec: { parallelism: -1, template: { spec: { containers: [{ name: 'm', image: 'm:1' }] } } } };
    await ns.apply(
      hookTemplate('migrated', '', {
        args: [],
        provider: { job },
        successCondition: undefined,
        consecutiveErrorLimit: 0,
      }),
    );
    const steps = [{ partition: 1 }, { hook: { templateName: 'migrated' } }];
    await ns.apply(gameDeployment('lobby', { replicas: 2, ...canary(steps) }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Paused', 'PausedByStepBasedHook');
    expect(message).toContain('provider.job: the Job was rejected: spec.parallelism: ');
    await ns.untilPods({ 'game:1': 1, 'game:2': 1 });
  },
};
