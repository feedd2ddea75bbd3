/** The admission server with the chart's defaults. It runs in this process, so that a test can move its clock. */
import { Registry } from 'prom-client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { isAdmissionServer, RECOVERY_MS } from '../../../core/admission/drains.ts';
import { stateOf } from '../../../core/claims/claim.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { createClocks } from '../../../kubernetes/clocks.ts';
import { startAdmission } from '../../../workers/admission/start.ts';
import { readAdmissionProcessConfig } from '../../../workers/config.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { renderChart } from '../install/render-chart.ts';
import { Installation } from '../workers/installation.ts';
import { createGame, installWebhooks, untilCalled, WITHOUT_HOOK } from './fixture.ts';

const SYSTEM = 'holdfast-system';
const [EVICTED, REFUSED] = [{ status: 201 }, { status: 429 }];

let installation: Installation;
let cluster: Commands;
let target: HookTarget;
let controller: Awaited<ReturnType<Installation['controller']>>;
let serverEnv: Record<string, string>;
let stopServer: () => Promise<void>;
/** Time that has passed on every clock. */
let clockOffsetMs = 0;
/** The error of the admission server's own clock. */
let skewMs = 0;

async function startServer(): Promise<void> {
  const { admission } = readAdmissionProcessConfig({}, serverEnv);
  const clocks = createClocks(
    () => Date.now() + clockOffsetMs + skewMs,
    () => performance.now() + clockOffsetMs,
  );
  const onServerTime = (ms: number, tookMs?: number) => clocks.onServerTime(ms + clockOffsetMs, tookMs);
  const client = createKubernetesClient({ kubeconfigPath: serverEnv.KUBECONFIG, userAgent: 'test', onServerTime });
  const log = { info: vi.fn(), warn: vi.fn() };
  const ports = { client, log, clocks, nowMs: clocks.serverMs, ownNamespace: SYSTEM };
  const server = await startAdmission(admission, ports, new Registry());
  stopServer = async () => {
    await server.stop();
    await client.close();
  };
  await untilCalled(installation, 'default');
}

const newGame = (namespace: string, options = {}) => createGame(installation, target, namespace, options);

beforeAll(async () => {
  target = await HookTarget.open();
  installation = await Installation.open({ nodes: 3 });
  cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install');
  serverEnv = await installWebhooks(installation, {}, { enabled: false });
  controller = await installation.controller({ HOLDFAST_OUTAGE_AFTER_SECONDS: '5' });
  await startServer();
  await cluster.kubectl('cordon', 'node-1');
});
afterAll(async () => {
  await Promise.all([controller?.kill(), stopServer?.()]);
  await Promise.all([installation?.close(), target?.close()]);
});

test("an autoscaler's taint makes evictions wait for a claim", async () => {
  const game = await newGame('tainted', { nodeName: 'node-2', spec: { ...WITHOUT_HOOK, fleet: { maxPods: 1 } } });
  await game.claim();
  await cluster.kubectl('taint', 'node', 'node-2', 'ToBeDeletedByClusterAutoscaler=1:NoSchedule');
  expect(await game.evict()).toMatchObject(REFUSED);
  expect(stateOf(await game.read())).toBe('claimed');
  expect(await game.delete()).toMatchObject({ status: 403 });
});

test.each([
  ['ahead', 2 * RECOVERY_MS],
  ['behind', -2 * RECOVERY_MS],
])('with a clock that is ten minutes %s, a drain waits for the hook, and then ends', async (namespace, ms) => {
  const game = await newGame(namespace);
  skewMs = ms;
  expect(await game.evict()).toMatchObject(REFUSED);
  await game.untilRun('Running');
  game.setPlayers(0);
  await game.untilRun('Successful');
  expect(await game.evict()).toMatchObject(EVICTED);
  skewMs = 0;
});

test('a drain does not hold up the deletion of a namespace', async () => {
  const game = await newGame('deleted');
  expect(await game.evict()).toMatchObject(REFUSED);
  await game.kubectl('delete', 'namespace', 'deleted', '--wait=false');
  await game.untilRemoved();
});

test('a drain of the only node takes the last allocator and admission server after the last player', async () => {
  const objects = await renderChart(cluster, { allocator: { namespaces: ['default'] } });
  const names = ['holdfast-admission', 'holdfast-allocator'];
  const workloads = names.flatMap((name) => [`Deployment/${name}`, `PodDisruptionBudget/${name}`]);
  const items = ['ServiceAccount/holdfast-allocator', ...workloads].map((key) => objects[key]);
  await cluster.apply({ apiVersion: 'v1', kind: 'List', items });
  await cluster.kubectl('rollout', 'status', `--namespace=${SYSTEM}`, 'deployment', ...names);
  const game = await newGame('only-node', { nodeName: 'node-3' });
  const servers = async (): Promise<Pod[]> =>
    (await cluster.get('pods', `--namespace=${SYSTEM}`, '--field-selector=spec.nodeName=node-3')).items;
  const evictLastServer = async () => {
    const left = await eventually('one of each is left', servers, { until: (pods) => pods.length === 2 });
    const { name } = left.find(isAdmissionServer)!.metadata;
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    return await installation.stack.api('POST', `/api/v1/namespaces/${SYSTEM}/pods/${name}/eviction`, eviction);
  };
  const held = { ...REFUSED, body: { message: expect.stringContaining('is the last') } };

  const drain = cluster.kubectl('drain', 'node-3');
  await game.untilRun('Running');
  expect(await evictLastServer()).toMatchObject(held);
  game.setPlayers(0);
  await game.untilRemoved();
  expect(await evictLastServer()).toMatchObject(held);
  clockOffsetMs = 2 * RECOVERY_MS;
  expect(await drain).toContain('node/node-3 drained');
  clockOffsetMs = 0;
  expect(await servers()).toEqual([]);
});

test('a drain ends without Temporal, even in a scale-in, but never skips a hook for want of a controller', async () => {
  const [game, abandoned] = [await newGame('scale-in'), await newGame('no-controller')];
  await game.kubectl('scale', 'gamedeployment/game', '--replicas=0');
  await game.untilRun('Running');
  await installation.stack.process('temporal').kill();
  expect(await game.evict()).toMatchObject(REFUSED);
  game.setPlayers(0);
  await eventually('the pod is evicted', game.evict, { until: ({ status }) => status === 201 });

  await controller.kill();
  expect(await abandoned.evict()).toMatchObject(REFUSED);
  clockOffsetMs += 2 * RECOVERY_MS;
  expect(await abandoned.evict()).toMatchObject(REFUSED);
});
