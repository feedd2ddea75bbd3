/** What lets a rollout leave its steps, and what a later abort returns to, on real nodes. */
import { expect, test } from 'vitest';
import { isActive } from '../../core/pods/predicates.ts';
import type { RolloutKind } from '../../core/rollout/target.ts';
import type { Canary } from '../../crds/canary.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { startReceiver } from '../support/webhook-receiver.ts';
import { podsOf, signalContainer, useRealNodes } from './fixture.ts';

const API = 'tkex.tencent.com/v1alpha1';
const OPT_IN = ['--deployments=opt-in'];

describeWith(REAL_NODE_PREREQUISITES, 'the evidence of a canary', () => {
  const cluster = useRealNodes({ install: OPT_IN, controller: OPT_IN });

  /** Three pods of version 1. They die of SIGTERM with an error, which must not count as a crash. */
  async function start(kind: RolloutKind, name: string, canary: Canary, strategy: object = {}) {
    const registry = cluster.stack.env.DEVSTACK_REGISTRY;
    for (const tag of [1, 2, 3]) {
      const flags = [`--env=VERSION=${tag}`, `--tag=${registry}/example/${name}:${tag}`];
      await cluster.exec('crane', ['mutate', `${registry}/${BUSYBOX_IMAGE}`, ...flags]);
    }
    const game = {
      name: 'game',
      image: `example/${name}:1`,
      command: ['sh', '-c', "trap 'exit 143' TERM; sleep 9999 & wait"],
      readinessProbe: { exec: { command: ['test', '!', '-e', '/dev/shm/closed'] }, periodSeconds: 2 },
    };
    const labels = { app: name };
    const template = { metadata: { labels }, spec: { containers: [game] } };
    const spec = { replicas: 3, selector: { matchLabels: labels }, template };
    const annotations = { 'holdfast.dev/canary': JSON.stringify(canary) };
    const own = kind === 'GameStatefulSet' && { serviceName: name, podManagementPolicy: 'Parallel' };
    const updateStrategy = { type: 'InplaceUpdate', canary, ...strategy };
    await cluster.apply(
      kind === 'Deployment'
        ? { apiVersion: 'apps/v1', kind, metadata: { name, annotations }, spec }
        : { apiVersion: API, kind, metadata: { name }, spec: { ...spec, ...own, updateStrategy } },
    );
    const target = `${kind.toLowerCase()}/${name}`;
    await cluster.holdfast('status', target, '--timeout=5m');
    const list = async () => (await podsOf(cluster, name)).filter(isActive);
    const versions = async () =>
      (await list()).map(({ status }) => status?.containerStatuses?.[0]?.image.at(-1)).toSorted();
    return {
      target,
      ship: (tag: number) => cluster.setImage(target, `example/${name}:${tag}`),
      send: (command: string) => cluster.holdfast(command, target),
      findCanary: async () => (await list()).find((pod) => pod.spec.containers[0]?.image?.endsWith(':2'))!,
      runs: (wanted: string) =>
        eventually(`${name} runs ${wanted}`, versions, { until: (seen) => seen.join('') === wanted }),
      reports: (text: string) =>
        eventually(`${name} reports ${text}`, () => cluster.kubectl('get', target, '-o=jsonpath={.status}'), {
          until: (status) => status.includes(text),
        }),
    };
  }

  test.concurrent.each(['GameDeployment', 'Deployment'] as const)(
    '%s: a crash stops a timed canary although the pod is gone, and a retry passes it',
    async (kind) => {
      const steps = [{ canaryReplicas: 1 }, { pause: { duration: 20 } }];
      const hall = await start(kind, `hall-${kind.toLowerCase()}`, { steps });
      await hall.ship(2);
      await hall.reports('PausedByCanaryPauseStep');
      const pod = await hall.findCanary();
      await signalContainer(cluster, pod, 'game', 'SIGKILL');
      await hall.reports(`container game of pod ${pod.metadata.name} crashed with exit code 137`);
      await cluster.kubectl('delete', 'pod', pod.metadata.name);
      await expect(hall.send('resume')).rejects.toThrow(/retry\s+or\s+skip/);
      expect(await hall.send('get')).toMatch(/To repeat the step:\s+holdfast retry/);
      await hall.send('retry');
      await hall.runs('222');
      await cluster.holdfast('status', hall.target, '--timeout=5m');
    },
  );

  test.concurrent('a background hook that has not succeeded keeps the rollout in its steps', async () => {
    const { url } = await startReceiver();
    const metric = { name: 'errors', interval: '15s', failureLimit: 2, successCondition: 'false' };
    const spec = { metrics: [{ ...metric, provider: { web: { url } } }] };
    await cluster.apply({ apiVersion: API, kind: 'HookTemplate', metadata: { name: 'errors' }, spec });
    const lobby = await start('GameDeployment', 'lobby', {
      steps: [{ canaryReplicas: 1 }, { pause: { duration: 2 } }],
      backgroundHook: { templateName: 'errors', onFailure: 'abort' },
    });
    await lobby.ship(2);
    await lobby.reports('Step 1 is waiting for background hook errors: the latest measurement of metric errors is');
    await lobby.runs('112');
    await lobby.reports('RolloutAborted');
    await lobby.runs('111');
  });

  test.concurrent('an abort returns to the version that had reached an unready zone too', async () => {
    const steps = [{ canaryReplicas: 1 }, { pause: {} }];
    const realm = await start('GameStatefulSet', 'realm', { steps }, { rollingUpdate: { maxUnavailable: 2 } });
    await cluster.kubectl('exec', 'realm-0', '--', 'touch', '/dev/shm/closed');
    await cluster.kubectl('wait', 'pod/realm-0', '--for=condition=Ready=false', '--timeout=2m');
    await realm.ship(2);
    await realm.reports('PausedByCanaryPauseStep');
    await realm.send('resume');
    await realm.runs('222');
    await realm.ship(3);
    await realm.reports('PausedByCanaryPauseStep');
    await realm.runs('223');
    await realm.send('abort');
    await realm.runs('222');
    const { status } = await cluster.get('pod/realm-0');
    expect(status.containerStatuses[0].restartCount).toBe(1);
    expect(await realm.send('history')).toMatch(/realm:2.*Completed|Completed.*realm:2/);
  });
});
