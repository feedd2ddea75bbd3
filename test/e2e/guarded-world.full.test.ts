/** Guards on a Deployment with the default strategy, whose server logs each load and save, and on a game on its node's network. */
import { expect, test } from 'vitest';
import { isActive } from '../../core/pods/predicates.ts';
import { HOLDFAST_API_VERSION, PLAYERS_LABEL } from '../../crds/api.ts';
import { Player } from '../../tools/devstack/arena/client.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { encodeA2sInfo } from '../support/a2s-server.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { SYSTEM } from './chart.ts';
import { createDeveloper, useGames } from './games/fixture.ts';
import { listPods } from './games/steps.ts';

/** The save is slower than the start of a pod, so a replacement that did not wait would load first. */
const SERVER = `
save() { sleep 8; echo "$VERSION saved" >> /data/log; exit 0; }
trap save TERM
echo "$VERSION loaded" >> /data/log
cd /dev/shm && echo 0 > players && httpd -p 8080
nc -ll -p 7000 -e sh -c 'echo 1 > players; cat; echo 0 > players' &
wait`;

const metadata = { name: 'world' };
const selector = { matchLabels: { app: 'world' } };
const game = {
  name: 'game',
  image: BUSYBOX_IMAGE,
  command: ['sh', '-c', SERVER],
  env: [{ name: 'VERSION', value: '1' }],
  ports: [{ containerPort: 7000 }, { name: 'query', containerPort: 8080 }],
  volumeMounts: [{ name: 'world', mountPath: '/data' }],
  // The volume belongs to root.
  securityContext: { runAsUser: 0 },
};
const volumes = [{ name: 'world', persistentVolumeClaim: { claimName: 'world' } }];
const template = { metadata: { labels: selector.matchLabels }, spec: { containers: [game], volumes } };
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const players = { protocol: 'HTTP', port: 'query' };

describeWith(REAL_NODE_PREREQUISITES, 'a guarded server', () => {
  const games = useGames([]);

  test("is counted over UDP on its node's network, which Holdfast shares", async (context) => {
    const user = await createDeveloper(games, context);
    // Holdfast's image has Node. The server listens on all addresses, so the kernel chooses the source of its reply.
    const { image } = (await games.admin.get('deployment/holdfast', SYSTEM)).spec.template.spec.containers[0];
    const script = `const udp = require('dgram').createSocket('udp4');
      const empty = Buffer.from(${JSON.stringify(encodeA2sInfo(0, 0))}, 'latin1');
      udp.on('message', (_, from) => udp.send(empty, from.port, from.address)).bind(27015);`;
    const containers = [{ name: 'game', image, command: ['node', '-e', script] }];
    const onNode = { ...template, spec: { hostNetwork: true, terminationGracePeriodSeconds: 1, containers } };
    await user.apply({ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec: { selector, template: onNode } });
    const spec = { selector, players: { protocol: 'A2S', port: 27015 } };
    await user.apply({ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata, spec });
    await eventually('the server is counted', () => user.get('playerguard/world'), {
      until: ({ status }) => status.players === 0,
    });

    const { uid } = (await user.get('pod/world-0')).metadata;
    await user.kubectl('rollout', 'restart', 'statefulset/world');
    const pod = await eventually('a new server is counted', () => user.get('pod/world-0'), {
      until: (each) => each.metadata.uid !== uid && each.metadata.labels[PLAYERS_LABEL] === 'empty',
    });
    expect(pod.status.podIP).toBe(pod.status.hostIP);
  });

  test('with the default strategy keeps its player, and saves before the next server loads', async (context) => {
    const user = await createDeveloper(games, context);
    await user.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claim });
    await user.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { selector, template } });
    await user.apply({ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata, spec: { selector, players } });
    const untilServer = (state: string, otherThan?: string) =>
      eventually(`a server is ${state}`, async () =>
        (await listPods(user)).find(
          (pod) => isActive(pod) && pod.metadata.labels?.[PLAYERS_LABEL] === state && pod.metadata.name !== otherThan,
        ),
      );
    const readLog = async () =>
      (await user.kubectl('exec', 'deployment/world', '--', 'cat', '/data/log')).trim().split('\n');

    const first = await untilServer('empty');
    const socket = await games.stack.realCluster().sockets.connect(first.status!.podIP!, 7000);
    const player = new Player(socket);
    await untilServer('occupied');
    await user.kubectl('set', 'env', 'deployment/world', 'VERSION=2');
    const { status } = await eventually('the update waits', () => user.get('playerguard/world'), {
      until: (guard) => guard.status.servers[0]?.waiting?.for === 'Players',
    });
    expect(status).toMatchObject({ waiting: 'Update', conditions: [{ type: 'Protected', status: 'True' }] });
    expect([await player.send('hello'), (await listPods(user)).length]).toEqual(['hello', 1]);

    socket.end();
    const second = await untilServer('empty', first.metadata.name);
    expect(await readLog()).toEqual(['1 loaded', '1 saved', '2 loaded']);

    await user.kubectl('delete', 'pod', second.metadata.name, '--grace-period=600');
    await untilServer('empty', second.metadata.name);
    expect((await readLog()).slice(3)).toEqual(['2 saved', '2 loaded']);
  });

  test('that is renamed with its labels and its guard saves before the next server loads', async (context) => {
    const user = await createDeveloper(games, context);
    const install = async (name: string) => {
      const labels = { app: name };
      const own = { metadata: { name }, spec: { selector: { matchLabels: labels } } };
      const containers = [{ ...game, env: [{ name: 'VERSION', value: name }] }];
      const pods = {
        strategy: { type: 'Recreate' },
        template: { metadata: { labels }, spec: { containers, volumes } },
      };
      await user.apply({ apiVersion: 'apps/v1', kind: 'Deployment', ...own, spec: { ...own.spec, ...pods } });
      await user.apply({
        apiVersion: HOLDFAST_API_VERSION,
        kind: 'PlayerGuard',
        ...own,
        spec: { ...own.spec, players },
      });
    };
    const untilServer = (name: string, state: string) =>
      eventually(`${name} is ${state}`, async () =>
        (await listPods(user)).find(
          ({ metadata: { labels } }) => labels?.app === name && labels[PLAYERS_LABEL] === state,
        ),
      );
    await user.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claim });
    await install('survival');
    const first = await untilServer('survival', 'empty');
    const socket = await games.stack.realCluster().sockets.connect(first.status!.podIP!, 7000);
    const player = new Player(socket);
    await untilServer('survival', 'occupied');

    // Helm's order.
    await install('season-two');
    await user.waitFor('deployment/season-two', 'ReplicaFailure');
    await user.kubectl('delete', 'deployment/survival', 'playerguard/survival', '--wait=false');
    await eventually('the deletion waits', () => user.get('playerguard/survival'), {
      until: ({ status }) => status.waiting === 'Deletion',
    });
    await user.waitFor('playerguard/season-two', 'StartBlocked');
    expect([await player.send('hello'), (await listPods(user)).length]).toEqual(['hello', 1]);

    socket.end();
    await untilServer('season-two', 'empty');
    const log = await user.kubectl('exec', 'deployment/season-two', '--', 'cat', '/data/log');
    expect(log.trim().split('\n')).toEqual(['survival loaded', 'survival saved', 'season-two loaded']);
  });
});
