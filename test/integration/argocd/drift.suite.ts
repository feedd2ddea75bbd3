/** What self-heal and pruning do to a rollout. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { type ArgoCdFixture, createApplication, type TestApplication, untilMatch } from './application.ts';
import { readGuideObjects } from './fixture.ts';
import { aConfigMap, aLobby, annotated, aPostSyncHook, PAUSED_CANARY } from './manifests.ts';

const STABLE = { lobby: 'game:1 game:1' };
const CANARY = { lobby: 'game:1 game:2' };

export function testDrift(argo: ArgoCdFixture) {
  testSelfHeal(argo);
  testPruning(argo);
  testIgnoredFields(argo);
}

function testSelfHeal(argo: ArgoCdFixture) {
  test('self-heal leaves an abort alone, and undoes a rollback', async () => {
    const app = await createApplication(argo, 'self-heal');
    await app.isHealthyAt(await app.commit([aLobby('1')]));
    await app.commit([aLobby('2')]);
    await app.hasImages(CANARY);
    await app.holdfast('abort', 'gamedeployment/lobby');
    await app.hasImages(STABLE);
    await app.refresh();
    await app.hasStatus({ sync: { status: 'Synced' }, health: { status: 'Degraded' } });

    await app.holdfast('rollback', 'gamedeployment/lobby');
    await app.hasStatus({ operationState: { operation: { sync: { autoHealAttemptsCount: 1 } } } });
    const { spec } = aLobby('2');
    await untilMatch('the spec', () => app.get('gamedeployment/lobby'), { spec: { template: spec.template } });
  });
}

/** As Kustomize's generators do, each version has a ConfigMap of another name. */
function withGeneratedConfig(version: string) {
  const envFrom = [{ configMapRef: { name: `rules-${version}` } }];
  const template = {
    metadata: { labels: { app: 'lobby' } },
    spec: { containers: [{ name: 'game', image: `game:${version}`, envFrom }] },
  };
  const updateStrategy = { type: 'RollingUpdate', canary: { steps: PAUSED_CANARY } };
  return [aConfigMap(`rules-${version}`), aLobby(version, [], { template, updateStrategy })];
}

function testPruning(argo: ArgoCdFixture) {
  const hasRules = (app: TestApplication, names: string[]) =>
    untilMatch(
      'the ConfigMaps',
      async () => (await app.kubectl('get', 'configmaps', '-o', 'name')).match(/rules-\d/g),
      names,
    );

  test("by default, a sync prunes the stable pods' ConfigMap while the canary is paused", async () => {
    const app = await createApplication(argo, 'prune-first');
    await app.isHealthyAt(await app.commit(withGeneratedConfig('1')));
    await app.commit(withGeneratedConfig('2'));
    await app.hasImages(CANARY);
    await hasRules(app, ['rules-2']);
  });

  test('`holdfast plan` names what the next sync prunes', async () => {
    const app = await createApplication(argo, 'plan');
    const kept = annotated(aConfigMap('kept'), { 'argocd.argoproj.io/sync-options': 'Prune=false' });
    await app.isHealthyAt(await app.commit([aLobby('1'), aConfigMap('rules-1'), kept, aPostSyncHook('1')]));
    const next = join(argo.stack.dir, 'next.json');
    writeFileSync(next, JSON.stringify(aLobby('1')));
    const { deletions } = JSON.parse(await app.holdfast('plan', '--prune', '--filename', next, '--output=json'));
    expect(deletions).toMatchObject([{ name: 'rules-1' }]);
    await app.commit([aLobby('1')]);
    await eventually(
      'the ConfigMap is pruned',
      async () => !(await app.kubectl('get', 'configmaps')).includes('rules-1'),
    );
    expect((await app.get('configmaps', 'kept', 'announced')).items).toHaveLength(2);
  });

  test("the guide's application keeps it through a pause, an abort and a revert, until a rollout completes", async () => {
    const [{ spec }] = readGuideObjects('Application');
    const app = await createApplication(argo, 'prune-last', { syncPolicy: spec.syncPolicy });
    await app.isHealthyAt(await app.commit(withGeneratedConfig('1')));
    const { uid } = (await app.get('configmap/rules-1')).metadata;
    await app.commit(withGeneratedConfig('2'));
    await app.hasImages(CANARY);
    await app.holdfast('abort', 'gamedeployment/lobby');
    await app.hasStatus({ operationState: { retryCount: expect.any(Number) } });
    await app.isHealthyAt(await app.revert());
    await hasRules(app, ['rules-1']);
    expect((await app.get('configmap/rules-1')).metadata.uid).toBe(uid);

    const good = await app.commit(withGeneratedConfig('3'));
    await app.hasHealth('GameDeployment/lobby', 'Suspended');
    await hasRules(app, ['rules-1', 'rules-3']);
    await app.holdfast('resume', 'gamedeployment/lobby');
    await app.isHealthyAt(good);
    await hasRules(app, ['rules-3']);
  });
}

const ignoring = (jsonPointer: string) => ({
  spec: { ignoreDifferences: [{ group: 'tkex.tencent.com', kind: 'GameDeployment', jsonPointers: [jsonPointer] }] },
  syncPolicy: { syncOptions: ['RespectIgnoreDifferences=true'] },
});

function testIgnoredFields(argo: ArgoCdFixture) {
  test('an ignored `paused` keeps the pause that Holdfast wrote, and a new image is applied', async () => {
    const app = await createApplication(argo, 'ignore-paused', ignoring('/spec/updateStrategy/paused'));
    const updateStrategy = { type: 'InplaceUpdate', paused: false, canary: { steps: PAUSED_CANARY } };
    const lobby = (version: string, replicas = 2) =>
      annotated(aLobby(version, [], { updateStrategy, replicas }), { 'holdfast.dev/write-paused': 'true' });
    const hasSpec = (spec: object) => untilMatch('the spec', () => app.get('gamedeployment/lobby'), { spec });
    await app.isHealthyAt(await app.commit([lobby('1')]));
    await app.commit([lobby('2')]);
    await hasSpec({ updateStrategy: { paused: true } });
    await app.hasSync(await app.commit([lobby('2', 3)]), 'Succeeded');
    await hasSpec({ replicas: 3, updateStrategy: { paused: true } });
  });

  test('an ignored field of a container keeps Argo CD from applying a new image', async () => {
    const app = await createApplication(argo, 'ignore-container', ignoring('/spec/template/spec/containers/0/env'));
    const lobby = (version: string) => {
      const containers = [{ name: 'game', image: `game:${version}`, env: [{ name: 'MODE', value: 'duel' }] }];
      return aLobby(version, PAUSED_CANARY, {
        template: { metadata: { labels: { app: 'lobby' } }, spec: { containers } },
      });
    };
    await app.isHealthyAt(await app.commit([lobby('1')]));
    await app.hasSync(await app.commit([lobby('2')]), 'Succeeded');
    expect((await app.get('gamedeployment/lobby')).spec.template.spec.containers[0].image).toBe('game:1');
  });
}
