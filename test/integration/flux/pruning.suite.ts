/** What Flux deletes when a commit no longer has it. */
import { expect } from 'vitest';
import { toYaml } from '../../../apps/client/yaml.ts';
import { LIVE_CONFIG_MAPS_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aConfigMap, aVm } from '../plan/fixture.ts';
import {
  type App,
  aHelmRelease,
  aKustomization,
  appTest,
  asChart,
  asFolder,
  type Flux,
  install,
  toDocuments,
  until,
} from './app.ts';
import { exampleWith } from './guide.ts';
import { aCanary, refOf, untilVersions } from './workloads.ts';

const listNames = async (app: App, kind: string): Promise<string[]> =>
  (await app.kubectl('get', kind, '--output=name')).split('\n').filter((name) => name && !name.includes('kube-root'));

/** The claims that are not being deleted, by UID. */
const readClaims = async (app: App): Promise<string[]> =>
  (await app.get('persistentvolumeclaims')).items.flatMap(({ metadata }: { metadata: Record<string, string> }) =>
    metadata.deletionTimestamp ? [] : [metadata.uid],
  );

export function testPruning(flux: Flux): void {
  testClaims(flux);
  testConfigMaps(flux);

  appTest(flux, 'the plan names the objects that Flux prunes', async (app) => {
    const option = (key: string, value: string) => ({ annotations: { [`kustomize.toolkit.fluxcd.io/${key}`]: value } });
    const kept = aConfigMap('kept');
    const dropped = [
      aCanary('GameDeployment', '1'),
      aConfigMap('plain'),
      aConfigMap('prune', {}, option('prune', 'disabled')),
    ];
    await install(app, [kept, ...dropped, aConfigMap('reconcile'), aConfigMap('ssa')], { wait: true });
    await app.kubectl('annotate', 'configmap/reconcile', 'kustomize.toolkit.fluxcd.io/reconcile=disabled');
    await app.kubectl('annotate', 'configmap/ssa', 'kustomize.toolkit.fluxcd.io/ssa=Ignore');

    const { deletions } = await app.plan([kept]);
    expect(deletions.map(({ name }) => name).sort()).toEqual(['gamedeployment', 'plain']);
    await app.untilReady('kustomization', await app.commit(asFolder([kept])));
    expect(await listNames(app, 'configmaps')).toEqual(
      ['kept', 'prune', 'reconcile', 'ssa'].map((name) => `configmap/${name}`),
    );
    await until(async () => expect(await listNames(app, 'gamedeployments')).toEqual([]));
  });
}

function testClaims(flux: Flux): void {
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const labels = { app: 'gamestatefulset', 'app.kubernetes.io/instance': 'app' };
  const arena = (version: string) =>
    aCanary('GameStatefulSet', version, {
      podMetadata: { labels },
      spec: { selector: { matchLabels: labels }, volumeClaimTemplates: [{ metadata: { name: 'saves' }, spec: claim }] },
    });
  const vm = (spec: object = {}) =>
    aVm('db', { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 }, deletionPolicy: 'Retain', ...spec });

  for (const kind of ['kustomization', 'helmrelease'] as const) {
    appTest(flux, `a ${kind} prunes no claim of a GameStatefulSet or a VM`, async (app) => {
      const commit = (objects: object[]) => {
        const all = [aConfigMap('other'), ...objects];
        return app.commit(kind === 'kustomization' ? asFolder(all) : asChart(toDocuments(all)));
      };
      for (const name of ['a', 'b', 'c']) await app.apply(aVolume(`${app.namespace}-${name}`));
      const first = await commit([arena('1'), vm()]);
      const { spec } = exampleWith('healthCheckExprs');
      await app.apply(
        kind === 'kustomization' ? aKustomization(app.namespace, { wait: true, ...spec }) : aHelmRelease(spec),
      );
      await app.untilReady(kind, first);
      expect((await app.get('computenode/db')).status.phase).toBe('Running');
      const claims = await readClaims(app);
      expect(claims).toHaveLength(3);

      await commit([arena('2'), vm()]);
      await untilVersions(app, '1,2');
      await app.untilReady(kind, await app.revert());
      await app.untilReady(kind, await commit([arena('1'), vm({ powerState: 'Stopped' })]));
      expect((await app.get('computenode/db')).status.phase).toBe('Stopped');
      await app.untilReady(kind, await commit([]));
      await until(async () => expect(await listNames(app, 'gamestatefulsets,computenodes,pods')).toEqual([]));
      expect(await readClaims(app)).toEqual(claims);
    });
  }
}

const aVolume = (name: string) => ({
  ...{ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name } },
  spec: { accessModes: ['ReadWriteOnce'], capacity: { storage: '10Gi' }, hostPath: { path: `/${name}` } },
});

function testConfigMaps(flux: Flux): void {
  // Otherwise the pods read copies, which Flux does not prune.
  const metadata = { annotations: { [LIVE_CONFIG_MAPS_ANNOTATION]: '*' } };
  const usingConfig = (name: string) =>
    aCanary('GameDeployment', '1', { metadata, container: { envFrom: [{ configMapRef: { name } }] } });
  /** Whether each pod's ConfigMap exists after an abort. */
  const abortAndCheck = async (app: App): Promise<boolean[]> => {
    await app.waitFor(refOf('GameDeployment'), 'Paused');
    await app.holdfast('abort', refOf('GameDeployment'));
    const readUsed = async (): Promise<string[]> =>
      (await app.get('pods')).items.map((pod: Pod) => JSON.stringify(pod.spec).match(/"(settings[^"]*)"/)?.[1]);
    await until(async () => expect((await readUsed()).join()).toMatch(/^(.+),\1$/));
    const names = await listNames(app, 'configmaps');
    return (await readUsed()).map((name) => names.includes(`configmap/${name}`));
  };

  for (const isKept of [false, true]) {
    const name = isKept ? "the guide's kustomization keeps" : 'by default, Flux prunes';
    appTest(flux, `${name} the ConfigMap of the stable revision`, async (app) => {
      const filesOf = (level: number) => ({
        ...asFolder([usingConfig('settings')]),
        'app/names.yaml': toYaml(exampleWith('nameReference')),
        'app/kustomization.yaml': toYaml({
          resources: ['all.yaml'],
          configurations: ['names.yaml'],
          configMapGenerator: [{ name: 'settings', literals: [`LEVEL=${level}`] }],
          ...(isKept && exampleWith('generatorOptions')),
        }),
      });
      const first = await app.commit(filesOf(1));
      await app.apply(aKustomization(app.namespace, { wait: true }));
      await app.untilReady('kustomization', first);
      await app.commit(filesOf(2));
      expect(await abortAndCheck(app)).toEqual([isKept, isKept]);
    });
  }

  appTest(flux, 'a HelmRelease keeps a ConfigMap with resource-policy: keep', async (app) => {
    const keep = { annotations: { 'helm.sh/resource-policy': 'keep' } };
    const chartOf = (name: string) => asChart(toDocuments([aConfigMap(name, {}, keep), usingConfig(name)]));
    const first = await app.commit(chartOf('settings-1'));
    await app.apply(aHelmRelease());
    await app.untilReady('helmrelease', first);
    await app.commit(chartOf('settings-2'));
    expect(await abortAndCheck(app)).toEqual([true, true]);
    await app.untilReady('helmrelease', await app.revert());
  });

  appTest(flux, 'the plan refuses a commit that prunes the ConfigMap of the stable revision', async (app) => {
    const objectsOf = (name: string) => [aConfigMap(name), usingConfig(name)];
    await install(app, objectsOf('settings-1'), { wait: true });
    expect(JSON.stringify(await app.plan(objectsOf('settings-2')))).toContain('The apply deletes configmap/settings-1');
  });
}
