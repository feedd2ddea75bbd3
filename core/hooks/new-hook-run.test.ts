import { describe, expect, it } from 'vitest';
import type { HookTemplate, HookTemplateSpec } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { podArguments } from '../pods/hook-arguments.ts';
import { resolveArguments } from './arguments.ts';
import { canaryRunName, lifecycleRunName } from './names.ts';
import { buildHookRun } from './new-hook-run.ts';

describe('arguments', () => {
  it('merges defaults, step arguments and built-ins, and drops undeclared arguments', () => {
    const declared = [{ name: 'a' }, { name: 'b', value: '1' }];
    const given = [
      { name: 'a', value: 'x' },
      { name: 'c', value: 'y' },
    ];
    expect(resolveArguments(declared, given, [{ name: 'PodName', value: 'p' }])).toEqual({
      resolved: true,
      args: [
        { name: 'a', value: 'x' },
        { name: 'b', value: '1' },
        { name: 'PodName', value: 'p' },
      ],
      dropped: ['c'],
    });
  });

  it('reports an argument without a value as unresolved', () => {
    expect(resolveArguments([{ name: 'a' }], [])).toEqual({ resolved: false, unresolved: ['a'], dropped: [] });
  });

  it('accepts empty values and gives built-ins precedence', () => {
    const declared = [{ name: 'a' }, { name: 'PodIP' }];
    const given = [
      { name: 'a', value: '' },
      { name: 'PodIP', value: '1.1.1.1' },
    ];
    expect(resolveArguments(declared, given, [{ name: 'PodIP', value: '10.0.0.1' }])).toMatchObject({
      args: [
        { name: 'a', value: '' },
        { name: 'PodIP', value: '10.0.0.1' },
      ],
    });
  });

  it('lists each container and omits an unassigned IP', () => {
    const pod: Pod = {
      metadata: { name: 'p', namespace: 'ns' },
      spec: { containers: [{ name: 'game' }, { name: 'log' }] },
      status: { hostIP: '10.0.0.2' },
    };
    const args = podArguments(pod, ['log']).map(({ name, value }) => `${name}=${value}`);
    expect(args).toEqual([
      ...['PodName=p', 'PodNamespace=ns', 'HostIP=10.0.0.2'],
      ...['PodContainer[0]=game', 'PodContainer[1]=log', 'ModifiedContainer[0]=log'],
    ]);
  });
});

describe('names', () => {
  const canary = { updateRevision: 'lobby-6f7', stepIndex: 1, templateName: 'drain', attempt: 1 };
  const lifecycleHook = {
    gate: 'predelete',
    podRevision: 'lobby-6f7',
    instanceId: 'x2k9p',
    templateName: 'drain',
  } as const;
  it('appends the attempt to a canary run only on retries', () => {
    expect(canaryRunName(canary)).toBe('canary-lobby-6f7-1-drain');
    expect(canaryRunName({ ...canary, attempt: 2 })).toBe('canary-lobby-6f7-1-drain-2');
  });
  it('always appends the attempt to a lifecycle hook run', () => {
    expect(lifecycleRunName({ ...lifecycleHook, attempt: '812' })).toBe('predelete-lobby-6f7-x2k9p-drain-812');
  });
  it('truncates long names to distinct, valid DNS names', () => {
    const names = [1, 2].map((attempt) =>
      lifecycleRunName({ ...lifecycleHook, templateName: 't'.repeat(253), attempt }),
    );
    expect(names[0]).not.toBe(names[1]);
    for (const name of names) expect(name).toMatch(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/);
    expect(Math.max(...names.map(({ length }) => length))).toBeLessThanOrEqual(253);
  });
});

describe('buildHookRun', () => {
  const template = (spec: Partial<HookTemplateSpec> = {}): HookTemplate => ({
    apiVersion: 'tkex.tencent.com/v1alpha1',
    kind: 'HookTemplate',
    metadata: { name: 'drain', namespace: 'default' },
    spec: { metrics: [{ name: 'm', provider: { web: { url: 'http://{{ args.PodIP }}' } } }], ...spec },
  });
  const owner = {
    apiVersion: 'tkex.tencent.com/v1alpha1',
    kind: 'GameDeployment',
    metadata: { name: 'lobby', namespace: 'default', uid: 'owner' },
  };

  it('labels a lifecycle hook run with its pod and attempt', () => {
    const built = buildHookRun({
      template: template({ args: [{ name: 'PodIP' }], policy: 'Ordered', activeDeadlineSeconds: 60 }),
      step: { templateName: 'drain', args: [{ name: 'c', value: 'y' }], activeDeadlineSeconds: 5 },
      owner,
      purpose: { type: 'gate', gate: 'predelete', podRevision: 'r1', instanceId: 'abcde', podUid: 'u1', attempt: '7' },
      builtIns: [{ name: 'PodIP', value: '10.0.0.1' }],
    });
    expect(built).toEqual({
      dropped: ['c'],
      hookRun: {
        apiVersion: 'tkex.tencent.com/v1alpha1',
        kind: 'HookRun',
        metadata: {
          name: 'predelete-r1-abcde-drain-7',
          namespace: 'default',
          labels: {
            'hookrun-type': 'pre-delete-step',
            'workload-revision': 'r1',
            'instance-id': 'abcde',
            'holdfast.dev/pod-uid': 'u1',
            'holdfast.dev/attempt': '7',
          },
          annotations: { 'holdfast.dev/dropped-arguments': 'c' },
          ownerReferences: [
            {
              apiVersion: 'tkex.tencent.com/v1alpha1',
              kind: 'GameDeployment',
              name: 'lobby',
              uid: 'owner',
              controller: true,
              blockOwnerDeletion: true,
            },
          ],
        },
        spec: {
          metrics: [{ name: 'm', provider: { web: { url: 'http://{{ args.PodIP }}' } } }],
          args: [{ name: 'PodIP', value: '10.0.0.1' }],
          policy: 'Ordered',
          activeDeadlineSeconds: 5,
        },
      },
    });
  });

  it('labels a canary run with its step and revision', () => {
    const purpose = { type: 'canary', revision: 'r2', stepIndex: 3, attempt: 2 } as const;
    const built = buildHookRun({ template: template(), step: { templateName: 'drain' }, owner, purpose });
    expect('hookRun' in built && built.hookRun.metadata.labels).toEqual({
      'hookrun-type': 'canary-step',
      'workload-revision': 'r2',
      'canary-step-index': '3',
      'holdfast.dev/attempt': '2',
    });
  });

  it('builds nothing if an argument is unresolved', () => {
    const purpose = { type: 'canary', revision: 'r2', stepIndex: 3, attempt: 1 } as const;
    const unresolvedTemplate = template({ args: [{ name: 'PodIP' }, { name: 'room' }] });
    expect(buildHookRun({ template: unresolvedTemplate, step: { templateName: 'drain' }, owner, purpose })).toEqual({
      unresolved: ['PodIP', 'room'],
      message: 'HookTemplate drain: spec.args PodIP, room have no value.',
    });
  });

  it('omits unused built-in arguments from a canary run', () => {
    const purpose = { type: 'canary', revision: 'r2', stepIndex: 3, attempt: 1 } as const;
    const withUnusedArgument = template({ args: [{ name: 'PodName' }, { name: 'PodIP', value: '10.0.0.1' }] });
    const built = buildHookRun({ template: withUnusedArgument, step: { templateName: 'drain' }, owner, purpose });
    expect('hookRun' in built && built.hookRun.spec.args).toEqual([{ name: 'PodIP', value: '10.0.0.1' }]);
  });
});
