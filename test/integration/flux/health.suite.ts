/** What Flux reports while it waits for Holdfast's kinds, and what its timeouts do. */
import { expect } from 'vitest';
import { aPassingHook } from '../plan/fixture.ts';
import { untilRelease } from '../release/fixture.ts';
import {
  type App,
  aHelmRelease,
  aKustomization,
  appTest,
  asChart,
  asFolder,
  type Flux,
  type FluxKind,
  install,
  ON_UNPATCHED_FLUX,
  toDocuments,
  until,
} from './app.ts';
import { exampleWith } from './guide.ts';
import {
  aCanary,
  allCanaries,
  aWholeRelease,
  KINDS,
  nameOf,
  readPodIds,
  readVersions,
  refOf,
  theMembers,
  theRelease,
  UNSCHEDULABLE,
  untilReason,
  untilStatus,
  untilVersions,
} from './workloads.ts';

export function testHealth(flux: Flux): void {
  appTest(flux, 'a Kustomization becomes ready only after the last canary is resumed', async (app) => {
    await install(app, allCanaries('1'), { wait: true });
    const commit = await app.commit(asFolder(allCanaries('2')));
    await untilVersions(app, '1,2 1,2 1,2');
    await untilStatus(app, 3);
    for (const kind of KINDS) {
      await app.untilReady('kustomization', commit, 'Unknown');
      await app.holdfast('resume', refOf(kind));
    }
    await app.untilReady('kustomization', commit);
    await untilStatus(app, 0);
    await untilVersions(app, '2,2 2,2 2,2');
  });

  for (const kind of KINDS) {
    appTest(flux, `an aborted ${kind} fails its Kustomization, and stays aborted until the revert`, async (app) => {
      await install(app, [aCanary(kind, '1')], { wait: true });
      const bad = await app.commit(asFolder([aCanary(kind, '2')]));
      await untilVersions(app, '1,2');
      await untilStatus(app, 3, [kind]);
      await app.holdfast('abort', refOf(kind));
      await untilFailed(app, bad, `${kind}/${app.namespace}/${nameOf(kind)}`);
      await untilVersions(app, '1,1');

      await app.reconcile('kustomization');
      await untilStatus(app, 4, [kind]);
      expect(await readVersions(app)).toBe('1,1');
      await app.untilReady('kustomization', await app.revert());
    });

    appTest(flux, `a ${kind} that misses its deadline fails its Kustomization`, async (app) => {
      await install(app, [aCanary(kind, '1')], { wait: true });
      const stuck = aCanary(kind, '2', { ...UNSCHEDULABLE, spec: { progressDeadlineSeconds: 2 } });
      await untilFailed(app, await app.commit(asFolder([stuck])), `${kind}/${app.namespace}/${nameOf(kind)}`);
    });
  }

  testOtherKinds(flux);
  testReleases(flux);
  testHelmTimeouts(flux);
}

async function untilFailed(app: App, commit: string, object: string, kind: FluxKind = 'kustomization'): Promise<void> {
  await until(async () =>
    expect(await app.untilReady(kind, commit, 'False')).toContain(`stalled resources: [${object}`),
  );
}

function testOtherKinds(flux: Flux): void {
  const anObject = (group: string, kind: string, spec: object) => ({
    apiVersion: `${group}/v1alpha1`,
    kind,
    metadata: { name: 'app' },
    spec,
  });

  appTest(flux, 'a HookTemplate, an ImageLoader and a Notifier are healthy once they work', async (app) => {
    const objects = [
      aPassingHook('check'),
      anObject('tkex.tencent.com', 'ImageLoader', {
        images: ['game:2'],
      }),
      anObject('holdfast.dev', 'Notifier', { format: 'Slack', secretName: 'webhook' }),
    ];
    await app.commit(asFolder(objects));
    await app.apply(aKustomization(app.namespace, { wait: true }));
    await until(() => app.get('notifier/app'));
    await app.waitFor('notifier/app', 'Ready=False');
    expect((await app.readFlux('kustomization')).status.lastAppliedRevision).toBeUndefined();

    // Nothing in this namespace causes a notification.
    const stringData = { url: (await app.readFlux('gitrepository')).spec.url };
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'webhook' }, stringData };
    await app.untilReady('kustomization', await app.commit(asFolder([...objects, secret])));
    await app.waitFor('notifier/app', 'Ready');
    await app.waitFor('imageloader/app', 'Ready');
  });

  appTest(flux, 'a backup schedule that can never run fails its Kustomization', async (app) => {
    const spec = { repository: 'offsite', cron: '0 4 * * *', timeZone: 'Europe/Atlantis' };
    const commit = await app.commit(asFolder([anObject('compute.holdfast.dev', 'ComputeBackupSchedule', spec)]));
    await app.apply(aKustomization(app.namespace, { wait: true }));
    await untilFailed(app, commit, 'ComputeBackupSchedule');
  });
}

function testReleases(flux: Flux): void {
  appTest(flux, 'a Kustomization with a Release and its members follows the Release', async (app) => {
    await install(app, aWholeRelease('1'), { wait: true });
    const commit = await app.commit(asFolder(aWholeRelease('2')));
    await untilRelease(app, 'shards', 'PausedByStage');
    await app.untilReady('kustomization', commit, 'Unknown');
    await app.holdfast('abort', 'release/shards');
    await untilFailed(app, commit, '');

    const fix = await app.commit(asFolder(aWholeRelease('3')));
    await untilVersions(app, '3 1 1');
    await untilRelease(app, 'shards', 'PausedByStage');
    await app.holdfast('resume', 'release/shards', '--version=3');
    await app.untilReady('kustomization', fix);
    await untilVersions(app, '3 3 3');
  });

  const filesOf = (version: string) => ({
    'members/all.yaml': toDocuments(theMembers(version)),
    'app/all.yaml': toDocuments([theRelease(version)]),
  });
  for (const [first, second] of [
    ['members', 'app'],
    ['app', 'members'],
  ] as const) {
    const subject =
      first === 'members' ? 'a Release that depends on its members' : 'members that depend on their Release';
    const create = (app: App, name: string, spec: object) =>
      app.apply(aKustomization(app.namespace, { path: name, ...spec }, { name }));
    const installApart = async (app: App): Promise<void> => {
      const commit = await app.commit(filesOf('1'));
      await create(app, first, {});
      await create(app, second, { wait: true, dependsOn: [{ name: first }] });
      await app.untilReady('kustomization', commit, 'True', second);
      await untilRelease(app, 'shards', 'ReleaseCompleted');
    };

    appTest(flux, `a version and its revert reach ${subject}`, async (app) => {
      await installApart(app);
      await app.commit(filesOf('2'));
      await untilRelease(app, 'shards', 'PausedByStage');
      await app.untilReady('kustomization', await app.revert(), 'True', second);
      await untilVersions(app, '1 1 1');
    });

    appTest(flux, `no version reaches ${subject} with wait`, async (app) => {
      await installApart(app);
      await create(app, first, { wait: true });
      const commit = await app.commit(filesOf('2'));
      const [early, late] =
        first === 'app' ? ['release/shards', refOf('Deployment')] : [refOf('Deployment'), 'release/shards'];
      const readVersion = async (ref: string) => {
        const { metadata, spec } = await app.get(ref);
        return spec.version ?? metadata.annotations['holdfast.dev/version'];
      };
      await until(async () => expect(await readVersion(early)).toBe('2'));
      if (first === 'app') await untilRelease(app, 'shards', 'VersionMismatch');
      else await untilStatus(app, 3);
      await app.untilReady('kustomization', commit, 'Unknown', first);
      await untilReason(app, `kustomization/${second}`, 'DependencyNotReady');
      expect(await readVersion(late)).toBe('1');
    });
  }
}

function testHelmTimeouts(flux: Flux): void {
  const REMEDIATION = { remediation: { retries: 0, remediateLastFailure: true } };
  const upgrade = async (app: App, objectsOf: (version: string) => object[], settings: object, labels?: object) => {
    const first = await app.commit(asChart(toDocuments(objectsOf('1'))));
    const spec = { upgrade: { timeout: '12s', ...settings }, driftDetection: { mode: 'enabled' } };
    await app.apply(aHelmRelease(spec, { labels }));
    await app.untilReady('helmrelease', first);
    return await app.commit(asChart(toDocuments(objectsOf('2'))));
  };
  const oneCanary = (version: string) => [aCanary('GameDeployment', version)];

  appTest(flux, 'without the patch, a HelmRelease that times out at a pause stays failed', async (app) => {
    const commit = await upgrade(app, oneCanary, {}, ON_UNPATCHED_FLUX);
    await untilReason(app, 'helmrelease/app', 'UpgradeFailed');
    await untilStatus(app, 3, ['GameDeployment']);
    await app.holdfast('resume', refOf('GameDeployment'));
    await untilStatus(app, 0, ['GameDeployment']);
    await app.reconcile('helmrelease');
    await app.untilReady('helmrelease', commit, 'False');
  });

  for (const [name, strategy, labels] of [
    ['without the patch', undefined, ON_UNPATCHED_FLUX],
    ['with RemediateOnFailure', { name: 'RemediateOnFailure' }, undefined],
  ] as const) {
    appTest(flux, `${name}, a timeout undoes a healthy Release`, async (app) => {
      await upgrade(app, aWholeRelease, { ...REMEDIATION, strategy }, labels);
      await app.waitFor('helmrelease/app', 'Remediated');
      expect((await untilRelease(app, 'shards', 'ReleaseCompleted')).spec.version).toBe('1');
    });
  }

  appTest(flux, 'a HelmRelease outlasts held members, and rolls nothing back', async (app) => {
    const commit = await upgrade(app, aWholeRelease, REMEDIATION);
    await untilReason(app, 'helmrelease/app', 'UpgradeFailed');
    await untilRelease(app, 'shards', 'PausedByStage');
    await app.reconcile('helmrelease');
    expect(await readVersions(app)).toBe('2 1 1');

    await app.holdfast('resume', 'release/shards', '--version=2');
    await untilRelease(app, 'shards', 'ReleaseCompleted');
    await until(async () => {
      await app.reconcile('helmrelease');
      expect((await app.readFlux('helmrelease')).status.history[0].status).toBe('deployed');
    });
    await app.untilReady('helmrelease', commit);
    await untilVersions(app, '2 2 2');
  });

  appTest(flux, 'an abort fails a HelmRelease, whose retry starts no rollout', async (app) => {
    const commit = await upgrade(app, oneCanary, { timeout: '10h' });
    await untilVersions(app, '1,2');
    await untilStatus(app, 3, ['GameDeployment']);
    await app.holdfast('abort', refOf('GameDeployment'));
    await untilFailed(app, commit, `GameDeployment/${app.namespace}/gamedeployment`, 'helmrelease');
    await untilVersions(app, '1,1');
    const pods = await readPodIds(app);

    const { version } = (await app.readFlux('helmrelease')).status.history[0];
    await app.reconcile('helmrelease');
    await until(async () =>
      expect((await app.readFlux('helmrelease')).status.history[0].version).toBeGreaterThan(version),
    );
    await untilStatus(app, 4, ['GameDeployment']);
    await app.untilReady('helmrelease', await app.revert());
    expect(await readPodIds(app)).toEqual(pods);
  });

  appTest(flux, 'with disableWait, held members cause no rollback and no drift', async (app) => {
    const settings = { ...REMEDIATION, ...exampleWith('disableWait').spec.upgrade };
    const commit = await upgrade(app, aWholeRelease, settings);
    await app.untilReady('helmrelease', commit);
    await untilRelease(app, 'shards', 'PausedByStage');
    await app.expectNoDrift();
    expect(await readVersions(app)).toBe('2 1 1');

    await app.holdfast('resume', 'release/shards', '--version=2');
    await untilRelease(app, 'shards', 'ReleaseCompleted');
    await app.expectNoDrift();
    await untilVersions(app, '2 2 2');
    expect((await app.readFlux('helmrelease')).status.history[0].version).toBe(2);
  });
}
