/** Invalid input is reported and blocks only the operations that depend on it. They continue once it is fixed. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { uidsOf } from './game-namespace.ts';
import { canary, gameDeployment, hookTemplate } from './manifests.ts';

const IN_PLACE = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };

export const invalidInput: WorkloadScenarios = {
  'a missing pre-delete HookTemplate blocks updates, but not scale-out, until it is created': async (fixture) => {
    const ns = await fixture.namespace('no-template');
    const preDeleteUpdateStrategy = { hook: { templateName: 'drained' } };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy: IN_PLACE, preDeleteUpdateStrategy }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.until('two pods are ready', 'lobby', ({ status }) => status?.readyReplicas === 2);
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Degraded', 'HookTemplateMissing');
    expect(message).toContain('spec.preDeleteUpdateStrategy.hook.templateName: HookTemplate "drained" does not exist');
    await ns.untilEvent('HookTemplateMissing');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    await ns.until('three pods are ready', 'lobby', ({ status }) => status?.readyReplicas === 3);
    const path = `/${ns.name}`;
    fixture.target.respond(path, () => ({ value: 10 }));
    await ns.apply(hookTemplate('drained', fixture.target.origin + path));
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
    await ns.untilReason('lobby', 'Degraded', 'AsExpected');
  },

  'reports a hook argument without a value by its field path': async (fixture) => {
    const ns = await fixture.namespace('no-argument');
    const path = `/${ns.name}`;
    fixture.target.respond(path, () => ({ value: 10 }));
    await ns.apply(hookTemplate('drained', fixture.target.origin + path, { args: [{ name: 'map' }] }));
    const preDeleteUpdateStrategy = { hook: { templateName: 'drained' } };
    await ns.apply(gameDeployment('lobby', { replicas: 2, preDeleteUpdateStrategy }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=1');
    const message = await ns.untilReason('lobby', 'Degraded', 'HookArgumentUnresolved');
    expect(message).toMatch(
      /spec\.preDeleteUpdateStrategy\.hook\.args: HookTemplate drained: spec\.args map has no value/,
    );
    await ns.untilEvent('HookArgumentUnresolved');
    const hook = { templateName: 'drained', args: [{ name: 'map', value: 'desert' }] };
    await ns.patch('lobby', { spec: { preDeleteUpdateStrategy: { hook } } });
    await ns.untilPods({ 'game:1': 1 });
    await ns.untilReady('lobby');
  },

  'a rejected template blocks updates until it is fixed, but deleted pods are replaced': async (fixture) => {
    const ns = await fixture.namespace('rejected');
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy: IN_PLACE }));
    const before = uidsOf(await ns.untilPods({ 'game:1': 2 }));
    await ns.untilReady('lobby');
    const container = { ports: [{ containerPort: 99_999 }] };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy: IN_PLACE, image: 'game:2', container }));
    const message = await ns.untilReason('lobby', 'Progressing', 'InvalidTemplate');
    expect(message).toMatch(/containerPort/);
    await ns.untilReason('lobby', 'Ready', 'InvalidTemplate');
    await ns.untilEvent('InvalidTemplate');
    await ns.kubectl('delete', 'pods', '-l', 'app=lobby');
    const replacements = await ns.untilPods({ 'game:1': 2 });
    expect(uidsOf(replacements).filter((uid) => before.includes(uid))).toEqual([]);
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy: IN_PLACE, image: 'game:3' }));
    await ns.untilPods({ 'game:3': 2 });
    await ns.untilReady('lobby');
  },

  'reports a syntax error in a pre-delete hook expression in the Degraded condition': async (fixture) => {
    const ns = await fixture.namespace('hook-no-parse');
    await ns.apply(hookTemplate('drained', 'http://127.0.0.1:1/', { successCondition: 'asInt(result' }));
    const preDeleteUpdateStrategy = { hook: { templateName: 'drained' } };
    await ns.apply(gameDeployment('lobby', { replicas: 2, preDeleteUpdateStrategy }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=1');
    const message = await ns.untilReason('lobby', 'Degraded', 'GateFailed');
    expect(message).toMatch(/successCondition/);
    await ns.untilEvent('GateFailed');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    await ns.untilPods({ 'game:1': 3 });
    await ns.untilReady('lobby');
  },

  'a missing step HookTemplate pauses the rollout, but not scaling, until it is created': async (fixture) => {
    const ns = await fixture.namespace('step-no-template');
    const steps = [{ partition: 1 }, { hook: { templateName: 'healthy' } }];
    await ns.apply(gameDeployment('lobby', { replicas: 2, ...canary(steps) }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Paused', 'PausedByStepBasedHook');
    expect(message).toContain('steps[1].hook.templateName names HookTemplate healthy, which does not exist');
    await ns.untilEvent('PausedByStepBasedHook');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    await ns.until('three pods are ready', 'lobby', ({ status }) => status?.readyReplicas === 3);
    const path = `/${ns.name}`;
    fixture.target.respond(path, () => ({ value: 10 }));
    await ns.apply(hookTemplate('healthy', fixture.target.origin + path, { args: [] }));
    await ns.signal(ns.rolloutId('lobby'), 'retry');
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
  },

  'a syntax error in a step hook expression pauses the rollout, but not scaling': async (fixture) => {
    const ns = await fixture.namespace('no-parse');
    const path = `/${ns.name}`;
    fixture.target.respond(path, () => ({ value: 10 }));
    const url = fixture.target.origin + path;
    await ns.apply(hookTemplate('healthy', url, { args: [], successCondition: 'asInt(result) <' }));
    const steps = [{ partition: 1 }, { hook: { templateName: 'healthy' } }];
    await ns.apply(gameDeployment('lobby', { replicas: 2, ...canary(steps) }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Paused', 'PausedByStepBasedHook');
    expect(message).toMatch(/healthy.*successCondition/);
    await ns.untilEvent('PausedByStepBasedHook');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    await ns.until('three pods are ready', 'lobby', ({ status }) => status?.readyReplicas === 3);
    await ns.apply(hookTemplate('healthy', url, { args: [] }));
    await ns.signal(ns.rolloutId('lobby'), 'retry');
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
  },

  'creates no pods until a rejected first template is fixed': async (fixture) => {
    const ns = await fixture.namespace('first-rejected');
    const container = { ports: [{ containerPort: 99_999 }] };
    await ns.apply(gameDeployment('lobby', { replicas: 2, container }));
    await ns.untilReason('lobby', 'Progressing', 'InvalidTemplate');
    await ns.untilReason('lobby', 'Ready', 'InvalidTemplate');
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
  },

  'creates pods that a quota rejected once the quota is removed': async (fixture) => {
    const ns = await fixture.namespace('quota');
    await ns.kubectl('create', 'quota', 'few', '--hard=pods=1');
    await ns.eventually(
      'the quota is active',
      async () => (await ns.kubectl('get', 'quota', 'few', '-o', 'jsonpath={.status.hard.pods}')) === '1',
    );
    await ns.apply(gameDeployment('lobby', { replicas: 3 }));
    const message = await ns.untilReason('lobby', 'Progressing', 'PodCreateFailed');
    expect(message).toMatch(/exceeded quota/);
    await ns.kubectl('delete', 'quota', 'few');
    await ns.untilPods({ 'game:1': 3 });
    await ns.untilReady('lobby');
    await ns.untilReason('lobby', 'Progressing', 'RolloutCompleted');
  },
};
