/** Who may write a Release, on a real API server with the roles and policies of `holdfast install`. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { HOLDFAST_API_VERSION, RELEASE_MEMBER_ROLE } from '../../../crds/api.ts';
import { MAX_CLUSTERS } from '../../../crds/release/constants.ts';
import { RELEASE_MEMBER_RULES, rule } from '../../../deploy/manifests/rbac.ts';
import { sanitizeKubeconfig } from '../../../kubernetes/inline-kubeconfig.ts';
import { commandsFor, ROOT } from '../../support/commands.ts';
import { UNTIL_HUNG } from '../../support/hang-limit.ts';
import { createAccount } from '../commands/accounts.ts';
import { Installation } from '../workers/installation.ts';

let installation: Installation;

const WRITE_RELEASES = rule('holdfast.dev', ['releases'], ['get', 'create', 'patch', 'addCluster']);
const LOCAL = { version: '1', stages: [{ name: 'all' }] };

const remote = (count: number) => {
  const names = Array.from({ length: count }, (_, index) => `c${index}`);
  const clusters = names.map((name) => ({ name, kubeconfigSecret: name }));
  return { version: '1', clusters, stages: [{ name: 'all', clusters: names }] };
};

/** Returns the output of kubectl, or its error. */
const kubectlAs = (user: string, line: string, input?: object): Promise<string> =>
  installation.kubectl([...line.split(' '), `--as=system:serviceaccount:default:${user}`], input).catch(String);

const release = (spec: object, name = 'shards') => ({
  apiVersion: HOLDFAST_API_VERSION,
  kind: 'Release',
  metadata: { name },
  spec,
});
const tryCreate = (user: string, spec: object): Promise<string> =>
  kubectlAs(user, 'create --dry-run=server -f -', release(spec));
const CREATED = 'release.holdfast.dev/shards created (server dry run)\n';

beforeAll(async () => {
  installation = await Installation.open({ components: ['kube-apiserver', 'kube-controller-manager'], nodes: 0 });
  expect(await installation.holdfast(['install', '--no-temporal'])).toMatchObject({ code: 0 });
  await createAccount(installation, 'author', [WRITE_RELEASES]);
  // The API server loads policies in the background.
  for (const spec of [LOCAL, remote(1)])
    await vi.waitFor(
      async () => expect(await tryCreate('author', spec)).toContain('ValidatingAdmissionPolicy'),
      UNTIL_HUNG,
    );
});
afterAll(() => installation?.close());

test('an editor who writes hooks may write and command the largest Release, and view may only read it', async () => {
  await createAccount(installation, 'editor', 'edit');
  await installation.kubectl([
    'create',
    'rolebinding',
    'hooks',
    '--clusterrole=holdfast-hook-author',
    '--serviceaccount=default:editor',
  ]);
  await createAccount(installation, 'viewer', 'view');
  const { stages, ...spec } = remote(MAX_CLUSTERS);
  await expect.poll(() => tryCreate('editor', { ...spec, stages: [...stages, { name: 'here' }] })).toBe(CREATED);
  for (const verb of ['pause', 'resume', 'skip', 'retry', 'abort', 'promote'])
    expect(await kubectlAs('editor', `auth can-i ${verb} releases.holdfast.dev`)).toBe('yes\n');
  await expect.poll(() => kubectlAs('viewer', 'auth can-i list releases.holdfast.dev')).toBe('yes\n');
  expect(await tryCreate('viewer', LOCAL)).toContain('cannot create resource "releases"');
});

test('a stage that covers local needs what the controller does there for the author', async () => {
  const withoutRestart = RELEASE_MEMBER_RULES.map((each) => ({
    ...each,
    verbs: each.verbs.filter((verb) => verb !== 'restart'),
  }));
  await createAccount(installation, 'no-vms', [WRITE_RELEASES, rule('', ['secrets'], ['get']), ...withoutRestart]);
  await expect.poll(() => tryCreate('no-vms', remote(1))).toBe(CREATED);
  const { stages, ...spec } = remote(1);
  for (const stage of [{ name: 'here' }, { name: 'here', clusters: ['c0', 'local'] }])
    expect(await tryCreate('no-vms', { ...spec, stages: [...stages, stage] })).toContain(
      'spec.stages[1].clusters covers local, but system:serviceaccount:default:no-vms lacks the RBAC verb restart on computenodes',
    );
  await createAccount(installation, 'releaser', [WRITE_RELEASES, ...RELEASE_MEMBER_RULES]);
  await expect.poll(() => tryCreate('releaser', LOCAL)).toBe(CREATED);
});

test('the author must be able to get every Secret, up to the last cluster', async () => {
  const resourceNames = remote(MAX_CLUSTERS - 1).clusters.map(({ name }) => name);
  await createAccount(installation, 'some', [WRITE_RELEASES, { ...rule('', ['secrets'], ['get']), resourceNames }]);
  await expect.poll(() => tryCreate('some', remote(MAX_CLUSTERS - 1))).toBe(CREATED);
  expect(await tryCreate('some', remote(MAX_CLUSTERS))).toContain(
    'spec.clusters[31].kubeconfigSecret: system:serviceaccount:default:some may not get Secret c31',
  );
});

test("a change to another's Release is checked only if it changes the spec", async () => {
  await installation.kubectl(['create', '-f', '-'], release(remote(1), 'theirs'));
  expect(await kubectlAs('author', 'label releases.holdfast.dev theirs team=lobby')).toContain('labeled');
  expect(
    await kubectlAs('author', 'patch releases.holdfast.dev theirs --type=merge -p {"spec":{"version":"2"}}'),
  ).toContain('spec.clusters[0].kubeconfigSecret: system:serviceaccount:default:author may not get Secret c0');
});

test('the admin of a namespace can bind the role for a Release in another cluster', async () => {
  await createAccount(installation, 'owner', 'admin');
  const line = `create rolebinding hub --clusterrole=${RELEASE_MEMBER_ROLE} --serviceaccount=default:hub`;
  await expect.poll(() => kubectlAs('owner', line)).toContain('rolebinding.rbac.authorization.k8s.io/hub created');
});

test("the guide's commands create a Secret with which a Release can act", async () => {
  const { exec, get, kubectl } = commandsFor(installation.stack.env);
  const guide = readFileSync(join(ROOT, 'docs/guides/release-clusters.md'), 'utf8');
  const [, script = ''] = /^MEMBER=.*\n([\s\S]*?)```/m.exec(guide) ?? [];
  await kubectl('create', 'namespace', 'games');
  await exec('bash', ['-ec', `MEMBER=devstack HUB=devstack\n${script}`]);
  const { data } = await get('secret/eu', '--namespace=games');
  const path = join(installation.stack.dir, 'eu.kubeconfig');
  writeFileSync(path, sanitizeKubeconfig(Buffer.from(data.kubeconfig, 'base64')));
  expect(await kubectl('--kubeconfig', path, 'auth', 'can-i', 'admit', 'deployments', '-n', 'games')).toBe('yes\n');
});

test('doctor finds the permissions and the policies in order, and notices a missing policy', async () => {
  const check = async (name: string) => {
    const { findings } = JSON.parse((await installation.holdfast(['doctor', '-o', 'json'])).stdout);
    return findings.filter((each: { check: string }) => each.check === name);
  };
  expect(await check('permissions')).toMatchObject([{ status: 'ok' }]);
  expect(await check('policies')).toMatchObject([{ status: 'ok' }]);
  await installation.kubectl(['delete', 'validatingadmissionpolicy', 'holdfast-release-secrets-1']);
  expect(await check('policies')).toMatchObject([{ message: 'The policy holdfast-release-secrets-1 is missing' }]);
});
