/** Actions through Argo CD's API server, whose account has the guide's permissions. */
import { expect, test } from 'vitest';
import type { Command } from '../../../crds/command.ts';
import { eventually } from '../../support/eventually.ts';
import { type ArgoCdFixture, createApplication, type TestApplication, untilMatch } from './application.ts';
import { ARGO_CD_USER } from './argocd.ts';
import { aLobby, aReleaseWithMembers, aWeb, PAUSED_CANARY } from './manifests.ts';

const LOBBY = 'GameDeployment/lobby';

/** Runs the action, and returns its Command once that has a result. */
async function click(app: TestApplication, resource: string, verb: string, phase = 'Applied') {
  const listNames = async () => (await app.tree()).filter(({ kind }) => kind === 'Command').map(({ name }) => name);
  const before = await listNames();
  await app.runAction(resource, `holdfast-${verb}`);
  const findNew = async () => {
    const { items } = await app.get('commands');
    return items.find(({ metadata, spec }: Command) => spec.user === ARGO_CD_USER && !before.includes(metadata.name));
  };
  await untilMatch(`the Command ${verb}`, findNew, { status: { phase } });
  const command = await findNew();
  await app.hasHealth(`Command/${command.metadata.name}`, phase === 'Applied' ? 'Healthy' : 'Degraded');
  return command;
}

export function testActions(argo: ArgoCdFixture) {
  testWorkloads(argo);
  testOthers(argo);
}

function testWorkloads(argo: ArgoCdFixture) {
  test('each action controls a game workload through a Command, and leaves the application in sync', async () => {
    const app = await createApplication(argo, 'actions');
    const steps = [{ partition: 1 }, { pause: {} }, { pause: {} }];
    await app.isHealthyAt(await app.commit([aLobby('1', steps)]));
    expect(await app.listActions(LOBBY)).toEqual([]);
    const revision = await app.commit([aLobby('2', steps)]);
    await app.hasHealth(LOBBY, 'Suspended');
    const offered = ['abort', 'pause', 'promote', 'resume', 'skip'].map((verb) => `holdfast-${verb}`);
    expect(await app.listActions(LOBBY)).toEqual(offered);

    const { metadata, spec } = await click(app, LOBBY, 'abort');
    const { status } = await app.get('gamedeployment/lobby');
    expect(spec).toMatchObject({ revision: status.updateRevision, step: 1 });
    expect((await app.tree()).find(({ name }) => name === metadata.name)?.parentRefs).toMatchObject([
      { name: 'lobby' },
    ]);
    await app.hasHealth(LOBBY, 'Degraded');
    await click(app, LOBBY, 'resume', 'Rejected');
    await click(app, LOBBY, 'retry');
    await app.hasHealth(LOBBY, 'Suspended');
    await click(app, LOBBY, 'skip');
    await untilMatch('the step', () => app.get('gamedeployment/lobby'), { status: { commands: { step: 2 } } });
    await click(app, LOBBY, 'promote');
    await app.isHealthyAt(revision);
    expect((await app.get('gamedeployment/lobby')).metadata.generation).toBe(2);
    expect((await app.read()).status.history).toHaveLength(2);
  });

  test('a second click acts on the step that the rollout has reached by then', async () => {
    const app = await createApplication(argo, 'second-click');
    const steps = [{ partition: 1 }, { pause: {} }, { pause: {} }];
    await app.isHealthyAt(await app.commit([aLobby('1', steps)]));
    const revision = await app.commit([aLobby('2', steps)]);
    await app.hasHealth(LOBBY, 'Suspended');
    expect((await click(app, LOBBY, 'resume')).spec.step).toBe(1);
    await untilMatch('the step', () => app.get('gamedeployment/lobby'), { status: { commands: { step: 2 } } });
    expect((await click(app, LOBBY, 'resume')).spec.step).toBe(2);
    await app.isHealthyAt(revision);
  });
}

function testOthers(argo: ArgoCdFixture) {
  test("a Deployment keeps Argo CD's own actions, which the reference's policy does not allow", async () => {
    const app = await createApplication(argo, 'deployment');
    await app.isHealthyAt(await app.commit([aWeb('1', { steps: PAUSED_CANARY })]));
    const revision = await app.commit([aWeb('2', { steps: PAUSED_CANARY })]);
    await app.hasHealth('Deployment/web', 'Suspended');
    expect(await app.listActions('Deployment/web')).toEqual(expect.arrayContaining(['holdfast-resume', 'restart']));
    await expect(app.runAction('Deployment/web', 'restart')).rejects.toThrow('403');
    await click(app, 'Deployment/web', 'resume');
    await app.isHealthyAt(revision);
  });

  test('an action on a Release names the version and the stage', async () => {
    const app = await createApplication(argo, 'release-action');
    await app.isHealthyAt(await app.commit(Object.values(aReleaseWithMembers('1'))));
    const revision = await app.commit(Object.values(aReleaseWithMembers('2', { pause: {} })));
    await app.hasHealth('Release/shards', 'Suspended');
    expect((await click(app, 'Release/shards', 'resume')).spec).toMatchObject({ version: '2', stage: 'test' });
    await app.isHealthyAt(revision);
  });

  test('a project that limits its resources must allow Commands', async () => {
    const projects = '/apis/argoproj.io/v1alpha1/namespaces/argocd/appprojects';
    const allowed = [{ group: 'tkex.tencent.com', kind: '*' }];
    const spec = {
      sourceRepos: ['*'],
      destinations: [{ server: '*', namespace: '*' }],
      namespaceResourceWhitelist: allowed,
    };
    await argo.stack.api('POST', projects, {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'AppProject',
      metadata: { name: 'limited' },
      spec,
    });
    const app = await createApplication(argo, 'limited', { spec: { project: 'limited' } });
    await app.isHealthyAt(await app.commit([aLobby('1')]));
    const revision = await app.commit([aLobby('2')]);
    await app.hasHealth(LOBBY, 'Suspended');
    await expect(app.runAction(LOBBY, 'holdfast-resume')).rejects.toThrow('not permitted');
    const namespaceResourceWhitelist = [...allowed, { group: 'holdfast.dev', kind: 'Command' }];
    await argo.stack.api('PATCH', `${projects}/limited`, { spec: { namespaceResourceWhitelist } });
    await eventually('the action runs', () => app.runAction(LOBBY, 'holdfast-resume').then(() => true));
    await app.isHealthyAt(revision);
  });
}
