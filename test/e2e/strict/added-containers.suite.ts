/** The sidecar of the Agones SDK and a hot patch's containers, under a namespace's rules, in meshes and behind a policy. */
import { expect, onTestFinished, test } from 'vitest';
import { findCondition } from '../../../core/util/conditions.ts';
import type { Condition, Pod } from '../../../crds/kubernetes.ts';
import { Player } from '../../../tools/devstack/arena/client.ts';
import { gameWorkload } from '../../../tools/devstack/arena/workload.ts';
import { BUSYBOX_IMAGE } from '../../../tools/devstack/real-nodes/node-config.ts';
import { USER_IDS } from '../../../tools/devstack/strict/injector.ts';
import type { NamespaceRules } from '../../../tools/devstack/strict/rules.ts';
import { deleteGames } from '../../support/delete-games.ts';
import { eventually } from '../../support/eventually.ts';
import type { ChartFixture } from '../chart.ts';

/** Names no user, as on OpenShift. */
const RESTRICTED = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};

/** It repeats no call, and exits if one of its first fails. */
const GAME = `set -e; trap 'exit 0' TERM
call() { wget -qO /dev/null --post-data '{}' "http://127.0.0.1:9358/$1"; }
wget -qO- http://127.0.0.1:9358/gameserver; echo
call ready
while :; do call health || true; sleep 1; done`;

const sdkFleet = (container: object = {}, podAnnotations = {}, spec = {}, initContainers?: object[]) =>
  gameWorkload('duel', {
    spec: { fleet: { maxPods: 3, agonesSdk: true }, updateStrategy: { type: 'RollingUpdate' }, ...spec },
    podSpec: { restartPolicy: 'Never', initContainers },
    podAnnotations,
    container: { image: BUSYBOX_IMAGE, command: ['sh', '-c', GAME], readinessProbe: undefined, ...container },
  });

async function useNamespace(cluster: ChartFixture, namespace: string, rules: NamespaceRules) {
  await cluster.stack.strict().configure(namespace, rules);
  const kubectl = (...args: string[]) => cluster.kubectl(`--namespace=${namespace}`, ...args);
  onTestFinished(() => deleteGames(kubectl));
  const listPods = async (): Promise<Pod[]> => (await cluster.get('pods', '-n', namespace)).items;
  const waitForPod = async (what: string, until: (pod: Pod) => boolean) =>
    (await eventually(what, listPods, { until: (pods) => pods.some(until) })).find(until)!;
  return {
    kubectl,
    listPods,
    waitForPod,
    waitForOffer: () => waitForPod('a pod is free', (pod) => pod.metadata.labels?.['holdfast.dev/state'] === 'free'),
    apply: (object: object) => cluster.apply({ ...object, metadata: { ...(object as Pod).metadata, namespace } }),
    restrict: () => kubectl('label', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=restricted'),
    async readClosedPath() {
      const { status } = await cluster.get('gamedeployment', 'duel', '-n', namespace);
      const condition = findCondition<Condition>(status?.conditions, 'PathClosed');
      return condition?.status === 'True' ? condition.reason : undefined;
    },
  };
}

const limitRange = (limit: object) => ({
  apiVersion: 'v1',
  kind: 'LimitRange',
  metadata: { name: 'bounds' },
  spec: { limits: [{ type: 'Container', ...limit }] },
});

const policy = (name: string, egress: object[]) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name },
  spec: { podSelector: {}, policyTypes: ['Egress'], egress },
});

export function testAddedContainers(cluster: ChartFixture): void {
  test("the sidecar fits a LimitRange and assigned IDs, and its pod keeps the namespace's pull secret", async () => {
    const { apply, kubectl, restrict, waitForOffer } = await useNamespace(cluster, 'added-sdk', { userIds: true });
    const min = { cpu: '50m', memory: '64Mi' };
    const max = { cpu: '400m', memory: '256Mi' };
    await apply(limitRange({ min, max, defaultRequest: { cpu: '100m' }, maxLimitRequestRatio: { cpu: '4' } }));
    await restrict();
    const secrets = JSON.stringify({ imagePullSecrets: [{ name: 'registry' }] });
    await eventually('the account exists', () => kubectl('patch', 'serviceaccount/default', '--patch', secrets));
    await apply(sdkFleet({ securityContext: RESTRICTED }));
    expect(await waitForOffer()).toMatchObject({
      spec: {
        imagePullSecrets: [{ name: 'registry' }],
        initContainers: [{ resources: { requests: min }, securityContext: { runAsUser: USER_IDS.min } }],
      },
      status: { qosClass: 'Burstable' },
    });
  });

  test('a hot patch keeps its player under assigned IDs, in a pod that the defaults make Guaranteed', async () => {
    const { apply, restrict, waitForPod } = await useNamespace(cluster, 'added-patch', { userIds: true });
    const size = { cpu: '200m', memory: '256Mi' };
    await apply(limitRange({ min: { cpu: '150m', memory: '96Mi' }, default: size }));
    await restrict();
    const config = JSON.stringify({ container: 'game', paths: ['/game/rules'], signal: 'SIGHUP' });
    const options = {
      podAnnotations: { 'holdfast.dev/hot-patch': config },
      container: { securityContext: RESTRICTED },
      spec: { updateStrategy: { type: 'HotPatchUpdate', maxUnavailable: 1 } },
    };
    await apply(gameWorkload('duel', options));
    const pod = await waitForPod('the game is ready', ({ status }) => status?.containerStatuses?.[0]?.ready === true);
    expect(pod.status).toMatchObject({ qosClass: 'Guaranteed' });
    const player = await Player.connect(cluster.stack, pod.status!.podIP!);
    expect(await player.send('hit sword')).toBe('damage 10, score 10');
    await apply(gameWorkload('duel', { ...options, version: 2 }));
    await expect.poll(() => player.send('hit sword')).toMatch(/^damage 20,/);
  });

  const NOT_REWRITTEN = { 'sidecar.istio.io/rewriteAppHTTPProbers': 'false' };
  const READS_SDK = [
    {
      name: 'config',
      image: BUSYBOX_IMAGE,
      command: ['sh', '-c', 'wget -qO- 127.0.0.1:$AGONES_SDK_HTTP_PORT/gameserver'],
    },
  ];
  const HOST_PORTS = { hostPorts: [{ name: 'players', from: 7400, to: 7409 }] };

  test.for([
    ['cni', "Istio's classic proxy and CNI plugin", { proxy: 'last', cni: true, mtls: true }, {}],
    ['mtls', 'strict mTLS and probes that are not rewritten', { proxy: 'native', mtls: true }, NOT_REWRITTEN],
    ['first', "Linkerd's classic proxy and CNI plugin", { proxy: 'first', cni: true }, {}],
  ] as const)(
    'a fleet whose init container calls the SDK starts in a mesh (%s): %s',
    async ([name, , rules, annotations]) => {
      const { apply, kubectl, waitForOffer } = await useNamespace(cluster, `added-${name}`, rules);
      await apply(sdkFleet({ ports: [{ name: 'players', containerPort: 7000 }] }, annotations, HOST_PORTS, READS_SDK));
      const { metadata } = await waitForOffer();
      const { status } = JSON.parse(await kubectl('logs', metadata.name, '--container=game'));
      expect(status).toMatchObject({ address: expect.stringMatching(/\d/), ports: [{ name: 'players' }] });
    },
  );

  test('a fleet says that its sidecar is cut off, and offers the same pod once the path is open', async () => {
    const game = await useNamespace(cluster, 'added-egress', {});
    await game.apply(policy('only-dns', [{ ports: [{ port: 53, protocol: 'UDP' }] }]));
    await game.apply(sdkFleet());
    await expect.poll(game.readClosedPath).toBe('SidecarCannotReachApiServer');
    const { metadata, status } = (await game.listPods())[0]!;
    expect(await game.kubectl('logs', metadata.name, '--container=agones-sdk')).toMatch(
      /The API server at [\d.]+:443 cannot be reached.*NetworkPolicy/,
    );
    expect(JSON.parse(await game.kubectl('logs', metadata.name)).status.address).toBe(status!.podIP);

    // The remedy that the log names.
    const { endpoints, ports } = await cluster.get('endpointslice', 'kubernetes', '-n', 'default');
    const to = [{ ipBlock: { cidr: `${endpoints[0].addresses[0]}/32` } }];
    await game.apply(policy('api-server', [{ to, ports: [{ port: ports[0].port }] }]));
    expect((await game.waitForOffer()).metadata.uid).toBe(metadata.uid);
    await expect.poll(game.readClosedPath).toBeUndefined();

    await game.kubectl('delete', 'networkpolicy/api-server');
    // A connection that is open outlives the policy, until the sidecar closes it as idle.
    const call = (path: string) =>
      game.kubectl('exec', metadata.name, '--', 'wget', '-qO-', '--post-data={}', `http://127.0.0.1:9358/${path}`);
    await eventually(
      'the sidecar has no connection',
      () => game.kubectl('exec', metadata.name, '--', 'netstat', '-tn'),
      {
        until: (text) => !/:443 +ESTABLISHED/.test(text),
      },
    );
    await call('allocate');
    await expect.poll(game.readClosedPath).toBe('SidecarCannotReachApiServer');
    await game.kubectl('delete', 'networkpolicy/only-dns');
    const claimed = await game.waitForPod(
      'the claim is written',
      (pod) => pod.metadata.labels?.['holdfast.dev/state'] === 'claimed',
    );
    expect(claimed.metadata.uid).toBe(metadata.uid);
  });
}
