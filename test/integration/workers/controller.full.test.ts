/** Runs the controller as a process against real servers: startup checks, reconciliation, shutdown and failover. */

import { createServer } from 'node:net';
import { Client, Connection } from '@temporalio/client';
import { request } from 'undici';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { makeCertificate } from '../../support/certificates.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { gameDeployment, Installation } from './installation.ts';
import { writeModifiedKubeconfig, writeServiceAccountKubeconfig } from './kubeconfigs.ts';
import { exerciseGameStatefulSet } from './rbac.ts';

let installation: Installation;
const running: ControllerProcess[] = [];

const start = async (env?: Record<string, string>) => {
  const controller = await installation.controller(env);
  running.push(controller);
  return controller;
};

beforeAll(async () => {
  installation = await Installation.open();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') for (const controller of running) console.error(controller.tail(80));
  await Promise.all(running.splice(0).map((controller) => controller.kill()));
});
afterAll(async () => {
  await installation.close();
});

const readyPods = async (name: string): Promise<number> => {
  const list = JSON.parse(await installation.kubectl(['get', 'pods', '-l', `app=${name}`, '-o', 'json']));
  return list.items.filter(({ status }: { status: { conditions?: { type: string; status: string }[] } }) =>
    status.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True'),
  ).length;
};

const fetchText = async (url: string) => (await request(url)).body.text();

describe('startup errors', () => {
  const expectExit = async (args: string[], env: Record<string, string>, code: number, want: RegExp) => {
    const result = await installation.holdfast(['controller', '--listen', '127.0.0.1:0', ...args], env);
    expect(result.stderr).toMatch(want);
    expect(result.stderr).not.toContain('    at ');
    expect(result.code).toBe(code);
  };

  test('an invalid flag value', () =>
    expectExit(['--write-qps', 'many'], {}, 2, /^holdfast: --write-qps is "many": must be/));
  test('no kubeconfig', () =>
    expectExit([], { KUBECONFIG: '/does/not/exist' }, 1, /^holdfast: The Kubernetes API server cannot/));
  test('an untrusted API server certificate', async () => {
    const KUBECONFIG = await writeModifiedKubeconfig(installation, 'foreign', ({ clusters: [{ cluster }] }) => {
      delete cluster['certificate-authority'];
      cluster['certificate-authority-data'] = Buffer.from(makeCertificate({ name: 'foreign' }).cert).toString('base64');
    });
    await expectExit(
      [],
      { KUBECONFIG },
      1,
      /^holdfast: The Kubernetes API server cannot be used: .* certificate not accep/,
    );
  });
  test('missing CRDs', () => expectExit([], {}, 1, /^holdfast: CRDs are missing: run `holdfast install`\n$/));

  describe('once the cluster is prepared', () => {
    beforeAll(async () => {
      const { code, stderr } = await installation.holdfast(['install', '--no-temporal']);
      expect([code, stderr]).toEqual([0, '']);
    });

    test('a Lease that cannot be created or is not permitted', async () => {
      const want = /^holdfast: Lease \w+\/holdfast cannot be used for leader election: run `holdfast install`/;
      await expectExit(['--leader-election-namespace', 'nowhere'], {}, 1, want);
      const KUBECONFIG = await writeServiceAccountKubeconfig(installation);
      await expectExit(['--leader-election-namespace', 'default'], { KUBECONFIG }, 1, want);
    });
    test('no such namespace in Temporal', () =>
      expectExit(
        ['--temporal-namespace', 'nowhere'],
        {},
        1,
        /^holdfast: Temporal at .* rejected namespace nowhere: .*; create it with `temporal operator namespace create --namespace nowhere /,
      ));
    test('missing search attributes, with the command for each', () =>
      expectExit([], {}, 1, /search-attribute create --namespace default --name HoldfastStep --type Int/));
    test('a search attribute of the wrong type', async () => {
      await installation.temporal(['operator', 'namespace', 'create', '-n', 'other-types']);
      const create = ['search-attribute', 'create', '-n', 'other-types', '--name', 'HoldfastStep', '--type', 'Keyword'];
      const wrongType = /search attribute HoldfastStep is not of type Int\b/;
      await installation.temporal(['operator', ...create]);
      const args = ['--temporal-namespace', 'other-types'];
      await eventually(
        'the attribute is listed',
        () => installation.temporal(['operator', 'search-attribute', 'list', '-n', 'other-types']),
        {
          until: (list) => list.includes('HoldfastStep'),
        },
      );
      await expectExit(args, {}, 1, wrongType);
      await expectExit([...args, '--register-search-attributes'], {}, 1, wrongType);
    });

    test('a listen address that is in use', async () => {
      const server = createServer().listen(0, '127.0.0.1');
      const port = await eventually('the server listens', () => (server.address() as { port: number } | null)?.port);
      await expectExit(
        ['--listen', `127.0.0.1:${port}`],
        {},
        1,
        /^holdfast: Cannot listen on 127.0.0.1:\d+ \(--listen\)/,
      );
      server.close();
    });

    test('an unexpired leader lease of a BCS operator, until it is released', async () => {
      const lease = (holderIdentity: string) => ({
        ...{ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease' },
        metadata: { name: 'gamedeployment-operator', namespace: 'bcs-system' },
        spec: { holderIdentity, leaseDurationSeconds: 3600, renewTime: `${new Date().toISOString().slice(0, -1)}000Z` },
      });
      await installation.kubectl(['create', 'namespace', 'bcs-system']);
      await installation.kubectl(['apply', '-f', '-'], lease('old-0'));
      await expectExit([], {}, 1, /^holdfast: gamedeployment-operator is running .* held by old-0/);
      await installation.kubectl(['apply', '-f', '-'], lease(''));
      await expectExit([], {}, 1, /search-attribute/);
    });

    test('a Temporal namespace of another cluster', async () => {
      await installation.temporal(['operator', 'namespace', 'create', '-n', 'taken']);
      const connection = await Connection.connect({ address: installation.stack.env.TEMPORAL_ADDRESS });
      const { workflow } = new Client({ connection, namespace: 'taken' });
      const memo = { clusterUid: 'another' };
      const dispatcher = { workflowId: 'holdfast/doorbell', taskQueue: 'holdfast', memo };
      await eventually('the namespace accepts workflows', () => workflow.start('doorbell', dispatcher));
      await connection.close();
      const args = ['--temporal-namespace', 'taken', '--register-search-attributes'];
      await expectExit(
        args,
        {},
        1,
        /belongs to another cluster \(kube-system another, not .*`temporal workflow terminate -w holdfast\/doorbell --namespace taken`/,
      );
    });
  });
});

const waitForReadyzMessage = (url: string, want: string) =>
  eventually(`/readyz reports "${want}"`, () => fetchText(`${url}/readyz`).catch(() => ''), {
    until: (text) => text.includes(want),
  });

test('waits for an unavailable API server, reports it on /readyz, and stops cleanly', async () => {
  const KUBECONFIG = await writeModifiedKubeconfig(installation, 'away', ({ clusters }) => {
    clusters[0].cluster.server = 'https://127.0.0.1:1';
  });
  const controller = await installation.spawnController({ KUBECONFIG });
  running.push(controller);
  await waitForReadyzMessage(controller.url, 'The Kubernetes API server cannot be used');
  expect(await controller.stop()).toEqual({ code: 0, signal: null });
});

describe('while Temporal is unavailable', () => {
  beforeAll(async () => {
    const { code, stderr } = await installation.holdfast(['install']);
    expect([code, stderr]).toEqual([0, '']);
  });

  test('waits, reports the cause on /readyz, leads, and releases the Lease when it stops', async () => {
    const controller = await installation.spawnController({ TEMPORAL_ADDRESS: '127.0.0.1:1' });
    running.push(controller);
    await waitForReadyzMessage(controller.url, 'Cannot connect to Temporal at 127.0.0.1:1 (set TEMPORAL_ADDRESS)');
    expect(await fetchText(`${controller.url}/healthz`)).toBe('ok\n');
    const holder = () =>
      installation.kubectl(['get', 'lease/holdfast', '-n', 'holdfast-system', '-o', 'jsonpath={.spec.holderIdentity}']);
    await eventually('it holds the Lease', holder, { until: (text) => text !== '' });
    expect(await controller.stop()).toEqual({ code: 0, signal: null });
    expect(await holder()).toBe('');
  });

  test('a new controller sets the readiness gate of an updated pod, and continues once Temporal is back', async () => {
    const first = await start();
    // With observedGeneration, the gate would open before the restart.
    const annotations = { 'holdfast.dev/kwok-restart-delay': '5s', 'holdfast.dev/kwok-observed-generation': 'false' };
    // Without a Service, only a grace period closes the gate.
    const closesGate = { inPlaceUpdateStrategy: { gracePeriodSeconds: 1 } };
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('outage', 'game:1', closesGate, annotations));
    await eventually('three pods are ready', () => readyPods('outage'), { until: (ready) => ready === 3 });
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('outage', 'game:2', closesGate, annotations));
    const imagesOf = (path: string) =>
      installation.kubectl(['get', 'pods', '-l', 'app=outage', '-o', `jsonpath={${path}}`]);
    const spec = '.items[*].spec.containers[0].image';
    await eventually('a pod has the new image in its spec', () => imagesOf(spec), {
      until: (text) => text.includes('game:2'),
    });
    await Promise.all([first.kill(), installation.stack.process('temporal').stop()]);
    const status = '.items[*].status.containerStatuses[0].image';
    const isRestarted = (text: string) => text.includes('game:2');
    await eventually('its container is restarted', () => imagesOf(status), { until: isRestarted });
    expect(await readyPods('outage')).toBe(2);
    const second = await installation.spawnController();
    running.push(second);
    await eventually('the pod is ready again', () => readyPods('outage'), { until: (ready) => ready === 3 });
    await waitForReadyzMessage(second.url, 'Cannot connect to Temporal');
    await installation.stack.process('temporal').restart();
    await second.whenReady();
    await eventually('all pods are updated', () => imagesOf(status), {
      until: (text) => text.split(' ').every((image) => image.endsWith('game:2')),
    });
  });

  test("logs the warnings of the SDK's native core as JSON", async () => {
    const controller = await start();
    await installation.stack.process('temporal').kill();
    await eventually('the core logs', () => controller.lines.some((line) => line.includes('"sdkComponent":"core"')));
    expect(controller.lines.filter((line) => !line.startsWith('{"level":'))).toEqual([]);
    await installation.stack.process('temporal').restart();
  });
});

describe('once it is installed', () => {
  beforeAll(async () => {
    const { code, stderr } = await installation.holdfast(['install']);
    expect([code, stderr]).toEqual([0, '']);
  });

  test('creates three ready pods and reports them in the status, events and metrics', async () => {
    const controller = await start();
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('lobby', 'game:1'));
    await eventually('three pods are ready', () => readyPods('lobby'), { until: (ready) => ready === 3 });
    await installation.kubectl(['wait', 'gamedeployment/lobby', '--for=condition=Ready', '--timeout=10m']);
    const events = () =>
      installation.kubectl(['get', 'events', '-o', 'jsonpath={range .items[*]}{.reason}/{.involvedObject.name} {end}']);
    await eventually('a SuccessfulCreate event exists', events, {
      until: (text) => text.includes('SuccessfulCreate/lobby'),
    });
    expect(await fetchText(`${controller.url}/healthz`)).toBe('ok\n');
    // Poll, because the metrics come from caches that lag behind the API server.
    for (const sample of [
      /holdfast_moves_total\{act="create",result="done"\} 3/,
      /holdfast_doorbell_elected 1/,
      /bkbcs_gamedeployment_ready_replicas\{namespace="default",gd="lobby"\} 3/,
      /bkbcs_gamedeployment_pod_create_duration_seconds_count\{.*status="success"\} 3/,
    ]) {
      const until = (text: string) => sample.test(text);
      await eventually(`metrics have ${sample}`, () => readMetrics(installation.stack, controller.url), { until });
    }
    await controller.stop();
    expect(await controller.exited).toEqual({ code: 0, signal: null });
  });

  test('deploy/rbac.yaml suffices to create, update and delete pods', async () => {
    const controller = await start({ KUBECONFIG: await writeServiceAccountKubeconfig(installation) });
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('rbac', 'game:1'));
    await eventually('three pods are ready', () => readyPods('rbac'), { until: (ready) => ready === 3 });
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('rbac', 'game:2'));
    const updated = () =>
      installation.kubectl([
        'get',
        'gamedeployment/rbac',
        '-o',
        'jsonpath={.status.updatedReadyReplicas}/{.status.currentRevision}/{.status.updateRevision}',
      ]);
    await eventually('the update is complete', updated, {
      until: (text) => /^3\/(.+)\/\1$/.test(text),
    });
    await installation.kubectl(['scale', 'gamedeployment/rbac', '--replicas=1']);
    await eventually('one pod is left', () => readyPods('rbac'), { until: (ready) => ready === 1 });
    expect(controller.lines.filter((line) => line.includes('forbidden'))).toEqual([]);
  });

  test('deploy/rbac.yaml suffices for the claims, in-place updates and force deletes of a GameStatefulSet', async () => {
    const controller = await start({ KUBECONFIG: await writeServiceAccountKubeconfig(installation) });
    await exerciseGameStatefulSet(installation);
    expect(controller.lines.filter((line) => /forbidden|is not allowed/i.test(line))).toEqual([]);
  });

  test('deleting a workload completes its workflow', async () => {
    await start();
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('brief', 'game:1'));
    await eventually('three pods are ready', () => readyPods('brief'), { until: (ready) => ready === 3 });
    await installation.kubectl(['delete', 'gamedeployment/brief', '--wait=false']);
    const describeRun = () =>
      installation.temporal(['workflow', 'describe', '-w', 'gamedeployment/default/brief', '-o', 'json']);
    await eventually('its workflow is completed', describeRun, {
      until: (text) => text.includes('STATUS_COMPLETED'),
    });
  });

  test('another controller takes over when the leader is killed', async () => {
    const both = [await start(), await start()];
    const isLeader = async ({ url }: { url: string }) =>
      (await readMetrics(installation.stack, url)).includes('holdfast_doorbell_elected 1');
    const leader = await eventually('a leader is elected', async () => {
      const results = await Promise.all(both.map(isLeader));
      return both[results.indexOf(true)];
    });
    await leader.kill();
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('after', 'game:1'));
    await eventually('three pods are ready', () => readyPods('after'), { until: (ready) => ready === 3 });
  });
});
