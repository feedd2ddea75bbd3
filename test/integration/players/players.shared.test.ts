import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { ANSWER_GATE } from '../../../core/well-known-keys.ts';
import { API_VERSION } from '../../../crds/api.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { CORDONED_NODES } from '../../support/shared-stack.ts';
import { type GameNode, openGameNode } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods,hookruns');
let node: GameNode;

beforeAll(async () => {
  node = await openGameNode(cluster, CORDONED_NODES.players);
  return async () => {
    await cluster.kubectl('delete', 'gamedeployments,gamestatefulsets', '--all');
    await node.close();
  };
});

test('an update and a scale-in take the empty servers, and the occupied one follows when its player leaves', async () => {
  const updateStrategy = { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 0 };
  const busy = (await node.create('GameDeployment', 'lobby', { replicas: 3, updateStrategy }))[0]!;
  await node.join(busy);
  await cluster.setImage('gamedeployment/lobby', 'game:2');
  await node.untilRun(busy, 'Running');
  expect(await node.imagesOf('lobby')).toEqual(['game:1', 'game:2', 'game:2']);
  await cluster.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
  await expect.poll(() => node.imagesOf('lobby')).toEqual(['game:1', 'game:2']);
  node.serverOf(busy).players = 0;
  await cluster.waitFor('gamedeployment/lobby', 'Ready');
  expect((await node.read(busy)).spec.containers[0]?.image).toBe('game:2');
});

test('maxWaitSeconds ends the wait for a server that never empties', async () => {
  const [busy] = await node.create('GameDeployment', 'arena', {
    replicas: 1,
    updateStrategy: { type: 'InplaceUpdate' },
  });
  await node.join(busy!);
  await cluster.setImage('gamedeployment/arena', 'game:2');
  await node.untilRun(busy!, 'Running');
  await cluster.kubectl(
    'patch',
    'gamedeployment/arena',
    '--type=merge',
    '-p',
    '{"spec":{"players":{"maxWaitSeconds":1}}}',
  );
  await expect.poll(() => node.imagesOf('arena')).toEqual(['game:2']);
  await expect
    .poll(async () => (await cluster.get('events', '--field-selector=reason=PlayersCutOff')).items)
    .toMatchObject([{ message: expect.stringContaining(`${busy!.metadata.name} cuts off`) }]);
});

test('an abort keeps a canary that passes its probe and refuses the query, and says so', async () => {
  const target = 'gamedeployment/mesh';
  const canary = { steps: [{ partition: 0 }, { pause: {} }] };
  const [pod] = await node.create('GameDeployment', 'mesh', {
    replicas: 1,
    updateStrategy: { type: 'InplaceUpdate', canary },
  });
  await cluster.setImage(target, 'game:2');
  await expect.poll(() => node.imagesOf('mesh')).toEqual(['game:2']);
  const readState = async () => playerStateOf(await node.read(pod!));
  // Otherwise the label of its first answer could come after the abort has begun.
  await expect.poll(readState).toBe('empty');
  await node.serverOf(pod!).close();
  await expect.poll(readState).toBe('silent');
  const unseen = `the players of pod ${pod!.metadata.name} cannot be seen. To stop it anyway, run \`holdfast restart --pod ${pod!.metadata.name} -n ${pod!.metadata.namespace} --force\``;
  const { stderr } = await cluster.tryHoldfast('abort', target);
  expect(stderr).toContain(unseen);
  await expect
    .poll(async () => findCondition((await cluster.get(target)).status.conditions, 'NeedsAttention'))
    .toMatchObject({ message: expect.stringContaining(unseen) });
  await node.untilRun(pod!, 'Running');
  expect(await node.imagesOf('mesh')).toEqual(['game:2']);
});

test('the audit has who forced a restart, why, and with how many players', async () => {
  const [pod] = await node.create('GameStatefulSet', 'zone', { replicas: 1, serviceName: 'zone' });
  await node.join(pod!);
  await cluster.holdfast('restart', '--pod=zone-0', '--force', '--reason=it lags');
  await expect
    .poll(() => cluster.holdfast('audit', '--pod=zone-0'))
    .toMatch(/zone-0 was stopped by force with 1 player, for a restart by `.+` \(verified\): `it lags`/);
  node.serverOf(pod!).players = 0;
});

test('without a probe, a pod is Ready only once its game answers, and returns from a restart in place', async () => {
  const labels = { app: 'bare' };
  const containers = [
    { name: 'game', image: 'game:1', ports: [{ name: 'query', containerPort: node.port, protocol: 'UDP' }] },
  ];
  const template = { metadata: { labels }, spec: { nodeName: CORDONED_NODES.players, containers } };
  const silence = (isSilent: boolean): void => {
    for (const server of node.servers) server.isSilent = isSilent;
  };
  const readStatuses = async (): Promise<unknown[]> => {
    const [pod] = await node.podsOf('bare');
    const conditions = ['ContainersReady', ANSWER_GATE, 'Ready'].map((type) =>
      findCondition(pod?.status?.conditions, type),
    );
    return [pod?.status?.containerStatuses?.[0]?.image?.split('/').at(-1), ...conditions.map((each) => each?.status)];
  };
  silence(true);
  onTestFinished(() => silence(false));
  const players = { protocol: 'A2S', port: 'query' };
  const spec = { selector: { matchLabels: labels }, template, updateStrategy: { type: 'InplaceUpdate' }, players };
  await cluster.apply({ apiVersion: API_VERSION, kind: 'GameDeployment', metadata: { name: 'bare' }, spec });
  await expect.poll(readStatuses).toEqual(['game:1', 'True', undefined, 'False']);
  await expect
    .poll(async () => JSON.stringify((await cluster.get('gamedeployment/bare')).status))
    .toContain('does not answer the query of spec.players');
  silence(false);
  await cluster.waitFor('gamedeployment/bare', 'Ready');
  const [pod] = await node.podsOf('bare');
  await cluster.setImage('gamedeployment/bare', 'game:2');
  await expect.poll(readStatuses).toEqual(['game:2', 'True', 'True', 'True']);
  await cluster.waitFor('gamedeployment/bare', 'Ready');
  expect((await node.podsOf('bare')).map(({ metadata }) => metadata.uid)).toEqual([pod!.metadata.uid]);
});
