/** Unimplemented features are reported instead of silently ignored. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { conditionOf } from './game-namespace.ts';
import { canary, gameDeployment, hookTemplate, type ManifestOverrides } from './manifests.ts';

const UNIMPLEMENTED: [path: string, changes: ManifestOverrides][] = [
  ['imageloader.webhook', { annotations: { 'imageloader.webhook.bkbcs.tencent.com': 'true' } }],
];

export const notImplemented: WorkloadScenarios = {
  'reports an unimplemented feature with Ready=False, an event and the field name': async (fixture) => {
    const ns = await fixture.namespace('more');
    await ns.apply(
      ...UNIMPLEMENTED.map(([, overrides], index) => gameDeployment(`lobby-${index}`, { replicas: 1, ...overrides })),
    );
    for (const [index, [path]] of UNIMPLEMENTED.entries()) {
      const message = await ns.untilReason(`lobby-${index}`, 'Ready', 'NotImplemented');
      expect(message).toContain(path);
      expect(conditionOf(await ns.workload(`lobby-${index}`), 'Stalled')?.reason).toBe('NotImplemented');
    }
    await ns.eventually(
      'each workload has an event',
      async () => (await ns.events('NotImplemented')).length === UNIMPLEMENTED.length,
    );
  },

  'reports an unimplemented provider in both step hooks and pre-delete hooks': async (fixture) => {
    const ns = await fixture.namespace('exec');
    const { spec } = hookTemplate('errors', '', { args: [] });
    const provider = { exec: { container: 'game', command: ['true'] } };
    await ns.apply({
      ...hookTemplate('errors', ''),
      spec: { args: [], metrics: spec.metrics.map((metric) => ({ ...metric, provider })) },
    });
    const steps = [{ partition: 1 }, { hook: { templateName: 'errors' } }];
    await ns.apply(gameDeployment('step', { replicas: 2, ...canary(steps) }));
    await ns.apply(
      gameDeployment('pre-delete', { replicas: 2, preDeleteUpdateStrategy: { hook: { templateName: 'errors' } } }),
    );
    for (const name of ['step', 'pre-delete'])
      await ns.until('its pods are ready', name, ({ status }) => status?.readyReplicas === 2);
    await ns.setImage('step', 'game:2');
    await ns.kubectl('scale', 'gamedeployment/pre-delete', '--replicas=1');
    expect(await ns.untilReason('step', 'Ready', 'NotImplemented')).toContain('provider.exec');
    expect(await ns.untilReason('pre-delete', 'Ready', 'NotImplemented')).toContain('provider.exec');
  },
};
