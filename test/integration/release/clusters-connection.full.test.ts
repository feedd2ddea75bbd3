/** The connection to a namespace with members, on a real API server. The tests depend on their order. */
import { createServer } from 'node:https';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { AddressPolicy } from '../../../activities/hooks/http/addresses.ts';
import { ConnectionGuard } from '../../../activities/hooks/http/guard.ts';
import { createMemberClusters } from '../../../activities/release/clusters/registry.ts';
import type { MemberCluster, MemberClusters } from '../../../activities/release/clusters/types.ts';
import type { MemberCommand } from '../../../core/release/types.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import { ProxySettings } from '../../../kubernetes/proxy.ts';
import { makeCertificate } from '../../support/certificates.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { listenForTest } from '../../support/loopback-server.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { bindMemberRole, createMemberAccount, kubeconfigSecret, type MemberAccount } from './clusters-account.ts';

let installation: Installation;
let cluster: Commands;
let client: KubernetesClient;
let clusters: MemberClusters;
let account: MemberAccount;

const labels = { [RELEASE_LABEL]: 'shards' };
const { signal } = new AbortController();

const local = (): MemberCluster => clusters.get({ releaseNamespace: 'default' });
const remote = (kubeconfigSecret = 'eu'): MemberCluster =>
  clusters.get({ releaseNamespace: 'default', remote: { kubeconfigSecret, namespace: 'default' } });
const names = (from: MemberCluster): string[] => from.members('shards').map(({ object }) => object.metadata.name);
const whenState = (expected: object, secret?: string) =>
  expect.poll(() => remote(secret).state).toMatchObject(expected);

const command = (name: string, verb: 'admit' | 'skip' = 'admit'): MemberCommand => ({
  member: 'gamedeployment/shard',
  cluster: 'eu',
  name,
  release: 'shards',
  spec: { target: { kind: 'GameDeployment', name: 'lobby' }, verb, revision: 'r', notAfter: '2099-01-01T00:00:00Z' },
});

function withCluster(changes: object): string {
  const config = JSON.parse(account.kubeconfig);
  config.clusters[0].cluster = { server: config.clusters[0].cluster.server, ...changes };
  return JSON.stringify(config);
}

beforeAll(async () => {
  installation = await Installation.open({ components: ['kube-apiserver'], nodes: 0 });
  cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install', '--no-temporal');
  await cluster.kubectl('delete', 'crd', 'computenodes.compute.holdfast.dev');
  await cluster.apply({ ...gameDeployment('lobby', 'game:1'), metadata: { name: 'lobby', labels } });
  account = await createMemberAccount(installation.stack, 'default', 'hub');
  client = createKubernetesClient({ kubeconfigPath: installation.stack.kubeconfig });
  clusters = createMemberClusters({
    client,
    log: { info: () => undefined, warn: () => undefined },
    guard: new ConnectionGuard(new AddressPolicy(), []),
    proxies: new ProxySettings({}),
    createClient: (kubeconfigText, lookup) => createKubernetesClient({ kubeconfigText, lookup }),
  });
});
afterAll(async () => {
  await clusters?.stop();
  await client?.close();
  await installation?.close();
});

test('a namespace is ready only with its members, and a kind is picked up when its CRD is installed', async () => {
  const seen: string[][] = [];
  clusters.onChange(() => local().state.state === 'ready' && seen.push(names(local())));
  expect(local().state).toEqual({ state: 'connecting' });
  await expect.poll(() => seen[0]).toEqual(['lobby']);
  await cluster.holdfast('install', '--no-temporal');
  await cluster.apply({ ...computeNode('db'), metadata: { name: 'db', labels } });
  await expect.poll(() => seen.at(-1)).toEqual(['lobby', 'db']);
});

test('each mistake in the Secret is named, and its correction is picked up', async () => {
  await whenState({ state: 'failed', reason: 'SecretMissing', message: 'Secret eu does not exist' });
  await cluster.kubectl('create', 'secret', 'generic', 'eu', '--from-literal=config=x');
  await whenState({ reason: 'SecretMissing', message: 'Secret eu has no key kubeconfig' });
  await cluster.apply(kubeconfigSecret('eu', withCluster({ 'certificate-authority': 'ca.crt' })));
  await whenState({ reason: 'InvalidKubeconfig', message: expect.stringContaining('certificate-authority is not') });
  await cluster.apply(kubeconfigSecret('eu', withCluster({})));
  await whenState({ reason: 'InvalidKubeconfig', message: expect.stringContaining('The TLS handshake fails') });
  const garbled = account.kubeconfig.replace('"token"', '"client-certificate-data":"eA==","client-key-data"');
  await cluster.apply(kubeconfigSecret('eu', garbled));
  await whenState({ reason: 'InvalidKubeconfig', message: expect.stringContaining('not a certificate and its key') });
  await cluster.apply(kubeconfigSecret('eu', account.kubeconfig.replace(account.token, 'expired')));
  await whenState({ reason: 'ClusterForbidden', message: expect.stringContaining('rejects the credentials') });
  await cluster.apply(kubeconfigSecret('eu', account.kubeconfig));
  await whenState({ reason: 'ClusterForbidden', message: expect.stringContaining('list and watch gamedeployments, ') });
  await bindMemberRole(installation.stack, 'default', 'hub');
  await whenState({ state: 'ready' });
  expect(names(remote())).toEqual(['lobby', 'db']);
  expect(remote().address).toBe(local().address);
});

test("a Command is created once, under the account's name, and only with its verbs", async () => {
  await Promise.all([remote().send(command('first'), signal), remote().send(command('first'), signal)]);
  expect(remote().members('shards')[0]?.lastCommand).toMatchObject({ spec: { user: account.user, verb: 'admit' } });
  await expect(remote().send(command('other', 'skip'), signal)).rejects.toThrow(
    'The account may not send skip to GameDeployment lobby',
  );
});

test('a rotated token is used without an interruption', async () => {
  const next = await createMemberAccount(installation.stack, 'default', 'next');
  await bindMemberRole(installation.stack, 'default', 'next');
  const states = new Set<string>();
  const unsubscribe = clusters.onChange(() => states.add(remote().state.state));
  await cluster.apply(kubeconfigSecret('eu', next.kubeconfig));
  let count = 0;
  const sender = async () => {
    await remote().send(command(`probe-${count++}`), signal);
    return remote().members('shards')[0]?.lastCommand?.spec.user;
  };
  await expect.poll(sender).toBe(next.user);
  unsubscribe();
  expect([...states]).toEqual(['ready']);
});

test('a server that stops responding without closing its connections becomes unreachable', async () => {
  const apiServer = installation.stack.process('kube-apiserver');
  apiServer.freeze();
  try {
    await whenState({ state: 'connecting' });
    await expect.poll(() => remote().state).toMatchObject({ reason: 'ClusterUnreachable' });
  } finally {
    apiServer.resume();
  }
  await whenState({ state: 'ready' });
});

test('the members can still be told after the Secret is deleted', async () => {
  await cluster.kubectl('delete', 'secret', 'eu');
  await whenState({ reason: 'SecretMissing' });
  await remote().send(command('last'), signal);
  expect(remote().members('shards')[0]?.lastCommand?.metadata.name).toBe('last');
});

test('no message quotes the response of a server', async () => {
  const body = JSON.stringify({ kind: 'Status', message: 'private text' });
  const server = createServer(makeCertificate({ name: 'web' }), (_request, response) =>
    response.writeHead(404).end(body),
  );
  const kubeconfig = withCluster({
    server: `https://127.0.0.1:${await listenForTest(server)}`,
    'insecure-skip-tls-verify': true,
  });
  await cluster.apply(kubeconfigSecret('web', kubeconfig));
  await whenState({ reason: 'ClusterUnreachable', message: 'The server is not a Kubernetes API server' }, 'web');
  const error = await remote('web')
    .send(command('any'), signal)
    .catch((thrown: Error) => thrown);
  expect(error?.message).toMatch(/^The API server rejects the Command admit/);
  expect(error?.cause).toBeUndefined();
});
