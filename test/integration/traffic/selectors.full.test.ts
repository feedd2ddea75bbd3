/** Which pods the Services and budgets of an application select, before, during and after a rollout. */
import { describe, expect, test } from 'vitest';
import { HASH_LABEL } from '../../../core/deployment/replica-sets.ts';
import { eventually } from '../../support/eventually.ts';
import { App, AT_REST, aBudget, aRoute, aService, PAUSED, useTraffic, withoutSelectors } from './fixture.ts';

const HALF = [{ weight: 50, pause: {} }];
const BLUE_GREEN = [{ weight: 0, canaryReplicas: '100%', pause: {} }];
const AT_HALF = { pods: 'web:1=4 web:2=2', stable: 'web:1', canary: 'web:2', weights: '50/50', ...PAUSED };
const IN_PREVIEW = { ...AT_HALF, pods: 'web:1=4 web:2=4', weights: '100/0' };
const DONE = { ...AT_REST, pods: 'web:2=4', weights: '100/0' };
const [WEB, CANARY] = [aService('web'), aService('web-canary')];
const PINNED = { [HASH_LABEL]: expect.any(String) };

async function finish(app: App): Promise<void> {
  await app.command('resume');
  await app.shows(DONE);
  expect(await app.listOwnEntries()).toEqual([]);
}

describe('the selectors of an application', () => {
  const cluster = useTraffic('opt-in');

  test.concurrent('are narrowed again after a server-side apply mid-rollout', async () => {
    const app = await App.install(cluster, 'reapplied', { steps: HALF });
    await app.setImage('web:2');
    await app.shows(AT_HALF);
    for (let round = 0; round < 3; round += 1) {
      await app.apply(WEB, CANARY, aRoute());
      await app.shows(AT_HALF);
    }
    await app.hasEndpoints('web', 'web:1=4');
    await app.hasEndpoints('web-canary', 'web:2=2');
    await finish(app);
  });

  test.concurrent.for([
    ['plain', {}],
    ['headless', { clusterIP: 'None' }],
  ] as const)('are provided for %s Services whose manifests have none', async ([name, spec]) => {
    const objects = [...withoutSelectors(spec), aRoute()];
    const app = await App.install(cluster, `none-${name}`, { steps: HALF, objects });
    await app.hasEndpoints('web', 'web:1=4');
    await app.setImage('web:2');
    await app.shows(AT_HALF);
    await app.apply(...objects);
    await app.shows(AT_HALF);
    await app.hasEndpoints('web-canary', 'web:2=2');
    await finish(app);
    await app.hasEndpoints('web', 'web:2=4');
  });

  test.concurrent('can be added to the manifests mid-rollout', async () => {
    const app = await App.install(cluster, 'migrated', { steps: HALF, objects: [...withoutSelectors(), aRoute()] });
    await app.setImage('web:2');
    await app.shows(AT_HALF);
    await app.apply(WEB, CANARY);
    await app.shows(AT_HALF);
    await finish(app);
  });

  test.concurrent("keep a key that the Deployment's selector lacks", async ({ expect }) => {
    const labels = { app: 'web', component: 'http' };
    const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web:1' }] } };
    const objects = [aService('web', { selector: labels }), aService('web-canary', { selector: labels }), aRoute()];
    const app = await App.install(cluster, 'component', { steps: HALF, objects, spec: { template } });
    await app.kubectl('run', 'worker', '--image=worker:1', '--labels=app=web,component=worker');
    await app.setImage('web:2');
    await app.shows(AT_HALF);
    expect(await app.selectorOf('web')).toEqual({ ...labels, ...PINNED });
    await finish(app);
    expect(await app.selectorOf('web')).toEqual(labels);
    await app.hasEndpoints('web', 'web:2=4');
  });

  test.concurrent('keep a key that only running pods have, and no canary starts', async ({ expect }) => {
    const selector = { app: 'web', role: 'leader' };
    const app = await App.install(cluster, 'leader', { steps: HALF, objects: [CANARY, aRoute()] });
    await app.applyClientSide(aService('web', { selector }));
    await app.kubectl('label', `pod/${(await app.podsOf('web:1'))[0]}`, 'role=leader');
    await app.setImage('web:2');
    expect(await app.shows({ stalled: 'SelectorConflict' })).toMatchObject({ pods: 'web:1=4' });
    await app.hasEndpoints('web', 'web:1=1');
    expect(await app.selectorOf('web')).toEqual(selector);
  });

  test.concurrent('keep a further Service on the stable revision, if it has the label', async ({ expect }) => {
    const unlabeled = { ...WEB, metadata: { name: 'metrics' } };
    const objects = [WEB, CANARY, aService('internal'), unlabeled, aRoute()];
    const app = await App.install(cluster, 'third', { steps: BLUE_GREEN, objects });
    const readUnlabeled = async () => (await app.services()).find(({ metadata }) => metadata.name === 'metrics');
    const before = await readUnlabeled();
    await app.setImage('web:2');
    await app.shows(IN_PREVIEW);
    await app.hasEndpoints('metrics', 'web:1=4 web:2=4');
    await app.hasEndpoints('internal', 'web:1=4');
    await finish(app);
    await expect.poll(() => app.selectorOf('internal')).toEqual({ app: 'web' });
    await app.hasEndpoints('internal', 'web:2=4');
    expect(await readUnlabeled()).toEqual(before);
  });

  test.concurrent('let a labeled budget protect the pods that serve', async ({ expect }) => {
    const app = await App.install(cluster, 'budget', {
      steps: BLUE_GREEN,
      objects: [WEB, CANARY, aRoute(), aBudget()],
    });
    const readBudget = async () => JSON.parse(await app.kubectl('get', 'pdb/web', '--output=json'));
    const evict = async (name: string) => {
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
      return (await cluster.stack.api('POST', `/api/v1/namespaces/budget/pods/${name}/eviction`, eviction)).status;
    };
    await app.setImage('web:2');
    await app.shows(IN_PREVIEW);
    await app.forbidNewPods();
    await eventually('the status of the budget is current', readBudget, {
      until: ({ metadata, status }) => status.observedGeneration === metadata.generation && status.currentHealthy >= 4,
    });
    const answers = [];
    for (const name of await app.podsOf('web:1')) answers.push(await evict(name));
    expect(answers).toEqual([201, 429, 429, 429]);
    await app.hasEndpoints('web', 'web:1=3');
    await app.allowNewPods();
    await finish(app);
    await expect.poll(async () => (await readBudget()).spec).toEqual(aBudget().spec);
  });

  test.concurrent('are widened when a further Service and a budget lose their label mid-rollout', async ({
    expect,
  }) => {
    const app = await App.install(cluster, 'unlabeled', {
      steps: HALF,
      objects: [WEB, CANARY, aService('internal'), aRoute(), aBudget()],
    });
    const readSelectors = async () => [
      await app.selectorOf('internal'),
      JSON.parse(await app.kubectl('get', 'pdb/web', '--output=json')).spec.selector.matchLabels,
    ];
    await app.setImage('web:2');
    await app.shows(AT_HALF);
    expect(await readSelectors()).toMatchObject([PINNED, PINNED]);
    await app.kubectl('label', 'service/internal', 'pdb/web', 'holdfast.dev/deployment-');
    await finish(app);
    expect(await readSelectors()).toEqual([{ app: 'web' }, { app: 'web' }]);
  });

  test('follow replaced pods while the controller is stopped', async () => {
    const app = await App.install(cluster, 'no-controller', { steps: HALF });
    await cluster.controller.stop();
    await app.kubectl('delete', 'service/web');
    await app.apply(WEB, CANARY, aRoute());
    const before = await app.podsOf('web:1');
    await app.kubectl('delete', 'pods', ...before);
    for (const name of ['web', 'web-canary']) await app.hasEndpoints(name, 'web:1=4');
    expect((await app.podsOf('web:1')).filter((name) => before.includes(name))).toEqual([]);
  });
});
