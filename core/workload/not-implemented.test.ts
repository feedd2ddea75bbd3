import { describe, expect, it } from 'vitest';
import type { GameDeployment, GameDeploymentSpec } from '../../crds/game-deployment.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { notImplementedField, notImplementedHook } from './not-implemented.ts';

const make = (spec: Partial<GameDeploymentSpec> = {}, annotations?: Record<string, string>) =>
  ({
    kind: 'GameDeployment',
    metadata: { name: 'lobby', annotations },
    spec: { replicas: 1, ...spec },
  }) as GameDeployment;

const hook = { hook: { templateName: 'drain' } };

describe('notImplementedField', () => {
  it.each<[string, GameDeployment]>([
    ['a minimal spec', make()],
    ['a rolling update', make({ updateStrategy: { type: 'RollingUpdate' } })],
    [
      'an in-place update with a grace period',
      make({ updateStrategy: { type: 'InplaceUpdate', inPlaceUpdateStrategy: { gracePeriodSeconds: 3 } } }),
    ],
    ['ordered container updates', make({ updateStrategy: { inPlaceUpdateStrategy: { policy: 'OrderedReady' } } })],
    ['an OnDelete update', make({ updateStrategy: { type: 'OnDelete' } })],
    ['a hot patch', make({ updateStrategy: { type: 'HotPatchUpdate' } })],
    ['a pre-delete hook', make({ preDeleteUpdateStrategy: hook })],
    ['podsToDelete and createBatch', make({ scaleStrategy: { podsToDelete: ['lobby-abcde'], createBatch: '50%' } })],
    ['indexes', make({}, { 'tkex.bkbcs.tencent.com/gamedeployment-index-on': 'true' })],
    [
      'hooks before and after an in-place update',
      make({ preInplaceUpdateStrategy: hook, postInplaceUpdateStrategy: hook }),
    ],
    ['a lifecycle hook strategy without a hook', make({ preInplaceUpdateStrategy: { retry: false } })],
  ])('accepts %s', (_name, workload) => {
    expect(notImplementedField(workload)).toBeNull();
  });

  it.each<[string, GameDeployment]>([
    [
      'metadata.annotations["imageloader.webhook.bkbcs.tencent.com"]',
      make({}, { 'imageloader.webhook.bkbcs.tencent.com': '1' }),
    ],
  ])('reports %s', (path, workload) => {
    expect(notImplementedField(workload)).toEqual({ path, message: expect.stringMatching(/^This version .*\.$/) });
  });
});

describe('notImplementedHook', () => {
  const template = (provider: object) =>
    ({ metadata: { name: 'drain' }, spec: { metrics: [{ name: 'm', provider }] } }) as unknown as HookTemplate;
  const step = make({ updateStrategy: { canary: { steps: [{ partition: 1 }, hook] } } });
  const exec = { drain: template({ exec: { command: ['true'] } }) };

  it.each<[string, GameDeployment, Record<string, HookTemplate>]>([
    ['a missing template', step, {}],
    ['the web provider', step, { drain: template({ web: { url: 'http://w' } }) }],
    ['Prometheus', step, { drain: template({ prometheus: { address: 'http://p', query: 'up' } }) }],
    ['the kubernetes provider', step, { drain: template({ kubernetes: { function: 'get', fields: [] } }) }],
    ['the job provider', step, { drain: template({ job: { spec: {} } }) }],
    ['a missing provider, which is a different error', step, { drain: template({}) }],
    ['an unused template', make(), exec],
  ])('does not report %s', (_name, workload, templates) => {
    expect(notImplementedHook(workload, templates)).toBeNull();
  });

  it.each<[string, GameDeployment]>([
    ['spec.updateStrategy.canary.steps[1].hook', step],
    ['spec.preDeleteUpdateStrategy.hook', make({ preDeleteUpdateStrategy: hook })],
    ['spec.preInplaceUpdateStrategy.hook', make({ preInplaceUpdateStrategy: hook })],
    ['spec.postInplaceUpdateStrategy.hook', make({ postInplaceUpdateStrategy: hook })],
  ])('reports the exec provider used by %s', (path, workload) => {
    const found = notImplementedHook(workload, exec);
    expect(found?.path).toBe(path);
    expect(found?.message).toContain('HookTemplate drain has spec.metrics[0].provider.exec');
  });
});
