/** Temporal's production server on PostgreSQL: a database that fails on its own, and a limit on workflow IDs. */

import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { API_VERSION } from '../../crds/api.ts';
import { childEnvironment } from '../../tools/devstack/child-environment.ts';
import { readMetrics } from '../../tools/devstack/metrics.ts';
import { POSTGRES_PREREQUISITE } from '../../tools/devstack/temporal-postgres.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { assertUpdatedInPlace, resumeWhenPaused } from './canary.ts';
import { belongsTo, setUpChaos } from './fixture.ts';

const MAIN = resolve(import.meta.dirname, '../../apps/cli/main.ts');
const CAUSE = 'Temporal is running, but its database is unavailable';

describeWith([POSTGRES_PREREQUISITE], 'Temporal on PostgreSQL', () => {
  const chaos = setUpChaos({}, { postgres: true });

  const readEndpoint = async (path: string): Promise<string> =>
    await (await fetch(new URL(path, chaos.operator.readyUrl))).text();

  const waitForTemporalUp = (value: number): Promise<unknown> =>
    eventually(`holdfast_temporal_up is ${value}`, () => readMetrics(chaos.fixture.stack, chaos.operator.readyUrl), {
      until: (text) => text.includes(`\nholdfast_temporal_up ${value}\n`),
    });

  /** Returns the output of a command, whether it succeeds or not. */
  async function holdfast(...args: string[]): Promise<string> {
    const env = childEnvironment(chaos.fixture.stack.env);
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [MAIN, ...args], { env }).catch(
      (error: { stdout: string; stderr: string }) => error,
    );
    return stdout + stderr;
  }

  test('completes a canary through a database crash and a restart of Temporal, and names the cause', async () => {
    const { fixture, operator } = chaos;
    const postgres = fixture.stack.process('postgres');
    onTestFinished(() => (postgres.isRunning ? undefined : postgres.start()));
    const workload = await fixture.startWorkload({}, 'database');
    const before = await workload.pods();
    const crashed = Promise.withResolvers<void>();
    operator.proxy.afterCommit(
      (write) => belongsTo(write, workload) && write.resource.startsWith('pods'),
      // SIGQUIT ends all of its processes without a checkpoint, so the next start has to recover.
      () => postgres.kill('SIGQUIT').then(crashed.resolve),
    );
    await workload.setImage(2);
    await crashed.promise;

    await waitForTemporalUp(0);
    expect(await readEndpoint('/readyz')).toContain(CAUSE);
    expect(operator.controller.current.tail(200)).toContain(CAUSE);
    expect(await holdfast('get', 'gamedeployment/lobby', '--namespace', workload.namespace)).toContain(CAUSE);
    const readLog = async (): Promise<string> => operator.controller.current.tail(200);
    const log = await eventually('a scan has failed', readLog, {
      until: (text) => text.includes('failed to scan'),
    });
    expect(log).not.toContain('Namespace not found');

    await postgres.start();
    await waitForTemporalUp(1);
    await workload.waitForPause(1);
    await fixture.stack.process('temporal').restart('SIGKILL');
    await resumeWhenPaused(workload);
    await assertUpdatedInPlace(workload, before);
    await fixture.assertInvariants();
    expect(operator.controller.restarts).toBe(0);
  });

  async function createWorkload(length: number): Promise<string> {
    const name = 'n'.repeat(length);
    const labels = { app: `long-${length}` };
    const template = {
      metadata: { labels },
      spec: { nodeName: 'node-1', containers: [{ name: 'game', image: 'game:1' }] },
    };
    const spec = { replicas: 2, selector: { matchLabels: labels }, template };
    const object = { apiVersion: API_VERSION, kind: 'GameDeployment', metadata: { name }, spec };
    const path = `/apis/${API_VERSION}/namespaces/default/gamedeployments`;
    expect(await chaos.fixture.stack.api('POST', path, object)).toMatchObject({ status: 201 });
    return name;
  }

  const waitFor = (name: string, condition: string): Promise<string> =>
    chaos.fixture.kubectl('wait', `gamedeployment/${name}`, `--for=${condition}`, '--timeout=10m');

  async function updateWhenReady(name: string): Promise<void> {
    await waitFor(name, 'condition=Ready');
    const patch = [{ op: 'replace', path: '/spec/template/spec/containers/0/image', value: 'game:2' }];
    await chaos.fixture.kubectl('patch', `gamedeployment/${name}`, '--type=json', `--patch=${JSON.stringify(patch)}`);
  }

  test.concurrent('rolls out a workload with the longest name that fits', async () => {
    const name = await createWorkload(224);
    await updateWhenReady(name);
    await waitFor(name, 'jsonpath={.status.observedGeneration}=2');
    expect(await waitFor(name, 'condition=Ready')).toContain('condition met');
  });

  test.concurrent.each([
    ['its rollout', 225, updateWhenReady],
    ['its own workflow', 250, async () => {}],
  ])('names the limit on a workload if the ID of %s is too long', async (_title, length, act) => {
    const kubectl = chaos.fixture.kubectl.bind(chaos.fixture);
    const name = await createWorkload(length);
    await act(name);
    await waitFor(name, 'condition=Stalled');
    const ready = await kubectl(
      'get',
      `gamedeployment/${name}`,
      '-o=jsonpath={.status.conditions[?(@.type=="Ready")]}',
    );
    const message = expect.stringContaining('metadata.name has over 224 characters');
    expect(JSON.parse(ready)).toMatchObject({ status: 'False', reason: 'NameTooLong', message });
    const selector = `--field-selector=type=Warning,reason=NameTooLong,involvedObject.name=${name}`;
    const listEvents = (): Promise<string> => kubectl('get', 'events', selector, '-o=name');
    await eventually('the workload has a Warning', listEvents, { until: (text) => text !== '' });
  });
});
