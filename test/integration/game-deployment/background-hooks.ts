/** A background hook that queries a real Prometheus. The variants are in rollout-safety.full.test.ts. */
import { expect } from 'vitest';
import { revisionOf } from '../../../core/pods/predicates.ts';
import { errorRateTemplate, serveErrorRates } from '../../support/error-rates.ts';
import type { WorkloadScenarios } from './fixture.ts';
import { imageOf } from './game-namespace.ts';
import { gameDeployment } from './manifests.ts';

export const backgroundHooks: WorkloadScenarios = {
  "a background hook aborts a paused rollout when the canary's error rate rises": async (fixture) => {
    using rates = await serveErrorRates(fixture.stack);
    const ns = await fixture.namespace('background');
    const backgroundHook = { templateName: 'error-rate', onFailure: 'abort' } as const;
    const canary = { steps: [{ partition: 1, pause: {} }], backgroundHook };
    await ns.apply(
      errorRateTemplate(fixture.stack),
      gameDeployment('lobby', { replicas: 2, updateStrategy: { canary } }),
    );
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await ns.until('the hook runs', 'lobby', ({ status }) => status?.canary?.backgroundHookRun !== undefined);
    const pod = (await ns.pods()).find((each) => imageOf(each) === 'game:2')!;
    rates.set(`${ns.name}/lobby`, revisionOf(pod), 0.5);
    const message = await ns.untilReason('lobby', 'Progressing', 'RolloutAborted');
    expect(message).toMatch(
      /because background hook error-rate failed: errors is 0\.5, must be .*; 2 failed measurements \(HookRun /,
    );
    await ns.untilPods({ 'game:1': 2 });
  },
};
