/**
 * The chart's aggregated API without nodes. The controller's part and the allocator run in the test's process, with the
 * chart's ServiceAccounts. Such a test needs its own API server, because an APIService affects every client.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { ALLOCATION_API, ALLOCATION_API_NAME, apiServiceNameOf } from '../../../core/installation/allocator.ts';
import { GAME_SERVER_LABEL, INSTANCE_ID_LABEL } from '../../../core/well-known-keys.ts';
import { type ApiService, apiServices } from '../../../kubernetes/api-services.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { objectPath } from '../../../kubernetes/resource-types.ts';
import { readCredentials, renderKubeconfig } from '../../../tools/devstack/credentials.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { startAllocationApi } from '../../../workers/allocation-api.ts';
import { createLog } from '../../../workers/log.ts';
import { Shutdown } from '../../../workers/shutdown.ts';
import { runAllocator } from '../../support/allocator.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { IMAGE } from '../install/render-chart.ts';

export const SYSTEM = 'holdfast-system';
export const VALUES = { crds: { install: false }, allocator: { namespaces: ['default'], kubernetesApi: true } };

export const anAllocation = (spec: object = {}, metadata?: object) => ({
  ...{ apiVersion: 'allocation.agones.dev/v1', kind: 'GameServerAllocation' },
  ...{ metadata, spec },
});

export async function readApiService({ api }: Devstack, served = ALLOCATION_API): Promise<ApiService | undefined> {
  const { status, body } = await api('GET', objectPath(apiServices, { name: apiServiceNameOf(served) }));
  return status === 404 ? undefined : (body as ApiService);
}

export const untilAvailable = (stack: Devstack, status = 'True', served = ALLOCATION_API) =>
  eventually(
    `the APIService has Available=${status}`,
    async () => (await readApiService(stack, served))?.status?.conditions?.[0]?.status === status,
  );

/** Only what the allocator and its registration need. Their namespaces must exist. */
export async function applyAllocatorObjects(cluster: Commands, namespaces = ['default']): Promise<void> {
  const args = ['template', 'holdfast', 'deploy/chart', `--namespace=${SYSTEM}`];
  const text = await cluster.helm(args, { ...VALUES, image: IMAGE, allocator: { ...VALUES.allocator, namespaces } });
  const items = parseAllDocuments(text)
    .map((document) => document.toJS())
    .filter((each) =>
      /holdfast-(allocat|claimant|gameservers)|^ServiceAccount.holdfast$/.test(`${each?.kind}/${each?.metadata.name}`),
    );
  await cluster.applyAs('test', { apiVersion: 'v1', kind: 'List', items }, '--force-conflicts', '--validate=false');
}

/** The chart's objects must exist. */
export async function runAllocationApi(stack: Devstack, flags: Record<string, string> = {}) {
  const cluster = commandsFor(stack.env);
  const shutdown = new Shutdown();
  const connectAs = async (name: string) => {
    const path = `/api/v1/namespaces/${SYSTEM}/serviceaccounts/${name}/token`;
    const { status } = (await stack.api('POST', path, { spec: {} })).body as { status: { token: string } };
    const { server, caFile } = readCredentials(stack.dir, stack.ports.apiserver);
    const kubeconfigPath = join(stack.dir, `${name}.kubeconfig`);
    writeFileSync(kubeconfigPath, renderKubeconfig(server, caFile, status.token));
    const client = createKubernetesClient({ kubeconfigPath });
    shutdown.add(() => client.close());
    return client;
  };
  const [controller, allocator] = [await connectAs('holdfast'), await connectAs('holdfast-allocator')];
  const { port } = await findPorts(['port']);
  const clock = { aheadMs: 0 };
  const ports = { client: controller, log: createLog('silent', {}), nowMs: () => Date.now() + clock.aheadMs };
  const registration = new Shutdown();
  const stopController = () => registration.run();
  shutdown.add(stopController);
  await startAllocationApi(ports, { namespace: SYSTEM, port }, registration);

  const certDir = join(stack.dir, ALLOCATION_API_NAME);
  /** Plays the kubelet. */
  const mountSecret = async () => {
    const { data } = await cluster.get(`secret/${ALLOCATION_API_NAME}`, `--namespace=${SYSTEM}`);
    mkdirSync(certDir, { recursive: true });
    for (const name of ['tls.crt', 'tls.key']) writeFileSync(join(certDir, name), data[name], 'base64');
  };
  const patch = (target: string, body: object, ...more: string[]) =>
    cluster.kubectl('patch', target, `-n=${SYSTEM}`, '--type=merge', `--patch=${JSON.stringify(body)}`, ...more);
  /** The change of the Service makes the API server check it at once. */
  const report = (readyReplicas: number, updatedReplicas = 2, host = '127.0.0.1') =>
    Promise.all([
      patch(
        'deployment/holdfast-allocator',
        { status: { replicas: 2, readyReplicas, updatedReplicas } },
        '--subresource=status',
      ),
      patch(`service/${ALLOCATION_API_NAME}`, {
        metadata: { annotations: { changed: String(Date.now()) } },
        spec: { type: 'ExternalName', externalName: host },
      }),
    ]);
  /** The API server sends new requests to the replica that was started last. */
  const start = async (host = '127.0.0.1') => {
    await mountSecret();
    const replica = await runAllocator(allocator, {
      ...{ namespaces: 'default', 'lease-namespace': 'holdfast-allocator', 'kubernetes-api': 'true' },
      ...{ 'kubernetes-api-listen': `${host}:${port}`, 'kubernetes-api-cert-dir': certDir, ...flags },
    });
    shutdown.add(() => replica[Symbol.asyncDispose]());
    await report(1, 2, host);
    return replica;
  };
  return { clock, port, mountSecret, report, start, stopController, [Symbol.asyncDispose]: () => shutdown.run() };
}

/** A ready pod of the fleet `arena`, as the controller offers it. */
export async function createFreePod({ api }: Devstack, name: string, annotations: object = {}): Promise<void> {
  const owner = { apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'GameDeployment', name: 'arena', uid: 'arena' };
  const path = '/api/v1/namespaces/default/pods';
  await api('POST', path, {
    metadata: {
      ...{
        name,
        annotations,
        labels: { 'holdfast.dev/state': 'free', [GAME_SERVER_LABEL]: name, [INSTANCE_ID_LABEL]: name },
      },
      ownerReferences: [{ ...owner, controller: true }],
    },
    spec: { nodeName: 'node', containers: [{ name: 'game', image: 'game:1' }] },
  });
  const status = { phase: 'Running', podIP: '10.0.0.7', conditions: [{ type: 'Ready', status: 'True' }] };
  expect(await api('PATCH', `${path}/${name}/status`, { status })).toMatchObject({ status: 200 });
}
