/** Versions that run, and do not answer as they should. */
import { expect, test } from 'vitest';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { hasStarted, revisionOf } from '../../../core/pods/predicates.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import type { Condition, Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { createDeveloper, type Games } from './fixture.ts';
import { deploy, listPods, waitForPod } from './steps.ts';
import { buildWorkload, DEPLOYMENT, echoServer, SET, WITH_FIELD } from './workloads.ts';

const settings = (SETTINGS: string) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'game' },
  data: { SETTINGS },
});

const readinessProbe = { exec: { command: ['players'] }, periodSeconds: 3, timeoutSeconds: 6 };

const readAttention = async ({ get }: Commands, target: string) =>
  findCondition<Condition>((await get(target)).status?.conditions, 'NeedsAttention');

const readCommand = (developer: Commands) =>
  eventually('the status names a command', async () =>
    /`holdfast (restart [^`]+)`/.exec((await readAttention(developer, DEPLOYMENT))?.message ?? '')?.[1]?.split(' '),
  );

const listServers = async (developer: Commands) =>
  (await listPods(developer)).map((pod) => `${revisionOf(pod)} ${playerStateOf(pod)}`);

export function testBadVersions(games: Games): void {
  test.concurrent('a setting that makes the game fail its probe is undone by the abort', async (context) => {
    const developer = await createDeveloper(games, context);
    await developer.apply(settings('sv_port 8303'));
    const canary = { progressDeadlineAbort: true, steps: [{ partition: 0 }, { pause: {} }] };
    const [pod] = await deploy(developer, SET, WITH_FIELD, {
      spec: {
        progressDeadlineSeconds: 40,
        updateStrategy: { type: 'InplaceUpdate', canary },
        config: [{ configMap: 'game' }],
      },
      container: { args: ['$(SETTINGS)'], envFrom: [{ configMapRef: { name: 'game' } }], readinessProbe },
    });
    await developer.apply(settings('sv_port 8330'));
    await context.expect.poll(() => readAttention(developer, SET)).toMatchObject({ reason: 'RolloutAborted' });
    await context.expect.poll(() => listServers(developer)).toEqual([`${revisionOf(pod)} empty`]);
  });

  test.concurrent('a canary that freezes goes no further, and without a probe is rolled back by the named command', async (context) => {
    const developer = await createDeveloper(games, context);
    const canary = { steps: [{ partition: 2 }, { pause: { duration: 20 } }] };
    const spec = { replicas: 3, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1, canary } };
    const [pod] = await deploy(developer, DEPLOYMENT, WITH_FIELD, {
      spec,
      podSpec: { terminationGracePeriodSeconds: 2 },
    });
    const value = ['sh', '-c', 'DDNet-Server & sleep 6; kill -STOP $!; sleep 99999'];
    const patch = [{ op: 'add', path: '/spec/template/spec/containers/0/command', value }];
    await developer.kubectl('patch', DEPLOYMENT, '--type=json', '--patch', JSON.stringify(patch));
    await context.expect.poll(() => readAttention(developer, DEPLOYMENT)).toMatchObject({ reason: 'ServerSilent' });
    await context.expect.poll(() => developer.holdfast('get', DEPLOYMENT)).toMatch(/no\s+further\s+server/);
    const healthy = `${revisionOf(pod)} empty`;
    expect((await listServers(developer)).filter((each) => each === healthy)).toHaveLength(2);
    await developer.holdfast('rollback', DEPLOYMENT);
    await developer.holdfast(...(await readCommand(developer)));
    await context.expect.poll(() => listServers(developer)).toEqual([healthy, healthy, healthy]);
  });

  test.concurrent('an abort keeps a version that has moved its count, until the named command', async (context) => {
    const developer = await createDeveloper(games, context);
    const canary = { steps: [{ partition: 0 }, { pause: {} }] };
    const strategy = { spec: { updateStrategy: { type: 'RollingUpdate', canary } } };
    const [old] = await deploy(developer, DEPLOYMENT, echoServer(), strategy);
    await developer.apply(buildWorkload(DEPLOYMENT, [echoServer('online', { path: '/cgi-bin/players' }), strategy]));
    const isCanary = (pod: Pod) => revisionOf(pod) !== revisionOf(old) && hasStarted(pod);
    const pod = await eventually('the canary runs', async () => (await listPods(developer)).find(isCanary));
    await developer.holdfast('abort', DEPLOYMENT);
    const command = await readCommand(developer);
    expect(command).toContain(pod.metadata.name);
    await waitForPod(developer, pod, 'waits for its players', (each) => getMoveMark(each) !== undefined);
    await developer.holdfast(...command);
    await context.expect.poll(() => listServers(developer)).toEqual([`${revisionOf(old)} empty`]);
  });

  test.concurrent('a query that changes with the version reaches each, and is rolled back too', async (context) => {
    const developer = await createDeveloper(games, context);
    const [old] = await deploy(developer, DEPLOYMENT, echoServer());
    await developer.apply(buildWorkload(DEPLOYMENT, [echoServer('online')]));
    await context.expect
      .poll(() => listPods(developer))
      .not.toContainEqual(expect.objectContaining({ metadata: expect.objectContaining({ name: old.metadata.name }) }));
    await developer.holdfast('status', DEPLOYMENT);
    expect(await developer.holdfast('rollback', DEPLOYMENT)).toContain('spec.players returns to');
    await context.expect.poll(() => listServers(developer)).toEqual([`${revisionOf(old)} empty`]);
    expect((await developer.get(DEPLOYMENT)).spec.players.path).toBe('/cgi-bin/players');
  });

  test.concurrent('an edit that adds spec.players and its port can be rolled back', async (context) => {
    const developer = await createDeveloper(games, context);
    const counted = echoServer();
    const [pod] = await deploy(developer, DEPLOYMENT, counted, {
      spec: { players: undefined },
      container: { ports: undefined },
    });
    await developer.apply(buildWorkload(DEPLOYMENT, [counted, { container: { image: 'example/missing:1' } }]));
    await waitForPod(developer, pod, 'is asked', (each) => playerStateOf(each) === 'empty');
    await context.expect.poll(async () => (await listPods(developer)).length).toBe(2);
    expect(await developer.holdfast('rollback', DEPLOYMENT)).toContain('spec.players is removed');
    await context.expect.poll(() => listServers(developer)).toEqual([`${revisionOf(pod)} undefined`]);
  });
}
