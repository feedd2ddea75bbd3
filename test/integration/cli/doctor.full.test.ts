/** `holdfast doctor` on installations by `holdfast install` and by the chart, each broken in several ways. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import { IMAGE } from '../install/render-chart.ts';
import { aService } from '../plan/traffic.ts';
import { aBudget } from '../traffic/fixture.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { matching, runDoctor } from './doctor-fixture.ts';

let installation: Installation;
let cluster: Commands;
beforeAll(async () => {
  installation = await Installation.open({ components: ['kube-apiserver', 'temporal'] });
  cluster = commandsFor(installation.stack.env);
});
afterAll(() => installation.close());

const doctor = (...flags: string[]) => runDoctor(installation, ...flags);
const patch = (object: string, type: string, body: object, ...flags: string[]) =>
  cluster.kubectl('patch', object, `--type=${type}`, `--patch=${JSON.stringify(body)}`, ...flags);
const NAMESPACE = '--namespace=operators';

test('an empty cluster needs holdfast install', async () => {
  expect(await doctor()).toMatchObject(
    matching({
      crds: /^problem: Missing: gamedeployments.* Run `holdfast install`/,
      permissions: /^problem: .* may not get gamedeployments/,
      controller: /^problem: No controller is running/,
      temporal: /^problem: .* serves no cluster/,
    }),
  );
  expect(await doctor('--before-uninstall')).toMatchObject(matching({ rollouts: /^ok/, leftovers: /^ok/ }));
});

describe('the chart', () => {
  beforeAll(async () => {
    // The webhooks select no namespace, or the doctor would have the API server call the Service's address.
    const admission = { enabled: true, namespaceSelector: { matchLabels: { selected: 'true' } } };
    const values = { image: IMAGE, admission, deployments: { mode: 'opt-in' }, hookSecrets: false };
    await cluster.helm(['install', 'games', 'deploy/chart', NAMESPACE, '--create-namespace'], values);
  });

  test('is complete, but its webhook needs an endpoint', async () => {
    expect(await doctor()).toMatchObject(
      matching({
        crds: /^ok/,
        permissions: /^ok: system:serviceaccount:operators:holdfast /,
        policies: /^ok: .*holdfast-replica-sets/,
        webhook: /^problem: .* no ready endpoint/,
        certificate: /^ok/,
      }),
    );
    await cluster.apply({
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: {
        name: 'slice',
        namespace: 'operators',
        labels: { 'kubernetes.io/service-name': 'holdfast-admission' },
      },
      addressType: 'IPv4',
      // Without ports, nothing ever connects to this address.
      endpoints: [{ addresses: ['192.0.2.1'], conditions: { ready: true } }],
    });
    const wrongCa = [{ op: 'replace', path: '/webhooks/0/clientConfig/caBundle', value: btoa('text') }];
    await patch('validatingwebhookconfiguration/holdfast', 'json', wrongCa);
    expect(await doctor()).toMatchObject(
      matching({
        webhook: /^ok: .* 1 ready endpoint /,
        'webhook-call': /^skipped: .* selects no namespace/,
        certificate: /^problem: .*not signed.*helm upgrade games/,
      }),
    );
    await cluster.kubectl('delete', 'validatingwebhookconfiguration/holdfast');
    expect((await doctor()).webhook).toMatch(/^problem: .* is missing/);
  });

  test('--before-uninstall lists what is open and what stays', async () => {
    await cluster.apply(gameDeployment('lobby', 'game:1'));
    const status = { currentRevision: 'lobby-1', updateRevision: 'lobby-2' };
    await patch('gd/lobby', 'merge', { status }, '--subresource=status');
    await cluster.apply(aDeployment('web', 'web:1', {}, {}));
    const example = (kind: string) =>
      parseAllDocuments(readFileSync(join(import.meta.dirname, `../crds/manifests/${kind}.yaml`), 'utf8'))[0]?.toJS();
    await cluster.apply({ ...example('computenode'), metadata: { name: 'vm' } });
    await cluster.apply(example('computebackuprepository'));
    const spec = { version: '2', stages: [{ name: 'all' }] };
    await cluster.apply({ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Release', metadata: { name: 'shards' }, spec });
    const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'lobby-a', uid: 'uid', controller: true }];
    const labels = { 'hookrun-type': 'pre-delete-step' };
    await cluster.apply({ ...example('hookrun'), metadata: { name: 'players', labels, ownerReferences } });
    await cluster.apply({ ...example('hookrun'), metadata: { name: 'not-a-drain', ownerReferences } });
    await cluster.apply(aService('web', { selector: { app: 'web', 'pod-template-hash': 'abc' } }));
    await cluster.apply(aService('web-canary', { selector: undefined }));
    await cluster.apply(aService('web-internal', { selector: { app: 'web' } }));
    await cluster.apply(aBudget({ matchLabels: { app: 'web', 'pod-template-hash': 'abc' } }));
    const findings = await doctor('--before-uninstall');
    expect(findings).toEqual(
      matching({
        rollouts: /^problem: gamedeployment\/lobby -n default has an open rollout/,
        releases: /^problem: release\/shards -n default has not completed/,
        deployments: /^problem: deployment\/web -n default is opted in/,
        services: /^problem: service\/web -n default selects only one.*service\/web-canary -n default gets its/s,
        budgets: /^problem: poddisruptionbudget\/web -n default selects only one/,
        vms: /^problem: computebackuprepository\/offsite -n default exists.*computenode\/vm -n default exists/s,
        disks: /^ok/,
        backups: /^ok/,
        deletions: /^ok/,
        drains: /^problem: The removal of pod\/lobby-a waits for hookrun\/players/,
        leftovers: /^warning: helm uninstall leaves CustomResourceDefinition.*Policy .*holdfast-replica-sets/s,
      }),
    );
    expect(findings.services).not.toContain('web-internal');
    expect(findings.drains).not.toContain('not-a-drain');
    expect(findings.leftovers).not.toContain('ClusterRole');
    const label = 'compute.holdfast.dev/delete-protection';
    expect(findings.vms).not.toContain(label);
    await cluster.kubectl('label', 'computenode/vm', `${label}=true`);
    expect((await doctor('--before-uninstall')).vms).toContain(`\`kubectl label computenode/vm -n default ${label}-\``);
    await cluster.kubectl('label', 'computenode/vm', `${label}-`);
    await cluster.helm(['uninstall', '--no-hooks', 'games', NAMESPACE]);
    await cluster.kubectl('delete', 'gd,deployments,computenodes,computebackuprepositories,hookruns', '--all');
    await cluster.kubectl('delete', 'services,poddisruptionbudgets', '--selector=holdfast.dev/deployment');
  });
});

describe('holdfast install', () => {
  beforeAll(() => cluster.holdfast('install', '--deployments=opt-in', '--delete-protection'));

  test('has no problem while its controller runs, and one after it is killed', async () => {
    const controller = await installation.controller();
    try {
      const isWell = (findings: Record<string, string>) =>
        // The credentials of a controller outside the cluster are unknown.
        Object.entries(findings).every(([check, text]) =>
          text.startsWith(check === 'temporal-auth' ? 'skipped' : 'ok'),
        );
      await eventually('all checks pass', doctor, { until: isWell });
      await cluster.kubectl(
        'annotate',
        '--overwrite',
        'crd/hookruns.tkex.tencent.com',
        'app.kubernetes.io/version=9.0.0',
      );
      expect((await doctor()).versions).toMatch(/^problem: The controller is .*, but CRDs are from 9.0.0/);
    } finally {
      await controller.kill();
    }
    const until = ({ controller }: Record<string, string>) => /^problem: No controller/.test(controller ?? '');
    await eventually('the controller is missed', doctor, { until });
  });

  test('names an outdated CRD, a lost permission, an unbound policy and a Temporal of another cluster', async () => {
    const path = '/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/parallelism';
    await patch('crd/imageloaders.tkex.tencent.com', 'json', [{ op: 'remove', path }]);
    await cluster.kubectl('delete', 'clusterrolebinding/holdfast-deployments');
    await cluster.kubectl('delete', 'validatingadmissionpolicybinding/holdfast-replica-sets');
    await installation.temporal(['workflow', 'terminate', '-w', 'holdfast/doorbell']);
    const start = ['workflow', 'start', '-w', 'holdfast/doorbell', '--type=doorbell', '--task-queue=none'];
    await installation.temporal([...start, '--memo', 'clusterUid="other"']);
    expect(await doctor()).toMatchObject(
      matching({
        crds: /^problem: Different from .*: imageloaders/,
        permissions:
          /^problem: .* may not patch deployments\/status.*holdfast install --deployments=opt-in --delete-protection/,
        policies: /^problem: The policy holdfast-replica-sets has no binding/,
        temporal: /^problem: .* serves another cluster \(kube-system other/,
      }),
    );
  });

  test('skips what the user may not check', async () => {
    await cluster.kubectl('create', 'serviceaccount', 'developer');
    const config = parse(readFileSync(installation.stack.kubeconfig, 'utf8'));
    config.users[0].user = { token: (await cluster.kubectl('create', 'token', 'developer')).trim() };
    const kubeconfig = join(installation.stack.dir, 'developer.kubeconfig');
    writeFileSync(kubeconfig, stringify(config));
    for (const flags of [[], ['--before-uninstall']]) {
      const findings = Object.entries(await doctor('--kubeconfig', kubeconfig, ...flags));
      expect(findings).not.toEqual([]);
      expect(findings.filter(([, text]) => !text.startsWith('skipped'))).toEqual([]);
    }
  });
});
