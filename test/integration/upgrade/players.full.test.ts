/** An upgrade cuts off no player, at whichever stage of a wait the release has left the pod. */
import { expect, onTestFinished, test } from 'vitest';
import { lastCountOf } from '../../../core/players/wait.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { getReadinessGateState, revisionOf } from '../../../core/pods/predicates.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { releasesSince } from '../../replay/releases.ts';
import { eventually } from '../../support/eventually.ts';
import { COUNT } from '../../support/fixtures/game-pods.ts';
import { type GameNode, openGameNode } from '../players/fixture.ts';
import { checkOut, type Installation, KWOK_STACK, withRelease } from './release.ts';
import { exportHistories } from './workflows.ts';

const STACK = { ...KWOK_STACK, prepare: async () => ({ install: [], controller: ['--hook-allow=127.0.0.0/8'] }) };

const readPhase = (phase: string) => ({
  name: 'announce',
  provider: { kubernetes: { function: 'get', fields: [{ path: 'status.phase', value: phase }] } },
});
const METRICS = {
  passing: readPhase('Running'),
  failing: readPhase('Never'),
  counting: { ...COUNT, successfulLimit: 1 },
};

const withHook = (templateName: keyof typeof METRICS) => ({ preDeleteUpdateStrategy: { hook: { templateName } } });
const inPlace = (inPlaceUpdateStrategy = {}) => ({ updateStrategy: { type: 'InplaceUpdate', inPlaceUpdateStrategy } });

/** Each is a GameStatefulSet with one pod. */
const STAGES = {
  waiting: {},
  'scaling-in': {},
  aborted: {},
  'after-hook': withHook('passing'),
  'own-wait': withHook('counting'),
  'failed-hook': withHook('failing'),
  'in-grace': inPlace({ gracePeriodSeconds: 3600 }),
  'half-updated': inPlace({ policy: 'OrderedReady' }),
};
type Stage = keyof typeof STAGES;

const targetOf = (stage: string) => `gamestatefulset/${stage}`;
const gameImageOf = ({ spec }: Pod) => spec.containers.find(({ name }) => name === 'game')?.image;
const READY_DELAY = 'holdfast.dev/kwok-ready-delay';

async function reach(stage: Stage, cluster: Installation, node: GameNode): Promise<Pod> {
  const target = targetOf(stage);
  const spec = { serviceName: stage, ...inPlace(), ...STAGES[stage] };
  const pod = (await node.create('GameStatefulSet', stage, spec, [{ name: 'proxy', image: 'proxy:1' }]))[0]!;
  const update = () => cluster.holdfast('set', 'image', target, 'proxy=proxy:2', 'game=game:2');
  if (stage === 'in-grace' || stage === 'half-updated') {
    if (stage === 'half-updated') await cluster.kubectl('annotate', 'pod', `${stage}-0`, `${READY_DELAY}=1h`);
    await update();
    await eventually(`the update is ${stage}`, () => node.read(pod), {
      until: (now) =>
        stage === 'in-grace' ? getReadinessGateState(now) === 'closed' : revisionOf(now) !== revisionOf(pod),
    });
    node.serverOf(pod).players = 1;
    await cluster.kubectl('annotate', 'pod', `${stage}-0`, `${READY_DELAY}-`);
    return pod;
  }
  await node.join(pod);
  await (stage === 'scaling-in' ? cluster.kubectl('scale', target, '--replicas=0') : update());
  await node.untilRun(pod, stage === 'failed-hook' ? 'Failed' : 'Running');
  if (stage === 'aborted') await cluster.releasedHoldfast('abort', target, '--pod=aborted-0');
  if (stage === 'aborted' || stage === 'failed-hook') await cluster.waitFor(target, 'Stalled');
  return pod;
}

test.each(releasesSince('0.6.0'))('the players that $version waits for play on', async (release) =>
  withRelease(await checkOut(release), STACK, async (cluster) => {
    const node = await openGameNode(cluster, 'node-1');
    onTestFinished(async () => void (await node.close()));
    for (const [name, metric] of Object.entries(METRICS)) {
      const spec = { policy: 'Ordered', metrics: [metric] };
      await cluster.apply({ apiVersion: API_VERSION, kind: 'HookTemplate', metadata: { name }, spec });
    }
    const stages = Object.keys(STAGES) as Stage[];
    const pods = await Promise.all(stages.map((stage) => reach(stage, cluster, node)));
    const runOf = async (stage: Stage) => getMoveMark(await cluster.get(`pod/${stage}-0`))?.hookRun;
    await exportHistories(release, cluster.stack, {
      'workload-open-players': 'gamestatefulset/default/waiting',
      'rollout-open-players': 'gamestatefulset/default/waiting/rollout',
      'hook-run-open-players': `hookrun/default/${await runOf('waiting')}`,
      'hook-run-open-players-after-hook': `hookrun/default/${await runOf('after-hook')}`,
      'hook-run-players-aborted': `hookrun/default/${await runOf('aborted')}`,
    });

    await cluster.upgrade([]);

    // Only the new controller can have counted a second player.
    for (const pod of pods) node.serverOf(pod).players = 2;
    await cluster.holdfast('retry', targetOf('aborted'));
    await cluster.holdfast('skip', targetOf('failed-hook'), '--yes');
    const shorterGrace = JSON.stringify({ spec: inPlace({ gracePeriodSeconds: 1 }) });
    await cluster.kubectl('patch', targetOf('in-grace'), '--type=merge', '-p', shorterGrace);
    for (const pod of pods) await expect.poll(async () => lastCountOf(await node.untilRun(pod, 'Running'))).toBe(2);
    const identify = (pod: Pod) => [pod.metadata.uid, pod.metadata.deletionTimestamp, gameImageOf(pod)];
    expect((await Promise.all(pods.map(node.read))).map(identify)).toEqual(pods.map(identify));

    for (const pod of pods) node.serverOf(pod).players = 0;
    for (const stage of stages) {
      const images = stage === 'scaling-in' ? [] : ['game:2'];
      await expect.poll(async () => (await node.podsOf(stage)).map(gameImageOf)).toEqual(images);
      await cluster.waitFor(targetOf(stage), 'Ready');
    }
  }),
);
