/** The grace period that the API server stores. A kubelet may act on any value that it sees, so none may be shorter while the game runs. */
import { test } from 'vitest';
import { hasRunningContainer } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { createWorld, NODE, useGuards } from './fixture.ts';

useGuards();

test.concurrent.for(['Deployment', 'StatefulSet'])(
  'an update of a %s gives its world 600 s',
  async (kind, { expect }) => {
    const name = kind.toLowerCase();
    const containers = [{ name: 'game', image: 'game:1', volumeMounts: [{ name: 'world', mountPath: '/data' }] }];
    const volumes = [{ name: 'world', persistentVolumeClaim: { claimName: name } }];
    const template = { metadata: { labels: { app: name } }, spec: { nodeName: NODE, containers, volumes } };
    const world = await createWorld(name, { kind, spec: { template } });
    const { metadata } = (await world.current())!;
    world.game.players = 0;
    await world.setImage('game:2');
    await world.untilStopped();

    const query = `watch=true&timeoutSeconds=3&resourceVersion=${metadata.resourceVersion}&fieldSelector=metadata.name=${metadata.name}`;
    const history = await world.kubectl('get', `--raw=/api/v1/namespaces/default/pods?${query}`);
    const versions: Pod[] = history
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).object);
    const periods = versions
      .filter(hasRunningContainer)
      .flatMap((pod) => pod.metadata.deletionGracePeriodSeconds ?? []);
    expect([...new Set(periods)]).toEqual([600]);
  },
);
