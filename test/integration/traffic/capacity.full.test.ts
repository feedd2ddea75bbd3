/** Requests go only where pods can serve them, and the pods of two revisions do not mislead an autoscaler. */
import { beforeAll, describe, test } from 'vitest';
import { CANARY_ANNOTATION } from '../../../crds/api.ts';
import { eventually } from '../../support/eventually.ts';
import { App, AT_REST, aPair, aRoute, aService, PAUSED, TRAFFIC, useTraffic } from './fixture.ts';

const HALF = [{ weight: 50, pause: {} }];
const PREVIEW = { weight: 0, canaryReplicas: '100%', pause: {} };
const FULL = { weight: 100, pause: {} };
const SERVICES = [aService('web'), aService('web-canary')];

const anAutoscaler = (name: string) => ({
  apiVersion: 'autoscaling/v2',
  kind: 'HorizontalPodAutoscaler',
  metadata: { name: 'web' },
  spec: {
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
    minReplicas: 4,
    maxReplicas: 30,
    metrics: [{ type: 'Resource', resource: { name, target: { type: 'Utilization', averageUtilization: 80 } } }],
  },
});

/** One pass of the autoscaler: it multiplies the ratio by all pods, scales, and then writes its status. Returns `replicas`. */
async function autoscale(app: App, name: string, averageUtilization: number): Promise<number> {
  const pods = (await app.pods()).length;
  const desiredReplicas = Math.min(30, Math.max(4, Math.ceil((pods * averageUtilization) / 80)));
  await app.kubectl('scale', 'deployment/web', `--replicas=${desiredReplicas}`);
  const currentMetrics = [{ type: 'Resource', resource: { name, current: { averageUtilization } } }];
  const patch = JSON.stringify({ status: { desiredReplicas, currentMetrics } });
  await app.kubectl('patch', 'hpa/web', '--subresource=status', '--type=merge', `--patch=${patch}`);
  await eventually('the new size has been observed', app.deployment.read, {
    until: ({ metadata, status }) => status?.observedGeneration === metadata.generation,
  });
  return desiredReplicas;
}

describe('a rollout with traffic', () => {
  const cluster = useTraffic('opt-in');

  // The tests play the autoscaler. The real one has no metrics here, and would clear their readings.
  beforeAll(async () => {
    const manager = cluster.stack.process('kube-controller-manager');
    manager.spec.args = manager.spec.args.map((arg) =>
      arg.startsWith('--controllers=') ? `${arg},-horizontal-pod-autoscaler-controller` : arg,
    );
    await manager.restart('SIGKILL');
  });

  async function startAutoscaled(resource: string): Promise<App> {
    const objects = [...SERVICES, aRoute(), anAutoscaler(resource)];
    const app = await App.install(cluster, resource, { steps: [PREVIEW], objects });
    await autoscale(app, resource, 56);
    await app.setImage('web:2');
    await app.shows({ pods: 'web:1=4 web:2=4', ...PAUSED });
    return app;
  }

  test.concurrent('does not follow a memory autoscaler that only counts the canary', async ({ expect }) => {
    const app = await startAutoscaled('memory');
    for (let pass = 0; pass < 5; pass += 1) expect(await autoscale(app, 'memory', 56)).toBe(6);
    expect(await app.read()).toMatchObject({ pods: 'web:1=4 web:2=4', ...PAUSED });
    await app.command('resume');
    await app.shows({ ...AT_REST, pods: 'web:2=6', weights: '100/0' });
  });

  test.concurrent('follows an autoscaler under CPU load', async ({ expect }) => {
    const app = await startAutoscaled('cpu');
    expect(await autoscale(app, 'cpu', 60)).toBe(6);
    await app.shows({ pods: 'web:1=6 web:2=6', ...PAUSED });
  });

  test.concurrent('leaves a rule that gives the canary Service everything', async ({ expect }) => {
    const beta = { matches: [{ path: { value: '/beta' } }], backendRefs: aPair({ weight: 0 }, { weight: 100 }) };
    const objects = [...SERVICES, aRoute([{ backendRefs: aPair() }, beta])];
    const app = await App.install(cluster, 'fixed-rule', { steps: [...HALF, FULL], objects });
    const [before] = await app.routes();
    await app.setImage('web:2');
    expect(await app.shows(PAUSED)).toMatchObject({ weights: '50/50 0/100' });
    await app.command('resume');
    await app.shows({ weights: '0/100 0/100', ...PAUSED });
    await app.command('resume');
    await app.shows({ ...AT_REST, pods: 'web:2=4' });
    expect((await app.routes())[0]?.spec).toEqual(before?.spec);
  });

  test.concurrent('gives testers the stable revision while the canary has no available pod', async ({ expect }) => {
    const testers = {
      matches: [{ headers: [{ name: 'x-tester', value: 'yes' }] }],
      backendRefs: [{ name: 'web-canary', port: 80 }],
    };
    const objects = [...SERVICES, aRoute([{ backendRefs: aPair() }, testers])];
    const app = await App.install(cluster, 'preview', { steps: [PREVIEW], objects });
    await app.setImage('web:404');
    expect(await app.shows({ pods: 'web:1=4 web:404=4' })).toMatchObject({ canary: 'web:1' });
    await app.hasEndpoints('web-canary', 'web:1=4');
    await app.setImage('web:2');
    await app.shows({ canary: 'web:2', ...PAUSED });
    await app.hasEndpoints('web-canary', 'web:2=4');
    await app.swapPodImages('web:2', 'web:404');
    await app.shows({ canary: 'web:1' });
    await app.hasEndpoints('web-canary', 'web:1=4');
  });

  test.concurrent('lowers the weight of a canary that has lost most of its pods, until they are back', async () => {
    const app = await App.install(cluster, 'shrunken', { steps: [FULL], spec: { replicas: 8 } });
    await app.setImage('web:2');
    await app.shows({ pods: 'web:1=8 web:2=8', weights: '0/100', ...PAUSED });
    await app.forbidNewPods();
    const pods = await app.podsOf('web:2');
    await app.kubectl('delete', 'pods', ...pods.slice(3));
    await app.shows({ weights: '62/38' });
    await app.kubectl('delete', 'pods', ...pods.slice(1, 3));
    await app.shows({ weights: '87/13' });
    await app.allowNewPods();
    await app.shows({ weights: '0/100', ...PAUSED });
  });

  test.concurrent('returns to the previous pods at once after a revert in the hand-over', async ({ expect }) => {
    const app = await App.install(cluster, 'switch-back', { steps: HALF, settleSeconds: 15 });
    const pods = await app.podsOf('web:1');
    await app.setImage('web:2');
    await app.shows(PAUSED);
    await app.command('resume');
    await app.shows({ stable: 'web:2' });
    // A revert that waited for anything to settle would now take an hour.
    const settings = { traffic: { ...TRAFFIC, settleSeconds: 3_600 }, steps: HALF };
    await app.setImage('web:1', { [CANARY_ANNOTATION]: JSON.stringify(settings) });
    await app.shows({ stable: 'web:1', weights: '100/0', paused: undefined });
    await app.setSteps(HALF);
    await app.shows({ ...AT_REST, pods: 'web:1=4', weights: '100/0' });
    expect(await app.podsOf('web:1')).toEqual(pods);
  });

  test.concurrent('reports a stable revision that gets requests and has no available pod', async ({ expect }) => {
    const app = await App.install(cluster, 'stable-down', { steps: [PREVIEW] });
    await app.setImage('web:2');
    await app.shows(PAUSED);
    await app.swapPodImages('web:1', 'web:404');
    expect(await app.deployment.hasCondition('NeedsAttention', 'StableUnavailable')).toMatchObject({ status: 'True' });
    await app.deployment.hasCondition('Available', 'MinimumReplicasUnavailable');
    await app.swapPodImages('web:404', 'web:1');
    await app.deployment.hasCondition('Available', 'MinimumReplicasAvailable');
    await eventually('the report has ended', app.deployment.read, {
      until: ({ status }) => !status?.conditions?.some(({ reason }) => reason === 'StableUnavailable'),
    });
  });
});
