/** What Flux does with the edits of Holdfast's controller, of its CLI and of kubectl. */
import { expect } from 'vitest';
import type { Kind } from '../plan/fixture.ts';
import { untilRelease } from '../release/fixture.ts';
import { type App, aHelmRelease, appTest, asChart, asFolder, type Flux, install, toDocuments } from './app.ts';
import {
  aCanary,
  allCanaries,
  aWholeRelease,
  CANARY,
  KINDS,
  readPodIds,
  refOf,
  untilStatus,
  untilVersions,
} from './workloads.ts';

const readGenerations = async (app: App): Promise<number[]> =>
  (await app.get(...KINDS.map(refOf))).items.map(
    ({ metadata }: { metadata: { generation: number } }) => metadata.generation,
  );

const withoutSteps = (kind: Kind) => aCanary(kind, '1', {}, { steps: [] });

const OWNERS = [
  {
    owner: 'Kustomization',
    kind: 'kustomization',
    toFiles: asFolder,
    create: (app: App, objects: object[]) => install(app, objects, { wait: true }),
  },
  {
    owner: 'HelmRelease',
    kind: 'helmrelease',
    toFiles: (objects: object[]) => asChart(toDocuments(objects)),
    async create(app: App, objects: object[]) {
      const commit = await app.commit(asChart(toDocuments(objects)));
      await app.apply(aHelmRelease({ driftDetection: { mode: 'enabled' } }));
      await app.untilReady('helmrelease', commit);
    },
  },
] as const;

export function testEdits(flux: Flux): void {
  for (const { owner, kind: fluxKind, toFiles, create } of OWNERS) {
    appTest(flux, `holdfast restart restarts each pod once under a ${owner}`, async (app) => {
      await create(app, KINDS.map(withoutSteps));
      const first = await readPodIds(app);
      for (const kind of KINDS)
        expect(await app.tryHoldfast('restart', refOf(kind))).toMatchObject({ code: 0, stderr: '' });
      const generations = await readGenerations(app);
      await untilStatus(app, 0);
      await untilVersions(app, '1,1 1,1 1,1');
      const second = await readPodIds(app);
      expect(second.filter((uid) => first.includes(uid))).toEqual([]);

      await app.reconcile(fluxKind);
      const labeled = KINDS.map(withoutSteps).map((each) => ({
        ...each,
        metadata: { ...each.metadata, labels: { team: 'a' } },
      }));
      await app.untilReady(fluxKind, await app.commit(toFiles(labeled)));
      expect(await readGenerations(app)).toEqual(generations);
      expect(await readPodIds(app)).toEqual(second);
    });

    appTest(flux, `holdfast set image warns that a ${owner} undoes it`, async (app) => {
      await create(app, allCanaries('1'));
      const results = [];
      for (const kind of KINDS) results.push(await app.tryHoldfast('set', 'image', refOf(kind), 'game=game:2'));
      await untilVersions(app, '1,2 1,2 1,2');
      await app.reconcile(fluxKind);
      await untilVersions(app, '1,1 1,1 1,1');
      for (const { stderr } of results) expect(stderr).toContain(`Flux ${owner} app manages this object`);
    });
  }

  appTest(flux, 'a paused canary is no drift, and a rollback warns that Flux starts it again', async (app) => {
    await install(app, allCanaries('1'), {});
    await untilStatus(app, 0);
    await app.untilReady('kustomization', await app.commit(asFolder(allCanaries('2'))));
    const generations = await readGenerations(app);
    await untilStatus(app, 3);
    await app.reconcile('kustomization');
    expect(await readGenerations(app)).toEqual(generations);

    const results = [];
    for (const kind of KINDS) {
      await app.holdfast('abort', refOf(kind));
      results.push(await app.tryHoldfast('rollback', refOf(kind)));
    }
    await untilStatus(app, 0);
    await untilVersions(app, '1,1 1,1 1,1');
    await app.reconcile('kustomization');
    await untilVersions(app, '1,2 1,2 1,2');
    for (const { stderr } of results) expect(stderr).toContain('Flux Kustomization app manages this object');
  });

  appTest(flux, 'the rollback of a Release needs a suspended Kustomization', async (app) => {
    await install(app, aWholeRelease('1'), {});
    await untilRelease(app, 'shards', 'ReleaseCompleted');
    await app.commit(asFolder(aWholeRelease('2')));
    await untilRelease(app, 'shards', 'PausedByStage');
    await expect(app.holdfast('rollback', 'release/shards')).rejects.toThrow('Flux or Argo CD manages');
    await app.kubectl('patch', 'kustomization/app', '--type=merge', '--patch={"spec":{"suspend":true}}');
    await app.holdfast('rollback', 'release/shards', '--gitops-suspended');
    await untilVersions(app, '1 1 1');
  });

  testKubectl(flux);
}

function testKubectl(flux: Flux): void {
  const plain = (version: string) => aCanary('Deployment', version, { metadata: {} });
  const annotate = async (app: App): Promise<string> => {
    await install(app, [plain('1')], { wait: true });
    const args = ['annotate', refOf('Deployment'), `holdfast.dev/canary=${JSON.stringify(CANARY)}`];
    return await app.kubectl(...args, '--warnings-as-errors').catch((error: Error) => error.message);
  };

  appTest(
    flux,
    'kubectl annotate warns that Flux opts the Deployment out again, which restarts no pod',
    async (app) => {
      const output = await annotate(app);
      const pods = await readPodIds(app);
      await app.reconcile('kustomization');
      expect((await app.get(refOf('Deployment'))).metadata.annotations).not.toHaveProperty(['holdfast.dev/canary']);
      expect(await readPodIds(app)).toEqual(pods);
      expect(output).toContain('Flux removes');
    },
  );

  appTest(flux, 'a commit after kubectl annotate reaches all pods without steps', async (app) => {
    await annotate(app);
    await app.untilReady('kustomization', await app.commit(asFolder([plain('2')])));
    await untilVersions(app, '2,2');
  });

  appTest(flux, 'the plan predicts which edits of kubectl Flux removes', async (app) => {
    const merged = { annotations: { 'kustomize.toolkit.fluxcd.io/ssa': 'Merge' } };
    const objects = [withoutSteps('GameDeployment'), withoutSteps('GameStatefulSet')];
    Object.assign(objects[1]!.metadata, merged);
    await install(app, objects, { wait: true });
    const kinds = KINDS.slice(0, 2);
    const edit = [{ op: 'add', path: '/spec/template/spec/containers/0/env', value: [{ name: 'DEBUG', value: '1' }] }];
    for (const kind of kinds) await app.kubectl('patch', refOf(kind), '--type=json', `--patch=${JSON.stringify(edit)}`);
    await untilStatus(app, 0, kinds);

    const plan = await app.plan(objects);
    expect(plan.objects.map(({ workload }) => workload?.totals.recreate)).toEqual([2, 0]);
    const before = await readPodIds(app);
    await app.reconcile('kustomization');
    await untilVersions(app, '1,1 1,1');
    expect((await readPodIds(app)).filter((uid) => !before.includes(uid))).toHaveLength(2);
    expect((await app.get(refOf('GameStatefulSet'))).spec.template.spec.containers[0].env).toHaveLength(1);
  });
}
