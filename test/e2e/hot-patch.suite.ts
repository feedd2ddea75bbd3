/** Hot patches on a standard kubelet, with connected players. */
import { beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { Player, readGameStatus } from '../../tools/devstack/arena/client.ts';
import { publishGameServer } from '../../tools/devstack/arena/image.ts';
import { type GameWorkloadOptions, gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { eventually } from '../support/eventually.ts';
import { podsOf, type RealNodes, signalContainer } from './fixture.ts';
import { gameContainerOf, hasStayedReady, rollOut, waitForEvent, waitForReason } from './updates.ts';

const [INVALID_RULES, MISSING_RULES] = [8, 9];
const BY_SIGNAL = { container: 'game', paths: ['/game/rules'], signal: 'SIGHUP' };
const BY_URL = { container: 'game', paths: ['/game/rules'], url: 'http://localhost:8080/reload' };
const RESTRICTED = {
  runAsNonRoot: true,
  readOnlyRootFilesystem: true,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};

type Options = GameWorkloadOptions & { config?: object; strategy?: object; replicas?: number };

const hotWorkload = (
  name: string,
  version: number,
  { config = BY_SIGNAL, strategy, replicas = 1, ...rest }: Options = {},
) =>
  gameWorkload(name, {
    version,
    podAnnotations: { 'holdfast.dev/hot-patch': JSON.stringify(config) },
    container: { securityContext: RESTRICTED, resources: { requests: { cpu: '10m' } } },
    spec: { replicas, updateStrategy: { type: 'HotPatchUpdate', maxUnavailable: 1, ...strategy } },
    ...rest,
  });

export function testHotPatches(cluster: RealNodes): void {
  const deploy = (...args: Parameters<typeof hotWorkload>) => rollOut(cluster, hotWorkload(...args));
  const connect = (pod?: Pod) => Player.connect(cluster.stack, pod!.status!.podIP!);
  const statusOf = (pod?: Pod) =>
    eventually('the server answers', () => readGameStatus(cluster.stack, pod!.status!.podIP!));

  async function crash(pod: Pod, player: Player) {
    await signalContainer(cluster, pod, 'game', 'SIGKILL');
    await eventually('the connection closes', () => !player.isOpen);
  }

  beforeAll(async () => {
    for (const version of [1, 2, 3]) await publishGameServer(cluster.stack, version);
    await publishGameServer(cluster.stack, INVALID_RULES, { rules: 'invalid' });
    await publishGameServer(cluster.stack, MISSING_RULES, { rules: 'missing' });
    await cluster.kubectl('label', 'namespace', 'default', 'pod-security.kubernetes.io/enforce=restricted');
  });

  test.concurrent.for([
    ['signal', BY_SIGNAL],
    ['url', BY_URL],
  ] as const)(
    'by %s keeps the container, the connection and readiness, and survives a crash',
    async ([name, config]) => {
      const [pod] = await deploy(name, 1, { config });
      const player = await connect(pod);
      expect(await player.send('hit sword')).toBe('damage 10, score 10');
      const patched = await deploy(name, 2, { config });
      expect(await player.send('hit sword')).toBe('damage 20, score 30');
      expect(patched.map(gameContainerOf)).toEqual([gameContainerOf(pod!)]);
      expect(await hasStayedReady(cluster, pod!)).toBe(true);
      await crash(pod!, player);
      expect(await statusOf(pod)).toMatchObject({ build: '1', version: 2, loads: 1 });
    },
  );

  test.concurrent('names the pods with the old program, which a restart in place replaces', async () => {
    await deploy('program', 1);
    const [pod] = await deploy('program', 2);
    const { name, uid } = pod!.metadata;
    expect(await cluster.holdfast('get', 'gd/program')).toContain(`${name}: container game has the program of`);
    await cluster.holdfast('restart', 'gd/program', '--in-place');
    await cluster.holdfast('status', 'gd/program');
    expect(await statusOf(pod)).toMatchObject({ build: '2', version: 2 });
    expect(await podsOf(cluster, 'program')).toMatchObject([{ metadata: { uid } }]);
    expect(await cluster.holdfast('get', 'gd/program')).not.toContain('Other images');
  });

  test.concurrent('follows a partition and canary steps, and rolls back', async () => {
    const players = await Promise.all((await deploy('steps', 1, { replicas: 2 })).map(connect));
    const versions = async () => (await Promise.all(players.map((player) => player.send('version')))).sort().join();
    await cluster.apply(hotWorkload('steps', 2, { replicas: 2, strategy: { partition: 1 } }));
    await waitForReason(cluster, 'steps', 'PartitionReached');
    expect(await versions()).toBe('1,2');
    const canary = { steps: [{ partition: 1 }, { pause: {} }] };
    await cluster.apply(hotWorkload('steps', 3, { replicas: 2, strategy: { canary } }));
    await waitForReason(cluster, 'steps', 'PausedByCanaryPauseStep');
    expect(await versions()).toBe('1,3');
    await cluster.holdfast('abort', 'gamedeployment/steps');
    await eventually('the canary is rolled back', versions, { until: (seen) => seen === '1,1' });
  });

  test.concurrent('keeps the old files if the server rejects the new ones', async () => {
    const options = { config: BY_URL, replicas: 2 };
    const before = await deploy('rejected', 1, options);
    const players = await Promise.all(before.map(connect));
    await cluster.apply(hotWorkload('rejected', INVALID_RULES, options));
    const message = await waitForReason(cluster, 'rejected', 'HotPatchFailed');
    expect(message).toMatch(/POST http:\/\/127.0.0.1:8080\/reload: .*500/);
    const failed = before.findIndex(({ metadata }) => message!.includes(metadata.name));
    await cluster.waitFor(`pod/${before[failed]!.metadata.name}`, 'Ready');
    for (const player of players) expect(await player.send('version')).toBe('1');
    await crash(before[failed]!, players[failed]!);
    expect(await statusOf(before[failed])).toMatchObject({ version: 1 });
    expect(await statusOf(before[1 - failed])).toMatchObject({ loads: 1 });
    expect(await waitForReason(cluster, 'rejected', 'HotPatchFailed')).toBe(message);
    await deploy('rejected', 2, options);
    for (const pod of before) expect(await statusOf(pod)).toMatchObject({ build: '1', version: 2 });
  });

  test.concurrent('names a malformed annotation or a missing path, and leaves the pod untouched', async () => {
    const [pod] = await deploy('mistakes', 1);
    const player = await connect(pod);
    await cluster.apply(hotWorkload('mistakes', 2, { config: { ...BY_SIGNAL, signal: 'SIGKILL' } }));
    expect(await waitForReason(cluster, 'mistakes', 'InvalidTemplate')).toContain(
      '["holdfast.dev/hot-patch"] is invalid: signal',
    );
    await cluster.apply(hotWorkload('mistakes', MISSING_RULES));
    expect(await waitForReason(cluster, 'mistakes', 'PausedByPrewarm')).toContain('/game/rules');
    await cluster.apply(hotWorkload('mistakes', 1, { config: { ...BY_SIGNAL, paths: ['/game/rule-typo'] } }));
    expect(await waitForReason(cluster, 'mistakes', 'PausedByPrewarm')).toContain('/game/rule-typo');
    const stateOf = ({ metadata, spec, status }: Pod) => [metadata.annotations, spec, status?.containerStatuses];
    expect((await deploy('mistakes', 1)).map(stateOf)).toEqual([stateOf(pod!)]);
    expect(await player.send('version')).toBe('1');
  });

  test.concurrent('names a missing path of a new workload, and starts it with a corrected image', async () => {
    await cluster.apply(hotWorkload('new', MISSING_RULES));
    expect(await waitForReason(cluster, 'new', 'HotPatchFailed')).toContain('/game/rules is not a directory');
    const [pod] = await deploy('new', 1);
    expect(await statusOf(pod)).toMatchObject({ build: '1', version: 1 });
  });

  test.concurrent('replaces the program too under InplaceUpdate', async () => {
    const [before] = await deploy('program', 1);
    await deploy('program', 2);
    const [after] = await deploy('program', 3, { strategy: { type: 'InplaceUpdate' } });
    expect(after!.metadata.uid).toBe(before!.metadata.uid);
    expect(await statusOf(after)).toMatchObject({ build: '3', version: 3, loads: 1 });
  });

  test.concurrent('warns that containers restart without the annotation', async () => {
    await deploy('plain', 1, { podAnnotations: {} });
    const [pod] = await deploy('plain', 2, { podAnnotations: {} });
    expect(await statusOf(pod)).toMatchObject({ build: '2' });
    expect(await waitForEvent(cluster, 'plain', 'HotPatchRestarted')).toMatchObject({ type: 'Warning' });
  });

  test.concurrent('names a LimitRange that excludes the loader', async () => {
    await cluster.kubectl('create', 'namespace', 'limited');
    const metadata = { name: 'limited', namespace: 'limited' };
    const limits = [{ type: 'Container', max: { memory: '8Mi' } }];
    await cluster.apply({ apiVersion: 'v1', kind: 'LimitRange', metadata, spec: { limits } });
    await cluster.apply({
      ...hotWorkload('limited', 1, { container: { resources: { limits: { memory: '8Mi' } } } }),
      metadata,
    });
    const read = async () => JSON.stringify((await cluster.get('gamedeployment', 'limited', '-n', 'limited')).status);
    await eventually('the template is rejected', read, { until: (text) => text.includes('hot patch loader') });
  });

  test('keeps the patched files when the node reboots', async () => {
    await cluster.kubectl('delete', 'gamedeployments', '--all', '--cascade=foreground');
    await deploy('reboot', 1);
    await deploy('reboot', 2);
    await cluster.stack.rebootNode('real-1');
    const read = async () => readGameStatus(cluster.stack, (await podsOf(cluster, 'reboot'))[0]!.status!.podIP!);
    expect(await eventually('the server is back', read)).toMatchObject({ build: '1', version: 2, loads: 1 });
  });
}
