/** Each prediction about a Release is followed by the apply, to see that the controller agrees. */
import { expect, test } from 'vitest';
import type { ApplyPlan } from '../../../apps/client/plan/types.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import { aManifest, planAll } from './fixture.ts';

const cluster = useSharedOperator('releases,gamedeployments,deployments,pods');

const blockersOf = ({ objects, blockers }: ApplyPlan) => [
  ...objects.flatMap((each) => each.blockers),
  ...blockers.map(({ message }) => message),
];

async function plan(...items: object[]) {
  const server = await planAll(cluster, listOf(items));
  expect(server.objects.flatMap(({ error }) => error ?? [])).toEqual([]);
  expect(blockersOf(await planAll(cluster, listOf(items), { dryRun: 'client' }))).toEqual(blockersOf(server));
  return server;
}

test.concurrent.for(['GameDeployment', 'Deployment'] as const)(
  'edits, returns and a rollback of a %s',
  async (kind) => {
    const release = kind.toLowerCase();
    const canary = { steps: [{ pause: { duration: 1 } }] };
    const member = (ring: string, version: string, image = version, name = ring) => {
      const spec = kind === 'Deployment' ? {} : { updateStrategy: { canary } };
      const object = aMember(`${release}-${name}`, { release, ring, version: image, kind, spec });
      object.metadata.annotations['holdfast.dev/version'] = version;
      if (kind === 'Deployment') object.metadata.annotations['holdfast.dev/canary'] = JSON.stringify(canary);
      return object;
    };
    const stages = [ringStage('test', { pause: {} }), ringStage('live')];
    const all = (version: string) => [
      aRelease(release, version, stages),
      member('test', version),
      member('live', version),
    ];
    const applyUntil = async (items: object[], reason: string) => {
      await cluster.apply(listOf(items));
      return await untilRelease(cluster, release, reason);
    };
    expect(blockersOf(await plan(...all('1')))).toEqual([]);
    await applyUntil(all('1'), 'ReleaseCompleted');
    expect(blockersOf(await plan(member('test', '1', 'fix')))).toEqual([
      expect.stringContaining('needs a new version'),
    ]);

    const grown = await plan(...all('2'), member('live', '2', '2', 'added'));
    expect(blockersOf(grown)).toEqual([]);
    expect(grown.objects.map(({ warnings }) => warnings)).toEqual([[], [], [], [expect.stringContaining('at once')]]);
    await applyUntil(all('2'), 'PausedByStage');

    expect(blockersOf(await plan(member('test', '2', '1')))).toEqual([expect.stringContaining('halts')]);
    const idle = member('test', '2');
    idle.spec.replicas = 0;
    expect(blockersOf(await plan(idle))).toEqual([expect.stringContaining('No available pod of stage test')]);
    expect((await plan(...all('1'))).objects[0]?.release?.rollback).toBe(true);
    expect(blockersOf(await plan(member('live', '2', 'fix')))).toEqual([
      expect.stringContaining('needs a new version'),
    ]);
    await applyUntil([member('live', '2', 'fix')], 'NewVersionNeeded');
    expect(blockersOf(await plan(...all('2')))).toEqual([]);
    await applyUntil(all('2'), 'PausedByStage');
    await cluster.holdfast('resume', `release/${release}`);
    await untilRelease(cluster, release, 'ReleaseCompleted');

    const back = await plan(...all('1'));
    expect(blockersOf(back)).toEqual([]);
    expect(back.objects[0]?.release).toMatchObject({
      rollback: true,
      stages: [{ name: 'live' }, { pause: undefined }],
    });
    expect(back.objects[2]?.workload?.steps).toMatchObject([{ waitsFor: ['Release'] }, { pods: [{ count: 1 }] }]);
    expect(blockersOf(await plan(member('test', '2', '1')))).toEqual([expect.stringContaining('halts')]);
    await applyUntil([member('test', '2', '1')], 'MemberReverted');
    expect((await applyUntil(all('1'), 'ReleaseCompleted')).status?.rollback).toBe(true);
  },
);

test.concurrent('names the misconfigured workloads of the namespace and of the input, but not those of another Release', async () => {
  const member = (name: string, release: string) => aMember(name, { release, ring: 'live', version: '1' });
  const ofKind = (kind: string, name: string, release: string) => ({
    ...aManifest(name, { kind: 'Deployment', metadata: { labels: { 'holdfast.dev/release': release } } }),
    kind,
  });
  await cluster.apply(
    listOf([member('typo', 'shrads'), ofKind('StatefulSet', 'db', 'shards'), ofKind('StatefulSet', 'far', 'asia')]),
  );
  const { blockers } = await plan(
    aRelease('shards', '1', [ringStage('live')]),
    member('fine', 'shards'),
    ofKind('DaemonSet', 'agent', 'shards'),
  );
  expect(blockers.map(({ name }) => name)).toEqual(['typo', 'db', 'agent']);
  expect(blockersOf(await plan(aManifest('unrelated')))).toEqual([]);
});
