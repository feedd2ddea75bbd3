/** Six objects that are stuck for six reasons, among healthy ones. */
import { createServer } from 'node:https';
import { onTestFinished } from 'vitest';
import { API_VERSION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { makeCertificate } from '../../support/certificates.ts';
import { eventually } from '../../support/eventually.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { listenForTest } from '../../support/loopback-server.ts';
import type { SharedOperator } from '../../support/shared-operator.ts';
import { CORDONED_NODES } from '../../support/shared-stack.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';

export const LONG_IMAGE = `registry.example.com/${'studio/platform/'.repeat(6)}login:404`;
export const HEALTHY = ['admin', 'billing', 'chat'];
const LOG_NODE = CORDONED_NODES.logs;
const CRASH_LOG = 'loading the world\n\u001b[31mpanic:\u001b[0m <b>saves.db</b> is locked\n';

interface Variant {
  kind?: 'GameDeployment' | 'GameStatefulSet' | 'Deployment';
  image?: string;
  requests?: object;
  nodeName?: string;
  spec?: object;
}

function aWorkload(
  name: string,
  { kind = 'GameDeployment', image = 'game:1', requests, nodeName, spec }: Variant = {},
) {
  const template = {
    metadata: { labels: { app: name } },
    spec: { nodeName, containers: [{ name: 'game', image, resources: { requests } }] },
  };
  const member = aMember(name, { release: '', ring: '', version: '', kind, spec: { template, ...spec } });
  const annotations = {
    'kubernetes.io/change-cause': `Deploy ${image.split('/').at(-1)}`,
    ...(kind === 'Deployment' && { 'holdfast.dev/canary': '{}' }),
  };
  return { ...member, metadata: { name, annotations, labels: { team: name === 'chat' ? 'core' : 'games' } } };
}

const aWorld = (version: string, requests?: object) => ({
  ...aWorkload('world', { kind: 'GameStatefulSet', image: `game:${version}`, requests }),
  metadata: aMember('world', { release: 'shards', ring: 'live', version }).metadata,
});

const STORAGE = { 'ephemeral-storage': '1Gi' };
const QUOTA = {
  ...{ apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'disk' } },
  spec: { hard: { 'requests.ephemeral-storage': '1Gi' } },
};

const fields = [{ path: 'metadata.labels.app', value: 'nobody' }];
const FAILING_HOOK = {
  ...{ apiVersion: API_VERSION, kind: 'HookTemplate', metadata: { name: 'smoke' } },
  spec: {
    args: [{ name: 'PodName', value: 'billing-0' }],
    metrics: [{ name: 'owner', provider: { kubernetes: { function: 'get', fields } } }],
  },
};
const HOOKED = {
  replicas: 2,
  updateStrategy: { canary: { steps: [{ partition: 1, hook: { templateName: 'smoke' } }] } },
};

/** `world` and its Release `shards`, `login`, `match`, `lobby` and `arena`. Returns once each has its verdict. */
export async function createStuckObjects(cluster: SharedOperator): Promise<void> {
  const stages = [ringStage('live')];
  const first = [
    aWorkload('admin', { kind: 'Deployment' }),
    aWorkload('billing', { kind: 'GameStatefulSet' }),
    aWorkload('chat'),
    aWorkload('login', { kind: 'Deployment' }),
    aWorkload('match', { requests: STORAGE }),
    aWorkload('lobby', { spec: HOOKED }),
    aWorkload('arena', { nodeName: LOG_NODE }),
    aWorld('1'),
  ];
  await cluster.apply(listOf([QUOTA, FAILING_HOOK, ...first, aRelease('shards', '1', stages)]));
  await cluster.kubectl(
    'wait',
    'gamedeployments,gamestatefulsets',
    '--all',
    '--for=condition=Ready',
    `--timeout=${HANG_LIMIT_MS}ms`,
  );
  await cluster.kubectl('rollout', 'status', 'deployment/login');
  await untilRelease(cluster, 'shards', 'ReleaseCompleted');
  const second = [
    aWorkload('login', { kind: 'Deployment', image: LONG_IMAGE }),
    aWorkload('match', { requests: STORAGE, spec: { replicas: 3 } }),
    aWorkload('lobby', { image: 'game:2', spec: HOOKED }),
    aWorld('2', { cpu: '4000' }),
  ];
  await cluster.apply(listOf([...second, aRelease('shards', '2', stages)]));
  await Promise.all([
    backdate(cluster, 'world', 'PodScheduled', ({ status }) => status?.conditions?.[0]?.reason === 'Unschedulable'),
    backdate(
      cluster,
      'login',
      'Ready',
      ({ status }) => status?.containerStatuses?.[0]?.state?.waiting?.reason === 'ImagePullBackOff',
    ),
    crash(cluster, 'arena'),
  ]);
  const stuck = ['gsts/world', 'release/shards', 'deploy/login', 'gd/match', 'gd/lobby', 'gd/arena'];
  await Promise.all(stuck.map((object) => cluster.waitFor(object, 'NeedsAttention')));
}

const minutesAgo = (minutes: number): string =>
  new Date(Date.now() - minutes * 60_000).toISOString().replace(/\.\d+/, '');

async function patchPod(
  { cluster, namespace }: SharedOperator,
  app: string,
  matches: (pod: Pod) => boolean,
  toStatus: (pod: Pod) => object,
): Promise<void> {
  const find = async () => (await cluster.list(pods, { namespace, labelSelector: `app=${app}` })).items.find(matches);
  const pod = (await eventually(`${app} has the pod`, find))!;
  await cluster.patch(
    pods,
    pod.metadata,
    { kind: 'strategic', body: { status: toStatus(pod) } },
    { subresource: 'status' },
  );
}

/** The controller counts from the pod's own condition, so the test need not wait. */
const backdate = (cluster: SharedOperator, app: string, type: string, matches: (pod: Pod) => boolean): Promise<void> =>
  patchPod(cluster, app, matches, () => ({ conditions: [{ type, lastTransitionTime: minutesAgo(5) }] }));

/** kwok runs no container, so this reports a crash loop as a kubelet would. */
function crash(cluster: SharedOperator, app: string): Promise<void> {
  const crashed = {
    ...{ ready: false, started: false, restartCount: 4 },
    state: { waiting: { reason: 'CrashLoopBackOff', message: 'back-off 1m20s restarting failed container=game' } },
    lastState: { terminated: { exitCode: 2, reason: 'Error', finishedAt: minutesAgo(1) } },
  };
  return patchPod(
    cluster,
    app,
    () => true,
    ({ status }) => ({
      containerStatuses: [{ ...status?.containerStatuses?.[0], ...crashed }],
      conditions: ['Ready', 'ContainersReady'].map((type) => ({
        type,
        status: 'False',
        lastTransitionTime: minutesAgo(5),
      })),
    }),
  );
}

/** Stands in for the kubelet of `arena` until the test ends. Only the previous container has a log. */
export async function serveCrashLog({ stack, namespace }: SharedOperator): Promise<void> {
  const server = createServer(makeCertificate({ name: 'kubelet' }), ({ url = '' }, response) => {
    const isWanted = url.startsWith(`/containerLogs/${namespace}/arena-`) && url.includes('previous=true');
    response.writeHead(isWanted ? 200 : 404).end(isWanted ? CRASH_LOG : '');
  });
  const Port = await listenForTest(server);
  const patchNode = (status: object) =>
    stack.api('PATCH', `/api/v1/nodes/${LOG_NODE}/status`, { status }, 'application/strategic-merge-patch+json');
  const address = { type: 'ExternalIP', address: '127.0.0.1' };
  await patchNode({ addresses: [address], daemonEndpoints: { kubeletEndpoint: { Port } } });
  onTestFinished(async () => void (await patchNode({ addresses: [{ ...address, $patch: 'delete' }] })));
}
