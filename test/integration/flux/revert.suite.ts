/** A revert takes effect while Flux waits for a rollout. */
import { expect } from 'vitest';
import { aPassingHook } from '../plan/fixture.ts';
import { aRelease, ringStage, untilRelease } from '../release/fixture.ts';
import {
  type App,
  aHelmRelease,
  aKustomization,
  appTest,
  asChart,
  asFolder,
  type Files,
  type Flux,
  ON_UNPATCHED_FLUX,
  toDocuments,
  until,
} from './app.ts';
import {
  aCanary,
  allCanaries,
  aWholeRelease,
  readVersions,
  refOf,
  theMembers,
  UNSCHEDULABLE,
  untilStatus,
  untilVersions,
} from './workloads.ts';

type Manifest = { apiVersion: string; kind: string; metadata: { name: string } };

interface Delivery {
  kind: 'kustomization' | 'helmrelease';
  waits: boolean;
  create(namespace: string, objects: Manifest[], metadata?: object): object;
  toFiles(objects: object[]): Files;
}

const WAITING: Delivery = {
  kind: 'kustomization',
  waits: true,
  create: (namespace, _, metadata) => aKustomization(namespace, { wait: true }, metadata),
  toFiles: asFolder,
};

const HELM_RELEASE: Delivery = {
  kind: 'helmrelease',
  waits: true,
  create: (_namespace, _, metadata) => aHelmRelease({}, metadata),
  toFiles: (objects) => asChart(toDocuments(objects)),
};

const CHART_OF_VALUES = { spec: { sourceRef: { kind: 'GitRepository', name: 'app' }, chart: 'chart' } };

const DELIVERIES: Record<string, Delivery> = {
  'a Kustomization': { ...WAITING, waits: false, create: (namespace) => aKustomization(namespace) },
  'a Kustomization with wait': WAITING,
  'a Kustomization with healthChecks': {
    ...WAITING,
    create: (namespace, objects) =>
      aKustomization(namespace, {
        healthChecks: objects.map(({ apiVersion, kind, metadata: { name } }) => ({
          apiVersion,
          kind,
          name,
          namespace,
        })),
      }),
  },
  'a HelmRelease': HELM_RELEASE,
  'the values of a HelmRelease, in a Kustomization with wait': {
    ...WAITING,
    toFiles: (objects) => ({
      ...asChart('{{- range .Values.objects }}\n---\n{{ toYaml . }}\n{{- end }}\n'),
      ...asFolder([aHelmRelease({ chart: CHART_OF_VALUES, values: { objects } })]),
    }),
  },
};

/** Installs version 1, and commits version 2. */
async function ship(app: App, delivery: Delivery, objectsOf: (version: string) => Manifest[], metadata?: object) {
  const first = await app.commit(delivery.toFiles(objectsOf('1')));
  await app.apply(delivery.create(app.namespace, objectsOf('1'), metadata));
  await app.untilReady(delivery.kind, first);
  for (const { kind, metadata } of objectsOf('1').filter((each) => each.kind !== 'HookTemplate'))
    await app.holdfast('status', `${kind.toLowerCase()}/${metadata.name}`);
  return await app.commit(delivery.toFiles(objectsOf('2')));
}

export function testCanaryReverts(flux: Flux): void {
  for (const [name, delivery] of Object.entries(DELIVERIES)) {
    const { kind, waits } = delivery;

    appTest(flux, `a revert ends paused canaries under ${name}`, async (app) => {
      const bad = await ship(app, delivery, allCanaries);
      await untilVersions(app, '1,2 1,2 1,2');
      await untilStatus(app, 3);
      await app.untilReady(kind, bad, waits ? 'Unknown' : 'True');

      await app.untilReady(kind, await app.revert());
      await untilVersions(app, '1,1 1,1 1,1');
      await untilStatus(app, 0);
    });
  }
}

export function testReverts(flux: Flux): void {
  for (const [name, delivery] of Object.entries(DELIVERIES)) {
    const { kind, waits } = delivery;

    appTest(flux, `a revert ends a paused Release under ${name}`, async (app) => {
      const bad = await ship(app, delivery, aWholeRelease);
      await untilRelease(app, 'shards', 'PausedByStage');
      expect(await readVersions(app)).toBe('2 1 1');
      await app.untilReady(kind, bad, waits ? 'Unknown' : 'True');

      await app.untilReady(kind, await app.revert());
      await untilVersions(app, '1 1 1');
      await untilRelease(app, 'shards', 'ReleaseCompleted');
    });
  }

  appTest(flux, 'a revert ends a timed pause, a wait for a pod and a hook', async (app) => {
    const hook = aPassingHook('slow');
    Object.assign(hook.spec.metrics[0]!, { initialDelay: '10h' });
    const afterOnePod = (step: object) => ({ steps: [{ partition: 1 }, step] });
    await ship(app, WAITING, (version) => [
      hook,
      aCanary('GameDeployment', version, {}, afterOnePod({ pause: { duration: 36_000 } })),
      aCanary('GameStatefulSet', version, version === '2' ? UNSCHEDULABLE : {}),
      aCanary('Deployment', version, {}, afterOnePod({ hook: { templateName: 'slow' } })),
    ]);
    await untilVersions(app, '1,2 1,2 1,2');
    await app.waitFor(refOf('GameDeployment'), 'Paused');
    await until(async () => expect((await app.get('hookruns')).items).toHaveLength(1));

    await app.untilReady('kustomization', await app.revert());
    await untilVersions(app, '1,1 1,1 1,1');
  });

  appTest(flux, 'a revert ends the wait of a Release for its window', async (app) => {
    const start = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
    const days = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];
    const stages = [ringStage('test'), ringStage('live', { windows: [{ days, start, minutes: 60, timeZone: 'UTC' }] })];
    await ship(app, WAITING, (version) => [aRelease('shards', version, stages), ...theMembers(version)]);
    await untilRelease(app, 'shards', 'WaitingForWindow', 'live');
    expect(await readVersions(app)).toBe('2 1 1');

    await app.untilReady('kustomization', await app.revert());
    await untilVersions(app, '1 1 1');
  });

  for (const delivery of [WAITING, HELM_RELEASE]) {
    appTest(flux, `without the patch, a ${delivery.kind} ignores a revert until the canary has ended`, async (app) => {
      const kind = 'GameDeployment';
      await ship(app, delivery, (version) => [aCanary(kind, version)], { labels: ON_UNPATCHED_FLUX });
      await untilVersions(app, '1,2');
      await untilStatus(app, 3, [kind]);
      const revert = await app.revert();
      // Stands for the end of a timed pause.
      await app.holdfast('resume', refOf(kind));

      await app.untilReady(delivery.kind, revert);
      await untilVersions(app, '1,1');
      // Version 2 had reached every pod, and the revert was a rollback.
      expect(await app.holdfast('history', refOf(kind))).toMatch(
        / Completed .*game:2\n.* Completed +rollback .*game:1/,
      );
    });
  }
}
