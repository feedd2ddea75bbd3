/** Outage mode with several controllers. test/chaos/outages.test.ts covers a single one with a paused canary. */

import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { eventually } from '../../support/eventually.ts';
import { startTcpRelay } from '../kubernetes/tcp-relay.ts';
import { gameDeployment, Installation } from './installation.ts';
import { writeServiceAccountKubeconfig } from './kubeconfigs.ts';

type Controller = Awaited<ReturnType<Installation['controller']>>;

const LEADS = 'holdfast_doorbell_elected 1';

let installation: Installation;
let env: Record<string, string>;
const running: Controller[] = [];

beforeAll(async () => {
  installation = await Installation.open();
  expect(await installation.holdfast(['install'])).toMatchObject({ code: 0 });
  env = { KUBECONFIG: await writeServiceAccountKubeconfig(installation) };
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') for (const controller of running) console.error(controller.tail(40));
  installation.stack.process('temporal').resume();
  await Promise.all(running.splice(0).map((controller) => controller.stop()));
});
afterAll(() => installation?.close());

async function spawn(overrides: Record<string, string> = {}): Promise<Controller> {
  const controller = await installation.spawnController({ ...env, ...overrides });
  running.push(controller);
  return controller;
}

async function exports({ url }: Controller, sample: string): Promise<boolean> {
  return (await readMetrics(installation.stack, url)).includes(`\n${sample}\n`);
}

/** Waits until exactly `count` pods exist, all ready. Returns their UIDs. */
async function waitForPods(app: string, count: number): Promise<unknown[]> {
  const list = async (): Promise<Pod[]> =>
    JSON.parse(await installation.kubectl(['get', 'pods', '-l', `app=${app}`, '-o', 'json'])).items;
  const isReady = ({ status }: Pod) =>
    status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True');
  const until = (pods: Pod[]) => pods.length === count && pods.every(isReady);
  const pods = await eventually(`${app} has ${count} ready pods`, list, { until });
  return pods.map(({ metadata }) => metadata.uid);
}

test('controllers that start during an outage replace pods, also after a failover', async () => {
  const first = await spawn();
  const ranks = gameDeployment('ranks', 'game:1');
  await installation.kubectl(['apply', '-f', '-'], {
    ...ranks,
    kind: 'GameStatefulSet',
    spec: { ...ranks.spec, serviceName: 'ranks' },
  });
  await installation.kubectl(['apply', '-f', '-'], gameDeployment('lobby', 'game:1'));
  const workloads = ['gamestatefulset/ranks', 'gamedeployment/lobby'];
  await installation.kubectl(['wait', ...workloads, '--for=condition=Ready', '--timeout=10m']);
  await first.stop();
  installation.stack.process('temporal').freeze();
  await installation.kubectl(['delete', 'pod', 'ranks-1', '--force', '--wait=false']);
  const both = [await spawn(), await spawn()] as const;
  await waitForPods('ranks', 3);
  const [leader, follower] = (await exports(both[0], LEADS)) ? both : [both[1], both[0]];
  expect([await exports(leader, 'holdfast_outage_mode 1'), await exports(follower, 'holdfast_outage_mode 0')]).toEqual([
    true,
    true,
  ]);

  await leader.kill();
  await installation.kubectl(['scale', ...workloads, '--replicas=5']);
  const during = [await waitForPods('ranks', 5), await waitForPods('lobby', 5)];

  installation.stack.process('temporal').resume();
  const path =
    'jsonpath={range .items[*]}{.status.observedGeneration}{.status.conditions[?(@.type=="OutageMode")].reason},{end}';
  const statuses = () => installation.kubectl(['get', ...workloads, '-o', path]);
  await eventually('the workflows have taken over', statuses, { until: (text) => text === '2,2,' });
  expect([await waitForPods('ranks', 5), await waitForPods('lobby', 5)]).toEqual(during);
  await installation.kubectl(['scale', ...workloads, '--replicas=6']);
  await Promise.all([waitForPods('ranks', 6), waitForPods('lobby', 6)]);
});

test('a leader that alone cannot reach Temporal loses the Lease', async ({ onTestFinished }) => {
  const relay = await startTcpRelay(installation.stack.ports.temporal);
  onTestFinished(() => relay.close());
  const isolated = await spawn({ TEMPORAL_ADDRESS: `127.0.0.1:${relay.port}` });
  await isolated.whenReady();
  await eventually('the first controller leads', () => exports(isolated, LEADS));
  const connected = await spawn();
  await connected.whenReady();
  relay.block();
  await eventually('the second controller leads', () => exports(connected, LEADS));
  await eventually('the first has stepped down', async () => !(await exports(isolated, LEADS)));
  await installation.kubectl(['apply', '-f', '-'], gameDeployment('after', 'game:1'));
  expect(await waitForPods('after', 3)).toHaveLength(3);
  await isolated.kill();
});
