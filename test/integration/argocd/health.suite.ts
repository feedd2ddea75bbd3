/** The health of each kind, as the running Argo CD shows it. argocd.test.ts covers every rule of the scripts. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Condition } from '../../../crds/kubernetes.ts';
import { run } from '../../../tools/devstack/run.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { backupAt, nightly, offsite } from '../../support/fixtures/backup-schedules.ts';
import { makeComputeCluster, makeComputeNode, makeHookTemplate } from '../crds/objects.ts';
import { untilRelease } from '../release/fixture.ts';
import { type ArgoCdFixture, createApplication, type TestApplication } from './application.ts';
import { aConfigMap, aLobby, aPostSyncHook, aReleaseWithMembers, aWeb, inWave } from './manifests.ts';

export function testHealth(argo: ArgoCdFixture) {
  testWorkloads(argo);
  testDeployments(argo);
  testReleases(argo);
  testOtherKinds(argo);
  testVmKinds(argo);
}

/** Succeeds if the pod `judged` is in this phase. */
const phaseCheck = (namespace: string, value: string) => ({
  args: [
    { name: 'PodName', value: 'judged' },
    { name: 'PodNamespace', value: namespace },
  ],
  metrics: [
    { name: 'phase', provider: { kubernetes: { function: 'get', fields: [{ path: 'status.phase', value }] } } },
  ],
});

const gameObject = (kind: string, name: string, spec: object) => ({
  apiVersion: 'tkex.tencent.com/v1alpha1',
  ...{ kind, metadata: { name }, spec },
});

const JUDGED = {
  ...{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'judged' } },
  spec: { containers: [{ name: 'game', image: 'game:1' }] },
};

function testWorkloads(argo: ArgoCdFixture) {
  test.for(['GameDeployment', 'GameStatefulSet', 'Deployment'])('a %s through its steps', async (kind) => {
    const app = await createApplication(argo, `health-${kind.toLowerCase()}`);
    const steps = [{ partition: 1 }, { pause: {} }, { pause: { duration: '1h' } }, { hook: { templateName: 'check' } }];
    const manifests = (version: string) => [
      kind === 'Deployment'
        ? aWeb(version, { steps })
        : { ...aLobby(version, steps, kind === 'GameStatefulSet' ? { serviceName: 'lobby' } : {}), kind },
      gameObject('HookTemplate', 'check', phaseCheck(app.name, 'Failed')),
      JUDGED,
      aPostSyncHook(version),
    ];
    const resource = `${kind}/${kind === 'Deployment' ? 'web' : 'lobby'}`;
    const command = (verb: string, ...flags: string[]) => app.holdfast(verb, resource.toLowerCase(), ...flags);
    await app.isHealthyAt(await app.commit(manifests('1')));
    const revision = await app.commit(manifests('2'));
    await app.hasHealth(resource, 'Suspended');
    await command('resume');
    await app.hasHealth(resource, 'Progressing');
    await command('resume');
    await app.hasHealth(resource, 'Degraded');
    expect((await app.get('configmap/announced')).data.version).toBe('1');
    await command('skip', '--yes');
    await app.isHealthyAt(revision);
    expect((await app.get('configmap/announced')).data.version).toBe('2');
  });

  test('a workload that keeps its partition holds back later waves', async () => {
    const app = await createApplication(argo, 'health-partition');
    const updateStrategy = { type: 'InplaceUpdate', partition: 1 };
    const manifests = (version: string) => [
      aLobby(version, [], { updateStrategy }),
      inWave(1, aConfigMap('later', { version })),
    ];
    await app.isHealthyAt(await app.commit(manifests('1')));
    const revision = await app.commit(manifests('2'));
    await app.hasHealth('GameDeployment/lobby', 'Suspended');
    await app.hasSync(revision, 'Running');
    expect((await app.get('configmap/later')).data.version).toBe('1');
  });
}

function testDeployments(argo: ArgoCdFixture) {
  /** The verdict of an Argo CD without Holdfast's scripts. */
  async function readBuiltInHealth(app: TestApplication) {
    const dir = mkdtempSync(join(argo.stack.dir, 'health-'));
    const [object, config] = [join(dir, 'web.json'), join(dir, 'argocd-cm.json')];
    writeFileSync(object, JSON.stringify(await app.get('deployment/web')));
    writeFileSync(config, JSON.stringify(aConfigMap('argocd-cm')));
    const args = ['admin', 'settings', 'resource-overrides', 'health', object, `--argocd-cm-path=${config}`];
    return await run(join(argo.stack.dir, 'argocd', 'bin', 'argocd'), args, { env: { HOME: dir } });
  }

  test.for([
    { name: 'complete', web: aWeb('1'), health: 'Healthy' },
    { name: 'paused', web: aWeb('1', undefined, { paused: true }), health: 'Suspended' },
    { name: 'late', web: aWeb('404', undefined, { progressDeadlineSeconds: 1 }), health: 'Degraded' },
  ])('a $name Deployment that Holdfast does not manage gets the built-in result', async ({ name, web, health }) => {
    const app = await createApplication(argo, `native-${name}`);
    await app.commit([web]);
    await app.hasHealth('Deployment/web', health);
    expect(await readBuiltInHealth(app)).toContain(`STATUS: ${health}`);
  });
}

const inNamespace = (namespace: string, object: { metadata: object }) => ({
  ...object,
  metadata: { ...object.metadata, namespace },
});

/** Compares the message too, because a status that is older than the spec is also Progressing. */
async function isPausedByRelease(app: TestApplication, name: string) {
  await eventually(`Argo CD shows that ${name} waits for its Release`, async () => {
    const { conditions = [] } = (await app.get(`gamedeployment/${name}`)).status ?? {};
    const ready = (conditions as Condition[]).find(({ type }) => type === 'Ready');
    const { health } = (await app.tree()).find((node) => node.kind === 'GameDeployment' && node.name === name) ?? {};
    return ready?.reason === 'PausedByRelease' && health?.status === 'Progressing' && health.message === ready.message;
  });
}

function testReleases(argo: ArgoCdFixture) {
  const announced = async (app: TestApplication) => (await app.get('configmap/announced')).data.version;
  const inWaves = ([first = 0, second = 0, last = 0]: number[], version: string, stage?: object) => {
    const { release, test, live } = aReleaseWithMembers(version, stage);
    return [inWave(first, test), inWave(second, live), inWave(last, release), aPostSyncHook(version)];
  };

  test('PostSync hooks wait for a whole Release in one wave', async () => {
    const app = await createApplication(argo, 'one-wave');
    await app.isHealthyAt(await app.commit(inWaves([], '1')));
    const revision = await app.commit(inWaves([], '2', { pause: {} }));
    await app.hasHealth('Release/shards', 'Suspended');
    await app.hasHealth('GameDeployment/live', 'Progressing');
    await app.hasImages({ test: 'game:2', live: 'game:1' });
    expect(await announced(app)).toBe('1');
    await app.holdfast('resume', 'release/shards');
    await app.isHealthyAt(revision);
    await app.hasImages({ test: 'game:2', live: 'game:2' });
    expect(await announced(app)).toBe('2');

    const rollback = app.holdfast('rollback', 'release/shards', '--version=2');
    await expect(rollback).rejects.toThrow('Nothing was written');
    await app.commit(inWaves([], '3', { pause: {} }));
    await app.hasImages({ test: 'game:3', live: 'game:2' });
    await app.hasHealth('Release/shards', 'Suspended');
    await app.isHealthyAt(await app.revert());
    await app.hasImages({ test: 'game:2', live: 'game:2' });
  });

  test.for([0, 2])('a Release in several waves waits, until a commit puts it in wave %i', async (wave) => {
    const app = await createApplication(argo, `several-waves-${wave}`);
    await app.isHealthyAt(await app.commit(inWaves([], '1')));
    const stuck = await app.commit(inWaves([0, 1, 2], '2'));
    await isPausedByRelease(app, 'test');
    await app.hasSync(stuck, 'Running');
    expect((await app.get('release/shards')).spec.version).toBe('1');
    await app.isHealthyAt(await app.commit(inWaves([wave, wave, wave], '2')));
    await app.hasImages({ test: 'game:2', live: 'game:2' });
    expect(await announced(app)).toBe('2');
  });

  test('the PostSync hooks of members wait for a Release that is not in their application', async () => {
    const app = await createApplication(argo, 'release-elsewhere');
    const commit = (version: string) => {
      const { test, live } = aReleaseWithMembers(version);
      return app.commit([test, live, aPostSyncHook(version)]);
    };
    const applyRelease = (version: string) =>
      commandsFor(argo.stack.env, app.name).apply(inNamespace(app.name, aReleaseWithMembers(version).release));
    await applyRelease('1');
    await app.isHealthyAt(await commit('1'));
    const revision = await commit('2');
    for (const member of ['test', 'live']) await isPausedByRelease(app, member);
    await app.hasSync(revision, 'Running');
    expect(await announced(app)).toBe('1');
    await applyRelease('2');
    await app.isHealthyAt(revision);
    expect(await announced(app)).toBe('2');
  });

  test('a Release in an earlier wave than its members waits for them', async () => {
    const app = await createApplication(argo, 'release-first');
    await app.isHealthyAt(await app.commit(Object.values(aReleaseWithMembers('1'))));
    const { release, test, live } = aReleaseWithMembers('2');
    const revision = await app.commit([release, inWave(1, test), inWave(1, live)]);
    await untilRelease(app, 'shards', 'VersionMismatch');
    await app.hasSync(revision, 'Running');
    await app.hasHealth('Release/shards', 'Progressing');
  });
}

function testOtherKinds(argo: ArgoCdFixture) {
  test('hooks, ImageLoaders and Notifiers', async () => {
    const app = await createApplication(argo, 'health-others');
    const aNotifier = (name: string) => ({
      ...{ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Notifier', metadata: { name } },
      spec: {
        format: 'Slack',
        secretName: name,
        host: new URL(argo.url).host,
        selector: { matchLabels: { team: 'none' } },
      },
    });
    await app.kubectl('create', 'secret', 'generic', 'good', `--from-literal=url=${argo.url}/unused`);
    await app.commit([
      JUDGED,
      inWave(1, makeHookTemplate()),
      inWave(1, gameObject('HookRun', 'good', phaseCheck(app.name, 'Running'))),
      inWave(1, gameObject('HookRun', 'bad', phaseCheck(app.name, 'Failed'))),
      inWave(1, gameObject('ImageLoader', 'good', { images: ['game:2'] })),
      inWave(1, gameObject('ImageLoader', 'bad', { images: ['game:404'], jobTimeout: 5 })),
      ...['good', 'bad'].map((name) => inWave(1, aNotifier(name))),
    ]);
    await app.hasHealth('HookTemplate/drained', 'Healthy');
    for (const kind of ['HookRun', 'ImageLoader', 'Notifier']) {
      await app.hasHealth(`${kind}/good`, 'Healthy');
      await app.hasHealth(`${kind}/bad`, 'Degraded');
    }
  });
}

const condition = (type: string, status: string, reason: string) => ({
  ...{ type, status, reason, message: reason },
  lastTransitionTime: '2026-01-01T00:00:00Z',
});
const READY = { conditions: [condition('Ready', 'True', 'Ready')] };
const STALLED = { conditions: [condition('Ready', 'False', 'PodLost'), condition('Stalled', 'True', 'PodLost')] };

/** This stack runs no VMs, so the tests write their statuses. */
function testVmKinds(argo: ArgoCdFixture) {
  async function report(app: TestApplication, resource: string, status: object, health: string) {
    const patch = JSON.stringify({ status: { observedGeneration: 1, ...status } });
    await app.kubectl('patch', resource.toLowerCase(), '--subresource=status', '--type=merge', '--patch', patch);
    await app.hasHealth(resource, health);
  }

  test('VMs, their backups and their clusters', async () => {
    const app = await createApplication(argo, 'health-vms');
    const backups = [offsite(), nightly(), backupAt('monday')].map(({ apiVersion, kind, spec }) => ({
      ...{ apiVersion, kind, spec },
      metadata: { name: 'db' },
    }));
    await app.hasSync(await app.commit([makeComputeNode(), makeComputeCluster(), ...backups]), 'Succeeded');
    for (const { kind } of [...backups, makeComputeCluster()]) {
      const resource = `${kind}/${kind === 'ComputeCluster' ? 'minimal' : 'db'}`;
      await app.hasHealth(resource, 'Progressing');
      await report(app, resource, READY, 'Healthy');
      await report(app, resource, STALLED, 'Degraded');
    }
    const vm = 'ComputeNode/database';
    await app.hasHealth(vm, 'Progressing');
    await report(app, vm, { phase: 'Running' }, 'Healthy');
    expect(await app.listActions(vm)).toEqual(['holdfast-restart', 'holdfast-stop']);
    await app.runAction(vm, 'holdfast-stop');
    const command = await eventually('the Command exists', async () => (await app.get('commands')).items[0]);
    expect(command.spec).toMatchObject({ verb: 'stop', target: { kind: 'ComputeNode', name: 'database' } });
    await report(app, vm, { phase: 'Stopped' }, 'Suspended');
    await report(app, vm, { phase: 'Lost' }, 'Degraded');
  });
}
