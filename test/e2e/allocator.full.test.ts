/** The allocator of a Helm installation, called by other people's programs. The tests depend on their order. */
import { type ChildProcess, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CLAIM_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { Player } from '../../tools/devstack/arena/client.ts';
import { gameImage } from '../../tools/devstack/arena/image.ts';
import { buildBinaries } from '../../tools/devstack/build.ts';
import { childEnvironment } from '../../tools/devstack/child-environment.ts';
import { onPath } from '../../tools/devstack/prerequisites.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { ROOT } from '../support/commands.ts';
import { commandsWithToken } from '../support/developer.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { RELEASE, SYSTEM, useChart } from './chart.ts';
import { arenaFleet, waitForOffers } from './fleet.ts';

const PREREQUISITES = [
  ...VM_PREREQUISITES,
  onPath('micromamba', 'grpcurl'),
  onPath('curl', "the allocator's REST API"),
];
const HOST = 'holdfast-allocator.holdfast-system.svc';
const ALLOCATE = 'allocation.AllocationService/Allocate';
const RELEASE_CLAIM = 'holdfast.allocation.ClaimService/Release';
const REQUEST = { namespace: 'default', gameServerSelectors: [{ matchLabels: { 'agones.dev/fleet': 'match' } }] };

describeWith(PREREQUISITES, 'the allocator', () => {
  const cluster = useChart(1, {
    replicas: 1,
    vm: { enabled: false },
    allocator: { namespaces: ['default'], kubernetesApi: true },
  });
  const file = (name: string) => join(cluster.stack.dir, `allocator-${name}`);
  let grpcurlPath: string;
  let forwarder: ChildProcess | undefined;

  /** Calls the Service, as a pod would. */
  async function grpcurl(method: string, request: object, { id = '', host = HOST, hasCertificate = true } = {}) {
    const { clusterIP } = (await cluster.get('service/holdfast-allocator', SYSTEM)).spec;
    const args = [
      ...[`-import-path=${ROOT}/apps/allocator/proto`, '-proto=allocation.proto', '-proto=claims.proto'],
      ...[`-cacert=${file('ca.crt')}`, `-authority=${host}`],
      ...(hasCertificate ? [`-cert=${file('tls.crt')}`, `-key=${file('tls.key')}`] : []),
      ...(id ? [`-H=idempotency-key: ${id}`] : []),
      ...[`-d=${JSON.stringify(request)}`, `${clusterIP}:443`, method],
    ];
    return JSON.parse(await cluster.exec('in-cluster', [grpcurlPath, ...args]));
  }

  function forwardPort(): Promise<string> {
    const { env } = cluster.stack;
    const args = ['port-forward', SYSTEM, '--address=127.0.0.1', 'service/holdfast-allocator', ':443'];
    forwarder = spawn(join(env.DEVSTACK_BIN!, 'kubectl'), args, { env: childEnvironment(env) });
    let output = '';
    forwarder.stdout!.on('data', (chunk) => (output += chunk));
    return eventually('the port is forwarded', () => /from (\S+) ->/.exec(output)?.[1]);
  }

  async function listClaims() {
    const pods: Pod[] = (await cluster.get('pods', `--selector=${CLAIM_LABEL}`)).items;
    return pods.map(({ metadata }) => `${metadata.labels![CLAIM_LABEL]} ${metadata.name}`);
  }

  /** The allocator does not wait for a free server, and its watch may be behind the test's read. */
  const allocate = (id: string, host?: string) =>
    eventually(`${id} gets a server`, () => grpcurl(ALLOCATE, REQUEST, { id, host }));

  beforeAll(async () => {
    grpcurlPath = (await buildBinaries(['grpcurl'], () => {})).grpcurl;
    const { data } = await cluster.get('secret/holdfast-allocator-client', SYSTEM);
    for (const [name, value] of Object.entries<string>(data)) writeFileSync(file(name), value, 'base64');
    await cluster.kubectl('create', 'serviceaccount', 'developer');
    await cluster.kubectl('create', 'rolebinding', 'edit', '--clusterrole=edit', '--serviceaccount=default:developer');
    const developer = commandsWithToken(cluster.stack, (await cluster.kubectl('create', 'token', 'developer')).trim());
    await developer.apply(arenaFleet('match', { replicas: 2 }));
    await waitForOffers(cluster, 'match', [gameImage(1), gameImage(1)]);
  });
  afterAll(() => forwarder?.kill());

  test('grpcurl gets a running server, gets the same one again, and releases it', async () => {
    const server = await allocate('first');
    expect(server.metadata.labels[CLAIM_LABEL]).toBe('first');
    // The match would end with the connection.
    const player = await Player.connect(cluster.stack, server.address, server.ports[0].port);
    onTestFinished(() => player.close());
    expect(await player.send('version')).toBe('1');
    expect(await grpcurl(ALLOCATE, REQUEST, { id: 'first' })).toMatchObject({ gameServerName: server.gameServerName });
    expect(await listClaims()).toEqual([`first ${server.gameServerName}`]);
    await grpcurl(RELEASE_CLAIM, { namespace: 'default', id: 'first' });
    expect(await listClaims()).toEqual([]);
  });

  test('grpcurl is refused without a certificate, and for a namespace that is not listed', async () => {
    await expect(grpcurl(ALLOCATE, REQUEST, { hasCertificate: false })).rejects.toThrow(/Failed to dial/);
    await expect(grpcurl(ALLOCATE, { namespace: 'kube-system' })).rejects.toThrow(/Code: PermissionDenied/);
    expect(await listClaims()).toEqual([]);
  });

  test('curl does the same through a port-forward', async () => {
    const address = await forwardPort();
    const post = async (path: string, body: object, ...flags: string[]) => {
      const args = ['--silent', '--show-error', '--fail-with-body', '--noproxy', '*', '--cacert', file('ca.crt')];
      const data = ['--header', 'Content-Type: application/json', '--data', JSON.stringify(body)];
      return JSON.parse(await cluster.exec('curl', [...args, ...flags, ...data, `https://${address}${path}`]));
    };
    const certificate = ['--cert', file('tls.crt'), '--key', file('tls.key')];
    const call = () => post('/gameserverallocation', REQUEST, ...certificate, '--header', 'Idempotency-Key: second');
    const { gameServerName } = await eventually('second gets a server', call);
    expect(await call()).toMatchObject({ gameServerName });
    expect(await listClaims()).toEqual([`second ${gameServerName}`]);
    await post('/release', { namespace: 'default', id: 'second' }, ...certificate);
    await expect(post('/gameserverallocation', { namespace: 'kube-system' }, ...certificate)).rejects.toThrow('403');
    // Last, because kubectl ends a port-forward when a connection is reset.
    await expect(post('/gameserverallocation', REQUEST)).rejects.toThrow(/curl: \((35|55|56)\)/);
    expect(await listClaims()).toEqual([]);
  });

  test('kubectl creates a GameServerAllocation', async () => {
    const spec = { selectors: REQUEST.gameServerSelectors };
    const object = { apiVersion: 'allocation.agones.dev/v1', kind: 'GameServerAllocation', spec };
    const { gameServerName, metadata } = await eventually('it is Allocated', async () => {
      const { status } = JSON.parse(await cluster.exec('kubectl', ['create', '-f', '-', '-o', 'json'], object));
      return status.state === 'Allocated' && status;
    });
    const id = metadata.labels[CLAIM_LABEL];
    expect(await listClaims()).toEqual([`${id} ${gameServerName}`]);
    await grpcurl(RELEASE_CLAIM, { namespace: 'default', id });
  });

  test("the client's files still work after an upgrade that adds a host, and after a rollback", async () => {
    const host = 'allocator.example.com';
    await cluster.helm(['upgrade', ...RELEASE, '--reuse-values'], { allocator: { tls: { extraHosts: [host] } } });
    const { gameServerName } = await allocate('third', host);
    await cluster.helm(['rollback', 'holdfast', '1', SYSTEM, '--wait', '--timeout=10m']);
    expect(await grpcurl(ALLOCATE, REQUEST, { id: 'third' })).toMatchObject({ gameServerName });
  });

  test('holdfast doctor is content, and names a namespace that has lost its RoleBinding', async () => {
    await expect
      .poll(() => cluster.holdfast('doctor'))
      .toMatch(
        /ok +allocator +The allocator serves default\n(ok +allocator +The Kubernetes API .*\n){2}(?!\w+ +allocator)/,
      );
    await cluster.kubectl('delete', 'rolebinding/holdfast-allocator');
    expect(await cluster.tryHoldfast('doctor')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(
        /problem +allocator +The allocator cannot serve default: .*\n +Fix: .*helm upgrade/,
      ),
    });
  });

  test("the aggregated API does not block the deletion of Holdfast's own namespace", async () => {
    await cluster.kubectl('delete', 'namespace', 'holdfast-system', '--wait=false');
    const remains = ['apiservice/v1.allocation.agones.dev', 'namespace/holdfast-system'];
    await expect.poll(() => cluster.kubectl('get', ...remains, '--ignore-not-found')).toBe('');
  });
});
