/** Prewarming on simulated nodes, where the tag `404` cannot be pulled. The node `silent` is Ready but has no kubelet. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { saveHistory } from '../../replay/save-history.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { imageLoader, OPT_IN, untilEvents, untilPullPods, untilReason } from './observe.ts';

let installation: Installation;
let controller: ControllerProcess;
let cluster: Commands;

beforeAll(async () => {
  installation = await Installation.open({ nodes: 3 });
  cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install');
  controller = await installation.controller();
});
afterAll(async () => {
  await controller?.kill();
  await installation?.close();
});

async function start(name: string, { kind = 'GameDeployment', spec = {}, podSpec = {} } = {}): Promise<string> {
  const manifest = gameDeployment(name, 'game:1');
  Object.assign(manifest.spec.template.spec, podSpec);
  await cluster.apply({
    ...manifest,
    kind,
    metadata: { name, annotations: OPT_IN },
    spec: { ...manifest.spec, ...spec },
  });
  await cluster.waitFor(`${kind}/${name}`, 'Ready');
  return `${kind}/${name}`;
}

const untilImages = (name: string, images: string) =>
  eventually(
    `${name} runs ${images}`,
    async () =>
      (await cluster.get('pods', `--selector=app=${name}`)).items
        .map(({ spec }: Pod) => spec.containers[0]?.image)
        .sort()
        .join(),
    { until: (found) => found === images },
  );

const workflow = (command: string, name: string, ...flags: string[]) =>
  cluster.exec('temporal', ['workflow', command, '-w', `gamedeployment/default/${name}/prewarm`, ...flags]);

const untilWorkflow = (name: string, status: string) =>
  eventually(`the workflow is ${status}`, async () =>
    (await workflow('describe', name, '-o', 'json')).includes(`EXECUTION_STATUS_${status}`),
  );

test.concurrent('a GameStatefulSet pulls before its first canary step', async () => {
  const updateStrategy = { type: 'RollingUpdate', canary: { steps: [{ partition: 2 }, { pause: {} }] } };
  const world = await start('world', {
    kind: 'GameStatefulSet',
    spec: { serviceName: 'world', updateStrategy },
    podSpec: { nodeName: 'node-1' },
  });
  await cluster.setImage(world, 'game:2');
  await untilReason(cluster, world, 'PausedByCanaryPauseStep');
  expect((await cluster.get(world)).status.prewarm).toEqual({
    phase: 'Succeeded',
    desired: 1,
    succeeded: 1,
    failed: 0,
  });
  await cluster.holdfast('resume', world);
  await cluster.waitFor(world, 'Ready');
  expect((await cluster.get(world)).status.prewarm).toBeUndefined();
});

test.concurrent('a failure blocks neither scaling, abort nor rollback, and stops the progress deadline', async () => {
  const lobby = await start('lobby', { spec: { replicas: 1, updateStrategy: { maxSurge: 1, partition: '10%' } } });
  await cluster.kubectl('patch', lobby, '--type=merge', '--patch={"spec":{"progressDeadlineSeconds":8}}');
  await cluster.setImage(lobby, 'game:404');
  await untilReason(cluster, lobby, 'PausedByPrewarm');
  await cluster.kubectl('delete', 'pods', '--selector=app=lobby');
  await cluster.kubectl('scale', lobby, '--replicas=2');
  await untilImages('lobby', 'game:1,game:1');
  await workflow('signal', 'lobby', '--name=retry');
  await untilReason(cluster, lobby, 'Prewarming');
  await untilReason(cluster, lobby, 'PausedByPrewarm');
  expect((await cluster.get(lobby)).status.conditions).toContainEqual(
    expect.objectContaining({ type: 'Stalled', status: 'True', reason: 'PrewarmFailed' }),
  );
  await untilEvents(cluster, 'lobby', ['ImageNotFound', 'PausedByPrewarm']);

  await cluster.holdfast('abort', lobby);
  await untilWorkflow('lobby', 'COMPLETED');
  if (process.env.EXPORT_HISTORIES) saveHistory('prewarm', await workflow('show', 'lobby', '-o', 'json'));
  await cluster.holdfast('retry', lobby);
  await untilReason(cluster, lobby, 'Prewarming');
  await cluster.setImage(lobby, 'game:1');
  await cluster.waitFor(lobby, 'Ready');
  await untilWorkflow('lobby', 'COMPLETED');
  await untilPullPods(cluster, 'lobby', []);
});

test.concurrent.each([
  ['continued', 'holdfast.dev/prewarm-failure=continue'],
  ['opted-out', 'imageloader.webhook.bkbcs.tencent.com- holdfast.dev/prewarm=false'],
])('%s: the annotation %s releases a failed prewarm', async (name, annotation) => {
  const workload = await start(name, { spec: { replicas: 1 } });
  await cluster.setImage(workload, 'game:404');
  await untilReason(cluster, workload, 'PausedByPrewarm');
  await cluster.kubectl('annotate', workload, ...annotation.split(' '));
  await untilImages(name, 'game:404');
  await untilWorkflow(name, 'COMPLETED');
});

test.concurrent('holdfast retry reaches failed pulls at a pause step', async () => {
  const workload = await start('stepped', {
    spec: { replicas: 1, updateStrategy: { canary: { steps: [{ pause: {} }] } } },
  });
  await cluster.setImage(workload, 'game:404');
  await untilReason(cluster, workload, 'PausedByPrewarm');
  expect(await cluster.holdfast('retry', workload)).toContain('pulled again on 1 node');
});

test.concurrent('a terminated workflow starts again, and ends with its workload', async () => {
  const workload = await start('terminated', { spec: { replicas: 1 } });
  await cluster.setImage(workload, 'game:404');
  await untilReason(cluster, workload, 'PausedByPrewarm');
  await workflow('terminate', 'terminated');
  await untilWorkflow('terminated', 'RUNNING');
  await cluster.kubectl('delete', workload);
  await untilWorkflow('terminated', 'COMPLETED');
});

test.concurrent('an ImageLoader reports failures, and starts over when its spec changes', async () => {
  const nodeSelector = { names: ['node-1', 'absent'] };
  await cluster.apply(imageLoader('next', { images: ['game:2', 'game:404'], nodeSelector, backoffLimit: 0 }));
  await untilReason(cluster, 'imageloader/next', 'PrewarmFailed');
  const failed = {
    desired: 1,
    completed: 1,
    succeeded: 0,
    failedNodes: ['node-1'],
    failedStatuses: [{ name: 'game:404' }],
  };
  expect((await cluster.get('imageloader/next')).status).toMatchObject(failed);
  await cluster.apply(imageLoader('next', { images: ['game:2'], nodeSelector }));
  await untilReason(cluster, 'imageloader/next', 'ImageLoaded');
  expect(await cluster.holdfast('get', 'imageloaders')).toMatch(/next +ImageLoaded +1\/1/);
  await cluster.apply(imageLoader('next', { images: ['game:2'], podSelector: { matchLabels: { app: 'typo' } } }));
  await untilReason(cluster, 'imageloader/next', 'NoNodes');
});

test.concurrent('pull pods adapt to a LimitRange, and take turns under a pod quota', async () => {
  await cluster.kubectl('create', 'namespace', 'tight');
  await cluster.kubectl('create', 'quota', 'pods', '--hard=pods=1', '--namespace=tight');
  const limits = [{ type: 'Container', min: { cpu: '100m' } }];
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'LimitRange',
    metadata: { name: 'cpu', namespace: 'tight' },
    spec: { limits },
  });
  await cluster.apply(
    imageLoader(
      'tight',
      { images: ['game:2'], nodeSelector: { matchLabels: { 'kubernetes.io/os': 'linux' } } },
      'tight',
    ),
  );
  await cluster.kubectl('wait', 'imageloader/tight', '--namespace=tight', '--for=condition=Ready', '--timeout=10m');
  expect((await cluster.get('imageloader/tight', '--namespace=tight')).status.succeeded).toBe(3);
});

test('an ImageLoader leaves out a reserved node unless it tolerates the taint, and no cordoned one', async () => {
  await cluster.kubectl('taint', 'node', 'node-3', 'team=b:NoSchedule');
  await cluster.kubectl('cordon', 'node-2');
  await eventually('the cordon has its taint', async () => (await cluster.get('node/node-2')).spec.taints);
  await cluster.apply(imageLoader('all', { images: ['game:9'] }));
  expect(await untilReason(cluster, 'imageloader/all', 'ImageLoaded')).toMatch(/2 of 2 .*node-3 \(team=b:NoSchedule\)/);
  await cluster.apply(imageLoader('tolerant', { images: ['game:9'], tolerations: [{ key: 'team', value: 'b' }] }));
  expect(await untilReason(cluster, 'imageloader/tolerant', 'ImageLoaded')).toContain('3 of 3');
  await cluster.kubectl('taint', 'node', 'node-3', 'team-');
  await cluster.kubectl('uncordon', 'node-2');
});

test('pull pods on a silent node end with a timeout, their owner or the node', async () => {
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: 'silent' },
    spec: { unschedulable: true },
    status,
  });
  await cluster.kubectl('patch', 'serviceaccount/default', '--patch={"imagePullSecrets":[{"name":"registry"}]}');
  const spec = { images: ['game:2'], nodeSelector: { names: ['silent'] } };
  await cluster.apply(imageLoader('slow', { ...spec, jobTimeout: 2, backoffLimit: 0 }));
  await cluster.apply(imageLoader('deleted', spec));
  await cluster.apply(imageLoader('lost', { ...spec, nodeSelector: { names: ['node-1', 'silent'] } }));
  expect(await untilReason(cluster, 'imageloader/slow', 'PrewarmFailed')).toContain('within 2 s');
  expect(await untilPullPods(cluster, 'deleted', ['game:2'])).toMatchObject([
    { spec: { imagePullSecrets: [{ name: 'registry' }] } },
  ]);
  await cluster.kubectl('delete', 'imageloader/deleted');
  for (const name of ['slow', 'deleted']) await untilPullPods(cluster, name, []);
  await cluster.kubectl('delete', 'node/silent');
  expect(await untilReason(cluster, 'imageloader/lost', 'ImageLoaded')).toContain('1 of 1');
  await untilPullPods(cluster, 'lost', []);
});
