/** Mistakes in a pod template, as a user sees them in kubectl, the status and the CLI. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { commandsFor } from '../../support/commands.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { aConfigMap, aManifest, planInProcess, runPlan } from '../plan/fixture.ts';
import { applyWithWarnings, untilReason } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,gamestatefulsets,pods,events');

const limits = { memory: '1Gi' };

test.concurrent('apply and get warn of a misspelled field until it is fixed', async () => {
  const path = 'spec.template.spec.containers[0].resource';
  expect(await applyWithWarnings(cluster, aManifest('typo', { container: { resource: { limits } } }))).toContain(path);
  await untilReason(cluster, 'gamedeployment/typo', 'RolloutCompleted');
  const page = (await cluster.holdfast('get', 'gd/typo')).replace(/\s+/g, ' ');
  expect(page).toContain(`UnknownField now The unknown field ${path} has no effect. Did you mean resources?`);

  expect(await applyWithWarnings(cluster, aManifest('typo', { container: { resources: { limits } } }))).toBe('');
  expect(await cluster.holdfast('get', 'gd/typo')).not.toContain('WARNING');
});

test.concurrent('a bad quantity is named in the status, and fails the plan of the stored workload', async () => {
  const message = 'containers[game].resources.limits.memory: "1GB" is not a quantity; use 1G or 1Gi';
  const manifest = aManifest('memory', { container: { resources: { limits: { memory: '1GB' } } } });
  await cluster.apply(manifest);
  expect(await untilReason(cluster, 'gamedeployment/memory', 'InvalidTemplate')).toContain(message);
  for (const dryRun of ['server', 'client'] as const)
    expect((await planInProcess(cluster, manifest, dryRun))[0]?.error).toContain(message);
});

if (IS_FULL) {
  const setup = { name: 'setup', image: 'setup:1' };
  const NOT_A_LIST = 'must be a list, not a map; begin each item with "- "';

  test.concurrent.each([
    [
      'env',
      { container: { env: [{ name: 'PORT', value: 7777 }] } },
      'spec.template.spec.containers[game].env[PORT].value: must be a string, not a number; quote the value',
    ],
    ['init', { podSpec: { initContainers: setup } }, `spec.template.spec.initContainers: ${NOT_A_LIST}`],
    ['gates', { podSpec: { readinessGates: { conditionType: 'a' } } }, `spec.readinessGates: ${NOT_A_LIST}`],
    [
      'configured',
      {
        podSpec: { initContainers: setup },
        container: { envFrom: [{ configMapRef: { name: 'configured' } }] },
        spec: { config: [{ configMap: 'configured' }] },
      },
      `spec.template.spec.initContainers: ${NOT_A_LIST}`,
    ],
    ['port', { container: { ports: [{ containerPort: 99_999 }] } }, 'containers[0].ports[0].containerPort: Invalid'],
  ])('the mistake "%s" is named, and fails the plan as it did before the apply', async (name, shape, message) => {
    const spec = { updateStrategy: { type: 'InplaceUpdate' }, ...('spec' in shape && shape.spec) };
    const manifest = aManifest(name, { ...shape, spec });
    await cluster.apply(aConfigMap(name));
    const before = await runPlan(cluster, manifest, '--fail-on=blocked');
    await cluster.apply(manifest);
    expect(await untilReason(cluster, `gamedeployment/${name}`, 'InvalidTemplate')).toContain(message);
    const after = await runPlan(cluster, manifest, '--fail-on=blocked');
    expect([before.code, after.code]).toEqual([1, 1]);
    expect((after.stdout + after.stderr).replace(/\s+/g, ' ')).toContain(message);
    expect((await planInProcess(cluster, manifest, 'client'))[0]?.error).toContain(message);

    const fixed = aManifest(name);
    expect((await planInProcess(cluster, fixed, 'server'))[0]).toMatchObject({ error: undefined, blockers: [] });
    await cluster.apply(fixed);
    await untilReason(cluster, `gamedeployment/${name}`, 'RolloutCompleted');
  });

  test.concurrent('a bad quantity in a claim template is named', async () => {
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '5GB' } } };
    const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec }];
    await cluster.apply(aManifest('claims', { kind: 'GameStatefulSet', spec: { volumeClaimTemplates } }));
    expect(await untilReason(cluster, 'gamestatefulset/claims', 'PodCreateFailed')).toContain(
      'spec.volumeClaimTemplates[0].spec.resources.requests.storage: "5GB" is not a quantity; use 5G or 5Gi',
    );
  });

  test.concurrent('the plan names an unknown field once', async () => {
    const manifest = aManifest('planned', { container: { resource: {} } });
    for (const dryRun of ['server', 'client'] as const)
      expect((await planInProcess(cluster, manifest, dryRun))[0]?.warnings).toEqual([
        'The unknown field spec.template.spec.containers[0].resource has no effect. Did you mean resources?',
      ]);
  });

  test.concurrent('get shows recent events, and a misspelled field also to a user who cannot list events', async ({
    expect,
  }) => {
    const spec = { updateStrategy: { maxUnavailable: 0 } };
    await cluster.apply(aManifest('events', { spec, container: { resource: {} } }));
    const reasonsFor = async ({ holdfast }: Pick<typeof cluster, 'holdfast'>) =>
      JSON.parse(await holdfast('get', 'gd/events', '--output=json')).warnings.map(
        ({ reason }: { reason: string }) => reason,
      );
    await expect.poll(() => reasonsFor(cluster)).toEqual(['UnknownField', 'MaxUnavailableIgnored']);

    await cluster.kubectl('create', 'serviceaccount', 'viewer');
    await cluster.kubectl('create', 'role', 'viewer', '--verb=get,list', '--resource=gamedeployments,pods');
    await cluster.kubectl(
      'create',
      'rolebinding',
      'viewer',
      '--role=viewer',
      `--serviceaccount=${cluster.namespace}:viewer`,
    );
    const token = (await cluster.kubectl('create', 'token', 'viewer')).trim();
    const kubeconfig = parse(readFileSync(cluster.stack.kubeconfig, 'utf8'));
    const path = join(cluster.stack.dir, 'viewer.kubeconfig');
    writeFileSync(path, stringify({ ...kubeconfig, users: [{ ...kubeconfig.users[0], user: { token } }] }));
    await expect
      .poll(() => reasonsFor(commandsFor({ ...cluster.stack.env, KUBECONFIG: path })))
      .toEqual(['UnknownField']);
  });
}
