/** What Holdfast holds and what it lets go, with the chart's defaults and a real kubelet. The tests depend on their order. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DEFAULT_BUSYBOX_IMAGE } from '../../core/pods/busybox.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { isReady } from '../../core/pods/predicates.ts';
import { API_VERSION, HOLDFAST_API_VERSION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { startDevstack } from '../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../support/commands.ts';
import { writeItemsChart } from '../support/developer.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { RELEASE, SYSTEM } from './chart.ts';
import { createDeveloper, type Games } from './games/fixture.ts';
import { CHART_IMAGE_VALUES, publishChartImages } from './images.ts';

const NODE = 'real-1';
const WEBHOOKS = 'validatingwebhookconfiguration/holdfast';
const players = { protocol: 'HTTP', port: 8080, path: '/players' };

/** Its count and its save need the password with which it has started. */
const GAME = `trap exit TERM; mkdir -p /www/cgi-bin; cd /www; echo 1 > players; echo hello > index.html
printf '#!/bin/sh\\necho >> /data/saves; printf "\\\\r\\\\n{}"' > cgi-bin/save; chmod +x cgi-bin/save
[ -z "$KEY" ] || printf '/players:admin:%s\\n/cgi-bin:admin:%s\\n' $KEY $KEY > /etc/httpd.conf
httpd -p 8080; sleep 99999 & wait`;

function workload(kind: string, name: string, spec: object = {}, container: object = {}, podSpec: object = {}) {
  const labels = { app: name, team: 'games' };
  const command = ['sh', '-c', GAME];
  const containers = [{ name, image: DEFAULT_BUSYBOX_IMAGE, command, ports: [{ containerPort: 8080 }], ...container }];
  const template = { metadata: { labels }, spec: { containers, ...podSpec } };
  return {
    apiVersion: kind.startsWith('Game') ? API_VERSION : 'apps/v1',
    kind,
    metadata: { name },
    spec: { replicas: 1, selector: { matchLabels: labels }, template, ...spec },
  };
}

const guard = (name: string, spec: object) => ({
  ...{ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata: { name } },
  spec: { selector: { matchLabels: { app: name } }, ...spec },
});

const listPods = async ({ get }: Commands): Promise<Pod[]> =>
  (await get('pods', '--selector=!holdfast.dev/prewarm')).items;

const waitForPod = (commands: Commands, app: string, state?: string): Promise<Pod> =>
  eventually(`${app} is ${state ?? 'ready'}`, async () =>
    (await listPods(commands)).find(
      (pod) => pod.metadata.labels?.app === app && isReady(pod) && playerStateOf(pod) === state,
    ),
  );

describeWith(REAL_NODE_PREREQUISITES, 'the lock', () => {
  const games = {} as Games;
  beforeAll(async () => {
    const stack = await startDevstack({ realNodes: 1, components: [] });
    Object.assign(games, { stack, admin: commandsFor(stack.env) });
    await publishChartImages(stack);
  });
  afterAll(() => games.stack?.stop());

  async function drain(selector: string): Promise<string> {
    const flags = [`--pod-selector=${selector}`, '--timeout=60s'];
    const output = await games.admin.kubectl('drain', NODE, ...flags).catch(String);
    await games.admin.kubectl('uncordon', NODE);
    return output;
  }

  test('of an installation that has never run blocks no drain', async () => {
    const { admin } = games;
    const typo = { image: { ...CHART_IMAGE_VALUES.image, repository: `${CHART_IMAGE_VALUES.image.repository}x` } };
    await admin.helm(['install', 'holdfast', 'deploy/chart', SYSTEM, '--create-namespace'], {
      ...CHART_IMAGE_VALUES,
      ...typo,
    });
    await admin.apply(workload('Deployment', 'shop'));
    await waitForPod(admin, 'shop');
    expect(await drain('app=shop')).toContain('drained');
    await admin.kubectl('delete', 'deployment/shop');
    await admin.helm(['upgrade', ...RELEASE], CHART_IMAGE_VALUES);
  });

  test.concurrent.for(['GameDeployment', 'Deployment'])(
    'lets the uninstall of a %s end by itself, and disconnects nobody',
    async (kind, context) => {
      const { expect } = context;
      const developer = await createDeveloper(games, context);
      const headers = [{ key: 'Authorization', valueFrom: { secretKeyRef: { name: 'admin', key: 'header' } } }];
      const web = { url: 'http://{{ args.PodIP }}:8080/cgi-bin/save', headers };
      const [query, hook] = [{ ...players, headers }, { templateName: 'save' }];
      const container = {
        env: [{ name: 'KEY', valueFrom: { secretKeyRef: { name: 'admin', key: 'key' } } }],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      };
      const saves = `/tmp/saves-${kind}`;
      const podSpec = { volumes: [{ name: 'data', hostPath: { path: saves, type: 'DirectoryOrCreate' } }] };
      const own = kind === 'GameDeployment' ? { players: query, preDeleteUpdateStrategy: { hook } } : undefined;
      const items = [
        {
          apiVersion: 'v1',
          kind: 'Secret',
          metadata: { name: 'admin' },
          stringData: { key: 'example', header: `Basic ${btoa('admin:example')}` },
        },
        {
          apiVersion: 'v1',
          kind: 'Service',
          metadata: { name: 'world' },
          spec: { type: 'NodePort', selector: { app: 'world' }, ports: [{ port: 8080 }] },
        },
        {
          apiVersion: API_VERSION,
          kind: 'HookTemplate',
          metadata: { name: 'save' },
          spec: { metrics: [{ name: 'save', provider: { web } }] },
        },
        workload(kind, 'world', own, container, podSpec),
        ...(own ? [] : [guard('world', { players: query, preDeleteHook: hook })]),
      ];
      const chart = writeItemsChart(join(games.stack.dir, `chart-${kind}`), 'world');
      await developer.helm(['install', 'world', chart], { items });
      const { metadata } = await waitForPod(developer, 'world', 'occupied');
      await developer.kubectl('wait', `secret/holdfast-server-${metadata.uid}`, '--for=create');
      await developer.kubectl('wait', 'service/world', '--for=jsonpath={.metadata.labels.holdfast\\.dev/held}=true');
      const { clusterIP } = (await developer.get('service/world')).spec;
      await expect(developer.kubectl('delete', 'service/world', '--cascade=foreground')).rejects.toThrow('Players use');

      await developer.exec('helm', ['uninstall', 'world']);
      // By then every cache has lost the Secret, and kube-proxy has had every chance to drop the Service.
      const counts = () => developer.kubectl('get', 'hookruns', '--output=jsonpath={..metricResults[*].count}');
      await expect.poll(async () => Math.max(...(await counts()).split(' ').map(Number))).toBeGreaterThan(3);
      expect(await games.admin.exec('in-cluster', ['curl', '-sS', '-m5', `http://${clusterIP}:8080/`])).toBe('hello\n');

      await developer.kubectl('exec', metadata.name, '--', 'sh', '-c', 'rm -f /data/saves; echo 0 > /www/players');
      const kinds = 'pods,services,secrets,gamedeployments,playerguards,hooktemplates';
      await expect.poll(() => developer.kubectl('get', kinds, '--output=name')).toBe('');
      await developer.helm(['install', 'world', chart], { items });
      const next = await waitForPod(developer, 'world', 'occupied');
      expect(await developer.kubectl('exec', next.metadata.name, '--', 'cat', '/data/saves')).toBe('\n');
    },
  );

  test('holds only servers while all of Holdfast is down, and goes with its namespace', async (context) => {
    const { admin } = games;
    const developer = await createDeveloper(games, context);
    const items = [
      workload('GameDeployment', 'arena', { players }),
      workload('Deployment', 'world'),
      guard('world', { players }),
      workload('Deployment', 'arena-web'),
      workload('StatefulSet', 'world-db', { serviceName: 'db' }),
    ];
    await developer.apply({ apiVersion: 'v1', kind: 'List', items });
    const servers = await Promise.all(['arena', 'world'].map((app) => waitForPod(developer, app, 'occupied')));
    const others = await Promise.all(['arena-web', 'world-db'].map((app) => waitForPod(developer, app)));
    await developer.kubectl('wait', 'pdb/holdfast-in-use', '--for=create');
    const listKept = async (pods: Pod[]) => {
      const kept = (await listPods(developer)).filter(({ metadata }) => !metadata.deletionTimestamp);
      return pods.flatMap(({ metadata }) =>
        kept.some((each) => each.metadata.uid === metadata.uid) ? metadata.name : [],
      );
    };

    await admin.kubectl('scale', SYSTEM, 'deployments,statefulsets', '--all', '--replicas=0');
    await expect
      .poll(() => admin.kubectl('get', SYSTEM, 'pods', '--field-selector=status.phase=Running', '--output=name'))
      .toBe('');
    expect(await drain('team=games')).toContain('game-pod-eviction.holdfast.dev');
    expect(await listKept([...servers, ...others])).toEqual(servers.map(({ metadata }) => metadata.name));

    await admin.kubectl('delete', 'namespace', 'holdfast-system');
    await admin.kubectl('wait', WEBHOOKS, '--for=delete', '--timeout=2m');
    await developer.kubectl('wait', 'pdb/holdfast-in-use', '--for=delete', '--timeout=2m');
    expect(await drain('team=games')).toContain('drained');
  });
});
