import { describe, expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload, NOW, revision } from '../../test/support/fixtures/pods.ts';
import { merge } from '../../test/support/strategic-merge.ts';
import { defaultContainerOf } from './containers.ts';
import { classifyContainers, hasGameExited } from './game-containers.ts';
import { HOST_PORTS_ANNOTATION } from './host-ports.ts';
import { buildImagePatch } from './in-place/patches.ts';
import { newPod } from './new-pod.ts';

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

describe.each(['first', 'last'])('a container that a webhook has added %s', (place) => {
  const [r1, r2] = [revision('r1', 1), revision('r2', 2)];
  const workload = aWorkload({});
  const sent = newPod(workload, r1, 'lobby-a');
  const proxy = { name: 'mesh-proxy', ports: [{ name: 'admin', containerPort: 4191 }] };
  const containers = place === 'first' ? [proxy, ...sent.spec.containers] : [...sent.spec.containers, proxy];
  const pod = { ...sent, spec: { ...sent.spec, containers, restartPolicy: 'Never' } } as Pod;
  const onlyGame = { all: ['game'], possible: ['game'], likely: ['game'], ending: ['game'] };

  test('is never the game, even after the template has changed', () => {
    const renamed = aWorkload({ template: { spec: { containers: [{ name: 'server' }] } } });
    for (const each of [workload, renamed, undefined]) expect(classifyContainers(pod, each)).toMatchObject(onlyGame);
    expect(defaultContainerOf(pod)).toBe('game');
  });

  test('does not keep a match open', () => {
    const containerStatuses = [
      { name: 'game', state: { terminated: { exitCode: 0 } } },
      { name: proxy.name, state: { running: {} } },
    ];
    expect(hasGameExited({ ...pod, status: { containerStatuses } } as Pod, workload)).toBe(true);
  });

  test('may be the game in a pod of 0.7.0, until its first update in place', () => {
    const old = { ...pod, metadata: { ...pod.metadata, annotations: {} } };
    expect(classifyContainers(old, workload).all).toHaveLength(2);
    const updated = merge(old, buildImagePatch(old, { from: r1.template, to: r2 }, NOW)) as Pod;
    expect(classifyContainers(updated, workload)).toMatchObject(onlyGame);
  });
});
