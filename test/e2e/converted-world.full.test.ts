/** No older version starts on a world by itself: with the chart's defaults, a real kubelet and a developer's token. */
import { test } from 'vitest';
import { DEFAULT_BUSYBOX_IMAGE } from '../../core/pods/busybox.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { API_VERSION } from '../../crds/api.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import type { Commands } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { createDeveloper, useGames } from './games/fixture.ts';

const WORLD = 'gamestatefulset/world';
/** A version that finds a newer format makes a new world. Version 2 crashes soon after it has converted one. */
const GAME = `trap 'exit 0' TERM; cd /data
[ -e format ] && [ $(cat format) -le $VERSION ] || cat /proc/sys/kernel/random/uuid > seed
echo $VERSION > format; echo $VERSION >> log; echo 0 > players; echo '{"errors":0}' > errors; httpd -p 8080
[ $VERSION = 2 ] && { sleep 15 & wait; exit 1; }; sleep 99999 & wait`;

function aWorld(version: number, { image = DEFAULT_BUSYBOX_IMAGE, ordinal = 1, progressDeadlineSeconds = 600 } = {}) {
  const game = {
    ...{ name: 'game', image, command: ['sh', '-c', GAME], ports: [{ containerPort: 8080 }] },
    env: [{ name: 'VERSION', value: String(version) }],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const canary = {
    steps: [{ ordinals: [ordinal], pause: {} }],
    backgroundHook: { templateName: 'errors', onFailure: 'abort' },
    progressDeadlineAbort: true,
  };
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const selector = { matchLabels: { app: 'world' } };
  const spec = {
    ...{ replicas: 2, serviceName: 'world', podManagementPolicy: 'Parallel', selector, progressDeadlineSeconds },
    players: { protocol: 'HTTP', port: 8080 },
    updateStrategy: { canary },
    template: { metadata: { labels: selector.matchLabels }, spec: { containers: [game] } },
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
  };
  return { apiVersion: API_VERSION, kind: 'GameStatefulSet', metadata: { name: 'world' }, spec };
}

const read = async ({ kubectl }: Commands, pod: string, file: string): Promise<string> =>
  (await kubectl('exec', pod, '--', 'cat', `/data/${file}`).catch(() => '')).trim().replaceAll('\n', ' ');

const conditionOf = async ({ get }: Commands, type: string) =>
  findCondition((await get(WORLD)).status?.conditions, type);

/** Returns the seed of world-1. */
async function start(developer: Commands): Promise<string> {
  const spec = { selector: { app: 'world' }, ports: [{ port: 8080 }] };
  await developer.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'errors' }, spec });
  const url = `http://${(await developer.get('service/errors')).spec.clusterIP}:8080/errors`;
  const metric = {
    name: 'errors',
    interval: '5s',
    failureLimit: 1,
    consecutiveErrorLimit: 100,
    successCondition: 'asInt(result) == 0',
  };
  const metrics = [{ ...metric, provider: { web: { url, jsonPath: '{$.errors}' } } }];
  await developer.apply({
    apiVersion: API_VERSION,
    kind: 'HookTemplate',
    metadata: { name: 'errors' },
    spec: { metrics },
  });
  await developer.apply(aWorld(1));
  await developer.waitFor(WORLD, 'Ready');
  return read(developer, 'world-1', 'seed');
}

async function evict({ get, exec }: Commands, name: string): Promise<void> {
  const { uid, namespace } = (await get('pod', name)).metadata;
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
  const args = ['create', `--raw=/api/v1/namespaces/${namespace}/pods/${name}/eviction`, '-f', '-'];
  await eventually('the pod is evicted', () => exec('kubectl', args, eviction).catch(() => undefined));
  const readUid = async () => (await get('pod', name).catch(() => undefined))?.metadata.uid ?? uid;
  await eventually('it is replaced', readUid, { until: (next) => next !== uid });
}

describeWith(REAL_NODE_PREREQUISITES, 'a world that a new version has converted', () => {
  const games = useGames([], 1, { execHooks: undefined });

  test.concurrent('outlasts an automatic abort, an eviction and a newer canary', async (context) => {
    const { expect } = context;
    const developer = await createDeveloper(games, context);
    const seed = await start(developer);
    const claim = 'the claim data-world-1';
    await developer.apply(aWorld(2));
    await expect
      .poll(() => conditionOf(developer, 'Paused'))
      .toMatchObject({ reason: 'PausedForWorlds', message: expect.stringMatching(`${claim}.*crashed`) });
    expect(await developer.holdfast('get', WORLD)).toContain('To start the old version on those worlds');
    for (const verb of ['abort', 'rollback'])
      await expect(developer.holdfast(verb, WORLD)).rejects.toThrow(new RegExp(`${claim}.*add --yes`, 's'));
    await evict(developer, 'world-1');
    expect((await developer.get('pod', 'world-1')).spec.containers[0].env).toMatchObject([{ value: '2' }]);

    // The fix is tried on another world first.
    await developer.apply(aWorld(3, { ordinal: 0 }));
    await expect.poll(() => conditionOf(developer, 'Paused')).toMatchObject({ reason: 'PausedByCanaryPauseStep' });
    await evict(developer, 'world-1');
    await developer.holdfast('promote', WORLD, '--yes');
    await expect.poll(() => read(developer, 'world-1', 'log')).toMatch(/^1( 2)+( 3)+$/);
    expect(await read(developer, 'world-1', 'seed')).toBe(seed);
    expect(await developer.kubectl('get', 'events', '--field-selector=reason=PausedForWorlds')).toContain(claim);
  });

  test.concurrent('keeps its version through an eviction in a pause, and goes back when a person asks', async (context) => {
    const { expect } = context;
    const developer = await createDeveloper(games, context);
    await start(developer);
    await developer.apply(aWorld(3));
    await expect.poll(() => read(developer, 'world-1', 'log')).toBe('1 3');
    await developer.waitFor(WORLD, 'Paused');
    await evict(developer, 'world-0');
    await expect.poll(() => read(developer, 'world-0', 'log')).toBe('1 1');
    await evict(developer, 'world-1');
    await expect.poll(() => read(developer, 'world-1', 'log')).toBe('1 3 3');
    await developer.holdfast('abort', WORLD, '--yes');
    await expect.poll(() => read(developer, 'world-1', 'log')).toBe('1 3 3 1');
    await expect.poll(async () => (await developer.get(WORLD)).status).not.toHaveProperty('newerWorlds');
  });

  test.concurrent('a version that never starts is aborted by itself', async (context) => {
    const { expect } = context;
    const developer = await createDeveloper(games, context);
    const seed = await start(developer);
    await developer.apply(aWorld(2, { image: 'example/missing:1', progressDeadlineSeconds: 45 }));
    await expect.poll(() => conditionOf(developer, 'Progressing')).toMatchObject({ reason: 'RolloutAborted' });
    await expect.poll(() => read(developer, 'world-1', 'log')).toBe('1 1');
    expect(await read(developer, 'world-1', 'seed')).toBe(seed);
    expect(await developer.kubectl('get', 'events')).not.toContain('PausedForWorlds');
  });
});
