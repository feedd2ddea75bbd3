/** The warnings of `holdfast doctor` end when their fixes are pasted, and its dry run reaches a real admission server. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { installWebhooks, patchReach } from '../admission/fixture.ts';
import { IMAGE } from '../install/render-chart.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { writeModifiedKubeconfig } from '../workers/kubeconfigs.ts';
import { matching, runDoctor } from './doctor-fixture.ts';

let installation: Installation;
let cluster: Commands;
beforeAll(async () => {
  installation = await Installation.open({ components: ['kube-apiserver', 'temporal'] });
  cluster = commandsFor(installation.stack.env);
});
afterAll(() => installation.close());

const doctor = (...flags: string[]) => runDoctor(installation, ...flags);
const example = (kind: string) =>
  parseAllDocuments(readFileSync(join(import.meta.dirname, `../crds/manifests/${kind}.yaml`), 'utf8'))[0]?.toJS();
const upgrade = (values: object) =>
  cluster.helm(['upgrade', 'games', 'deploy/chart', '--namespace=operators', '--reuse-values'], values);

/** Runs the first command in the fix of a check, and returns what the check says then. */
async function applyFix(check: string): Promise<string | undefined> {
  const command = /`(.+?)`/.exec((await doctor())[check] ?? '')?.[1] ?? '';
  const manifest = /^echo '(.+)' \| kubectl create -f -$/.exec(command)?.[1];
  const [program, ...args] = command.replace('CHART', 'deploy/chart').split(' ');
  if (manifest !== undefined) await installation.kubectl(['create', '-f', '-'], JSON.parse(manifest));
  else if (program === 'helm') await cluster.helm(args);
  else await cluster.kubectl(...args);
  return (await doctor())[check];
}

/** Returns the flags of a user who has only `verbs` on `resources` in the namespace `default`. */
async function asUser(name: string, verbs: string, resources: string): Promise<string[]> {
  await cluster.kubectl('create', 'serviceaccount', name);
  await cluster.kubectl('create', 'role', name, `--verb=${verbs}`, `--resource=${resources}`);
  await cluster.kubectl('create', 'rolebinding', name, `--role=${name}`, `--serviceaccount=default:${name}`);
  const token = (await cluster.kubectl('create', 'token', name)).trim();
  const path = await writeModifiedKubeconfig(installation, name, (config) => {
    config.users = [{ name, user: { token } }];
    config.contexts[0].context.user = name;
  });
  return ['--kubeconfig', path];
}

// No pod runs, so the Service has no endpoint, and the doctor does not have the API server call it.
describe('a chart whose drains do not wait', () => {
  beforeAll(async () => {
    const vm = { enabled: true, agentImage: IMAGE, runtimeImage: IMAGE };
    const install = ['install', 'games', 'deploy/chart', '--namespace=operators', '--create-namespace'];
    await cluster.helm(install, { image: IMAGE, admission: { podRemoval: { enabled: false } }, vm });
    const arena = gameDeployment('arena', 'game:1');
    Object.assign(arena.spec, { preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } });
    await cluster.apply(arena);
    await cluster.apply({ ...example('computenode'), metadata: { name: 'db' } });
    await cluster.apply(example('computebackuprepository'));
    await cluster.kubectl(
      'patch',
      'computenode/db',
      '--subresource=status',
      '--type=merge',
      '-p={"status":{"bootCount":1}}',
    );
  });
  afterAll(() => cluster.helm(['uninstall', '--no-hooks', 'games', '--namespace=operators']));

  test('gets warnings, of which the user of one namespace sees their own', async () => {
    expect(await doctor()).toMatchObject(
      matching({
        drains: /^warning: Drains do not wait.* gamedeployment\/arena -n default/,
        backups: /^warning: computenode\/db -n default: no backup, and no schedule/,
      }),
    );
    const vmKinds = 'computenodes,computenodebackups,computebackupschedules,computebackuprepositories';
    expect(
      await doctor(...(await asUser('viewer', 'list', `gamedeployments,gamestatefulsets,${vmKinds}`))),
    ).toMatchObject(
      matching({
        'temporal-auth': /^skipped/,
        'webhook-call': /^skipped: You may not run/,
        drains: /^skipped: .* gamedeployment\/arena/,
        backups: /^warning: computenode\/db .*\nskipped: .* only default/,
      }),
    );
  });

  test('one value makes drains wait', async () => {
    expect(await applyFix('drains')).toMatch(/names no server in default/);
    await cluster.kubectl('patch', 'validatingwebhookconfiguration/holdfast', ...patchReach({ default: ['arena'] }));
    expect((await doctor()).drains).toMatch(/^ok: Evictions and deletions wait/);
    expect(await doctor()).toMatchObject(
      matching({ 'temporal-auth': /^ok/, certificate: /^ok/, webhook: /^problem: .* no ready endpoint/ }),
    );
  });

  test.each([
    { matchExpressions: [{ key: 'games', operator: 'Exists' }] },
    { matchLabels: { 'kubernetes.io/metadata.name': 'other' } },
    { matchLabels: { games: 'true' } },
  ])('the fix selects a namespace that %j leaves out', async (namespaceSelector) => {
    await upgrade({ admission: { namespaceSelector } });
    expect((await doctor()).drains).toMatch(/^warning: .* leaves out default/);
    expect(await applyFix('drains')).toMatch(/^ok/);
  });

  test('the fixes create a schedule, and then a first backup', async () => {
    expect(await applyFix('backups')).toMatch(/^warning: .* no backup yet from the schedule all-vms/);
    await applyFix('backups');
    expect(await cluster.kubectl('get', 'computenodebackups', '-o=jsonpath={..spec.computeNode}')).toBe('db');
  });

  test('the fix starts the watcher for Argo CD', async () => {
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const versions = [{ name: 'v1alpha1', served: true, storage: true, schema }];
    await cluster.apply({
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'applications.argoproj.io' },
      spec: {
        group: 'argoproj.io',
        scope: 'Namespaced',
        names: { kind: 'Application', plural: 'applications' },
        versions,
      },
    });
    await cluster.waitFor('crd/applications.argoproj.io', 'Established');
    const status = { resources: [{ group: 'tkex.tencent.com', kind: 'GameDeployment', name: 'arena' }] };
    await cluster.apply({
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'Application',
      metadata: { name: 'shop' },
      status,
    });
    expect(await applyFix('argo-cd')).toMatch(/^warning: .* no ready pod/);
    const ready = ['--subresource=status', '--type=merge', '-p={"status":{"replicas":1,"readyReplicas":1}}'];
    await cluster.kubectl('patch', 'deployment/holdfast-argocd-watcher', '--namespace=operators', ...ready);
    expect((await doctor())['argo-cd']).toMatch(/^ok/);
  });

  test("the warnings about an Application's options, waves and pruning end with their fixes", async () => {
    const patch = (object: string, body: object) =>
      cluster.kubectl('patch', object, '--type=merge', `--patch=${JSON.stringify(body)}`);
    const rules = 'rules-7h5k92mfbt';
    const tracked = { 'argocd.argoproj.io/instance': 'shop' };
    await cluster.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: rules, labels: tracked } });
    const containers = [{ name: 'game', image: 'game:1', envFrom: [{ configMapRef: { name: rules } }] }];
    await patch('gamedeployment/arena', {
      metadata: { labels: { 'holdfast.dev/release': 'shards' } },
      spec: { template: { spec: { containers } } },
    });
    const setApplication = (option: string, releaseWave: number) => {
      const resources = [
        { group: 'tkex.tencent.com', kind: 'GameDeployment', name: 'arena' },
        { group: 'holdfast.dev', kind: 'Release', name: 'shards', syncWave: releaseWave },
        { kind: 'ConfigMap', name: rules },
      ].map((resource) => ({ ...resource, namespace: 'default' }));
      const syncPolicy = { automated: { prune: true }, syncOptions: [option] };
      return patch('application/shop', { spec: { syncPolicy }, status: { resources } });
    };

    await setApplication('ApplyOutOfSyncOnly=true', 1);
    expect(await doctor()).toMatchObject(
      matching({
        'argo-cd-sync': /^warning: .* Remove ApplyOutOfSyncOnly.*\nwarning: .* than gamedeployment\/arena/,
        pruning: /^warning: .* configmap\/rules-.* PruneLast=true/,
      }),
    );
    await setApplication('PruneLast=true', 0);
    expect(await doctor()).toMatchObject(matching({ 'argo-cd-sync': /^ok/, pruning: /^ok/ }));
  });

  test('--before-uninstall names a match on a cordoned node, and the certificates that stay', async () => {
    await cluster.apply({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'old' }, spec: { unschedulable: true } });
    await cluster.apply({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default' } });
    const spec = { nodeName: 'old', containers: [{ name: 'game', image: 'game:1' }] };
    await cluster.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'match', labels: { 'holdfast.dev/state': 'claimed' } },
      spec,
    });
    const findings = await doctor('--before-uninstall');
    expect(findings.drains).toMatch(/^warning: .* pod\/match -n default/);
    expect(findings.leftovers).toContain(
      'kubectl delete secret holdfast-temporal-ca holdfast-temporal-server -n operators',
    );
  });
});

test('the dry run tells whether the API server reaches the admission server', async () => {
  await cluster.holdfast('install');
  const evictor = await asUser('evictor', 'create', 'pods/eviction');
  const server = await installation.admission(await installWebhooks(installation, {}, { enabled: false }));
  const until = (pattern: RegExp, ...flags: string[]) =>
    eventually(`the check says ${pattern}`, () => doctor(...flags), {
      until: (findings) => pattern.test(findings['webhook-call'] ?? ''),
    });
  try {
    await until(/^ok: The API server reaches/);
    await until(/^ok: The API server reaches/, ...evictor);
  } finally {
    await server.kill();
  }
  await until(/^problem: The API server refuses evictions: .*pod-eviction.holdfast.dev/);
  await until(/^skipped: No admission server answered/, ...evictor);
});
