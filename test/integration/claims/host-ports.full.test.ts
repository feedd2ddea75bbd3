/** Host ports on one node, where the scheduler cannot keep two pods with one number apart. */
import { describe, expect, test } from 'vitest';
import { getHostPorts, readAddress } from '../../../core/pods/host-ports.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';

const ports = [
  { name: 'game', containerPort: 8303, protocol: 'UDP' },
  { name: 'query', containerPort: 8304, protocol: 'UDP' },
  { name: 'tcp', containerPort: 8303 },
];

const manifest = (
  name: string,
  range: object,
  { kind = 'GameStatefulSet', spec = {}, podSpec = {}, annotations = {} } = {},
) => ({
  apiVersion: 'tkex.tencent.com/v1alpha1',
  kind,
  metadata: { name },
  spec: {
    ...(kind === 'GameStatefulSet' && { serviceName: name }),
    replicas: 1,
    hostPorts: [{ name: 'game', ...range }],
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name }, annotations },
      spec: { containers: [{ name: 'game', image: 'game:1', ports }], ...podSpec },
    },
    ...spec,
  },
});

const cluster = useOperator({ nodes: 1 }, 'gamestatefulsets,gamedeployments,pods');

const podOf = (set: string): Promise<Pod> => eventually(`${set} has a pod`, () => cluster.get(`pod/${set}-0`));
const portOf = async (set: string) => getHostPorts(await podOf(set)).game;
const statusOf = async (set: string) => (await cluster.get(`gamestatefulset/${set}`)).status;
const untilReady = (set: string) => cluster.waitFor(`gamestatefulset/${set}`, 'Ready');
const plan = (object: object) => cluster.exec(process.execPath, ['apps/cli/main.ts', 'plan', '-f', '-'], object);

test('a pod that reads its address gets it before it starts, and no other pod does', async () => {
  const annotations = { 'holdfast.dev/kwok-start-delay': '24h' };
  const items = [{ path: 'address', fieldRef: { fieldPath: "metadata.annotations['holdfast.dev/address']" } }];
  await cluster.apply(manifest('plain', { from: 6000, to: 6000 }, { annotations }));
  await expect.poll(async () => (await podOf('plain')).spec.nodeName).toBe('node-1');
  const podSpec = { volumes: [{ name: 'pod', downwardAPI: { items } }] };
  await cluster.apply(manifest('reader', { from: 6001, to: 6001 }, { annotations, podSpec }));
  await expect.poll(async () => readAddress(await podOf('reader'))?.ports).toEqual({ game: 6001 });
  expect((await podOf('reader')).status?.phase).toBe('Pending');
  expect(readAddress(await podOf('plain'))).toBeUndefined();
});

describe('sets with one range', () => {
  test('all become Ready, and keep their numbers through a drain and without the other set', async () => {
    const sets = ['east', 'west', 'north'];
    await Promise.all(sets.map((set) => cluster.apply(manifest(set, { from: 7000, to: 7099 }))));
    await Promise.all(sets.map(untilReady));
    const numbers = await Promise.all(sets.map(portOf));
    expect(new Set(numbers).size).toBe(3);

    await cluster.kubectl('drain', 'node-1', `--pod-selector=app in (${sets.join()})`);
    for (const set of sets) await expect.poll(() => statusOf(set)).toMatchObject({ replicas: 1, readyReplicas: 0 });
    await cluster.kubectl('uncordon', 'node-1');
    await Promise.all(sets.map(untilReady));
    expect(await Promise.all(sets.map(portOf))).toEqual(numbers);

    const index = numbers.findIndex((port) => port !== 7000);
    const [moved, port] = [sets[index]!, numbers[index]];
    await cluster.kubectl('delete', 'gamestatefulset', sets[numbers.indexOf(7000)]!, '--cascade=foreground');
    await cluster.setImage(`gamestatefulset/${moved}`, 'game:2');
    await cluster.holdfast('status', `gsts/${moved}`);
    expect(await portOf(moved)).toBe(port);
    expect((await statusOf(moved)).movedHostPorts).toEqual([
      { pod: `${moved}-0`, name: 'game', port, insteadOf: 7000 },
    ]);
  });

  test('name the other pod if the range is full, and the waiting pod follows a new range', async () => {
    await cluster.apply(manifest('first', { from: 7100, to: 7100 }));
    await untilReady('first');
    const { uid } = (await podOf('first')).metadata;
    await cluster.apply(manifest('second', { from: 7100, to: 7100 }));
    await expect
      .poll(async () => findCondition((await statusOf('second')).conditions, 'Ready'))
      .toMatchObject({ reason: 'HostPortUnavailable', message: expect.stringMatching(/pod first-0 .*"from"/) });
    const corrected = manifest('second', { from: 7101, to: 7199 });
    expect(await plan(corrected)).toContain('is due for another host port');
    await cluster.apply(corrected);
    await untilReady('second');
    expect([await portOf('second'), (await podOf('first')).metadata.uid]).toEqual([7101, uid]);
  });

  test('leave its number to a pod that waits for another reason', async () => {
    const range = { from: 7200, to: 7299 };
    await cluster.apply(manifest('near', range));
    await untilReady('near');
    await cluster.apply(manifest('far', range, { podSpec: { nodeSelector: { pool: 'none' } } }));
    const { uid } = (await podOf('far')).metadata;
    await eventually('a later pod is back on the number', () => podOf('far'), {
      until: (pod) => pod.metadata.uid !== uid && getHostPorts(pod).game === 7200,
    });
    expect((await statusOf('far')).movedHostPorts).toBeUndefined();
    await cluster.kubectl('delete', 'gamestatefulset', 'far');
  });
});

describe('the ports in `with`', () => {
  const rangeFrom = (from: number) => ({ from, to: from + 3, with: ['query', 'tcp'] });
  const portsAt = (game: number) => ({ game, query: game + 1, tcp: game });

  test('keep their distances in a set, with passthrough', async () => {
    await cluster.apply(manifest('world', { ...rangeFrom(8303), passthrough: true }, { spec: { replicas: 2 } }));
    await expect.poll(async () => readAddress(await cluster.get('pod/world-1'))?.ports).toEqual(portsAt(8305));
    expect((await cluster.get('pod/world-1')).spec.containers[0].ports).toMatchObject(
      [8305, 8306, 8305].map((port) => ({ containerPort: port, hostPort: port })),
    );
  });

  test('fill the range of a fleet, and come with a claim', async () => {
    const spec = { replicas: 2, fleet: { maxPods: 2 } };
    await cluster.apply(manifest('match', rangeFrom(7400), { kind: 'GameDeployment', spec }));
    await expect.poll(async () => (await cluster.get('gamedeployment/match')).status.fleet?.free).toBe(2);
    const claim = async (id: string) =>
      JSON.parse(await cluster.holdfast('claim', 'gd/match', '--id', id, '-o', 'json')).ports;
    expect([await claim('a'), await claim('b')]).toEqual(expect.arrayContaining([7400, 7402].map(portsAt)));
  });
});

test('an edit cannot take away the port of spec.players', async () => {
  const asking = (port: string, podSpec = {}) =>
    manifest('asked', { from: 7500, to: 7500 }, { spec: { replicas: 0, players: { protocol: 'A2S', port } }, podSpec });
  await cluster.apply(asking('query'));
  const containers = [{ name: 'game', image: 'game:1', ports: ports.slice(0, 1) }];
  for (const edit of [asking('typo'), asking('query', { containers })])
    await expect(cluster.apply(edit)).rejects.toThrow('spec.players.port: no container');
});
