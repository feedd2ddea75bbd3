/** A guard on a Deployment with the default strategy, whose server logs each load and save on its volume. */
import { expect, test } from 'vitest';
import { isActive } from '../../core/pods/predicates.ts';
import { HOLDFAST_API_VERSION, PLAYERS_LABEL } from '../../crds/api.ts';
import { Player } from '../../tools/devstack/arena/client.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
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

describeWith(REAL_NODE_PREREQUISITES, 'a guarded Deployment with the default strategy', () => {
  const games = useGames([]);

  test('keeps its player, and saves before the next server loads', async (context) => {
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

    await user.kubectl('delete', 'pod', second.metadata.name);
    await untilServer('empty', second.metadata.name);
    expect((await readLog()).slice(3)).toEqual(['2 saved', '2 loaded']);
  });
});
