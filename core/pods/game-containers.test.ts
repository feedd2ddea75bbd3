import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { classifyContainers, hasGameExited } from './game-containers.ts';
import { HOST_PORTS_ANNOTATION } from './host-ports.ts';

const NAMES = ['game', 'proxy', 'logs'];

function aPodWithExited(exited: string, exposed: string | undefined): Pod {
  const containers = NAMES.map((name) => ({ name, ports: [{ name, containerPort: 7000 }] }));
  const containerStatuses = NAMES.map((name) => ({
    name,
    state: name === exited ? { terminated: { exitCode: 0 } } : { running: {} },
  }));
  const annotations = exposed && { [HOST_PORTS_ANNOTATION]: JSON.stringify({ [exposed]: 7000 }) };
  const spec = { restartPolicy: 'Never', containers };
  return { metadata: { name: 'lobby-0', annotations }, spec, status: { containerStatuses } } as unknown as Pod;
}

test.each<[exposed: string | undefined, named: string[] | undefined, game: string[]]>([
  ['proxy', undefined, ['proxy']],
  [undefined, undefined, []],
  ['proxy', ['game'], ['game']],
  [undefined, ['game'], ['game']],
  ['game', ['game', 'proxy'], ['game']],
  [undefined, ['game', 'proxy'], []],
  ['proxy', ['renamed'], ['proxy']],
])(
  'with a host port on %s and spec.players.containers %j, the exit of %j ends the game',
  (exposed, containers, game) => {
    const workload = aWorkload({ players: { ...PLAYERS, containers } });
    expect(NAMES.filter((name) => hasGameExited(aPodWithExited(name, exposed), workload))).toEqual(game);
  },
);

test.each<[layout: string, protocol: string, ports: Record<string, string[]>, starting: string[]]>([
  ['a game and its exporter', 'HTTP', { game: ['query'], exporter: ['metrics'] }, ['game']],
  ['a first sidecar without a port', 'HTTP', { logs: [], game: ['query'] }, ['game']],
  ['a first sidecar with a port', 'HTTP', { proxy: ['admin'], game: ['query'] }, ['proxy', 'game']],
  ['a sidecar that answers the query', 'HTTP', { game: ['play'], exporter: ['query'] }, ['game', 'exporter']],
  ["the game's own protocol", 'A2S', { voice: ['exposed'], game: ['query'] }, ['game']],
  ['a host port', 'HTTP', { exporter: ['query'], game: ['exposed'] }, ['game']],
])('a Pending pod with %s has a game once the right container runs', (_, protocol, ports, starting) => {
  const containers = Object.entries(ports).map(([name, names]) => ({
    name,
    ports: names.map((port) => ({ name: port, containerPort: 7000 })),
  }));
  const annotations = { [HOST_PORTS_ANNOTATION]: '{"exposed":7000}' };
  const pod = { metadata: { name: 'lobby-0', annotations }, spec: { containers } } as unknown as Pod;
  const workload = aWorkload({ players: { protocol, port: 'query' } } as object);
  expect(classifyContainers(pod, workload).starting).toEqual(starting);
});
