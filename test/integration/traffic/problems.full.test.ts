/** Services and routes that cannot carry a canary. The tests run at once, because each report takes 30 seconds. */
import { describe, test } from 'vitest';
import { App, type AppOptions, aPair, aRoute, aService, PAUSED, useTraffic } from './fixture.ts';

interface Case extends Partial<AppOptions> {
  reason: string;
  /** What the message must name. */
  names: string;
}

const [WEB, CANARY] = [aService('web'), aService('web-canary')];
const withBackends = (backendRefs: object[]) => [WEB, CANARY, aRoute([{ backendRefs }])];
const FILTERS = [{ type: 'RequestHeaderModifier', requestHeaderModifier: { remove: ['cookie'] } }];
const IN_WEB = { key: 'app', operator: 'In' as const, values: ['web'] };

const CASES: Record<string, Case> = {
  'no-service': { objects: [WEB, aRoute()], reason: 'ServiceMissing', names: 'web-canary' },
  'no-label': {
    objects: [{ ...WEB, metadata: { name: 'web' } }, CANARY, aRoute()],
    reason: 'ServiceMissing',
    names: 'holdfast.dev/deployment: web',
  },
  'other-selector': {
    objects: [aService('web', { selector: { app: 'other' } }), CANARY, aRoute()],
    reason: 'SelectorConflict',
    names: 'spec.selector',
  },
  'no-rule': { objects: withBackends(aPair().slice(0, 1)), reason: 'RouteMissing', names: 'web-canary' },
  'dropped-weight': { objects: withBackends(aPair({}, { weight: undefined })), reason: 'InvalidRoute', names: '101' },
  'zero-sum': { objects: withBackends(aPair({ weight: 0 })), reason: 'InvalidRoute', names: 'add up to 0' },
  'one-filter': { objects: withBackends(aPair({ filters: FILTERS })), reason: 'InvalidRoute', names: 'filters' },
  rejected: { gateway: 'rejects', reason: 'RouteNotAccepted', names: 'NotAllowedByListeners' },
  'match-expressions': {
    spec: { selector: { matchExpressions: [IN_WEB] } },
    reason: 'UnsupportedSelector',
    names: 'matchExpressions',
  },
};

describe('a rollout with traffic', () => {
  const cluster = useTraffic('opt-in');
  const steps = [{ weight: 20, pause: {} }];

  test.concurrent('adds no pod and no weight, names the problem, and can be aborted', async ({ expect }) => {
    const check = async ([name, { reason, names, ...options }]: [string, Case]) => {
      const app = await App.install(cluster, name, { steps, ...options });
      const generations = async () => (await app.routes()).map(({ metadata }) => metadata.generation);
      const before = await generations();
      await app.setImage('web:2');
      expect(await app.shows({ stalled: reason }), name).toMatchObject({ pods: 'web:1=4', paused: undefined });
      const stalled = await app.deployment.hasCondition('Stalled', reason);
      expect(stalled.message, name).toContain(names);
      // The condition's time is rounded down to the second.
      expect(Date.parse(stalled.lastTransitionTime!) - (await app.record())!.traffic!.sinceMs, name).toBeGreaterThan(
        29_000,
      );
      await app.command('abort');
      expect(await app.shows({ stalled: 'RolloutAborted' }), name).toMatchObject({ pods: 'web:1=4' });
      await app.setImage('web:1');
      await app.shows({ isOpen: false, stalled: undefined, pods: 'web:1=4' });
      expect(await generations(), name).toEqual(before);
    };
    await Promise.all(Object.entries(CASES).map(check));
  });

  test.concurrent('waits for a gateway that is silent, and goes on when it answers', async ({ expect }) => {
    const app = await App.install(cluster, 'silent', { steps, gateway: 'is silent' });
    await app.setImage('web:2');
    expect(await app.shows({ stalled: 'RouteNotAccepted' })).toMatchObject({ weights: '100/0', paused: undefined });
    app.gateway = 'accepts';
    await app.shows({ weights: '80/20', stalled: undefined, ...PAUSED });
  });

  test.concurrent('takes the weight back from a route that is rejected mid-step, and aborts all the same', async ({
    expect,
  }) => {
    const app = await App.install(cluster, 'rejected-later', { steps });
    await app.setImage('web:2');
    await app.shows({ weights: '80/20', ...PAUSED });
    app.gateway = 'rejects';
    await app.shows({ weights: '100/0', paused: undefined });
    await app.command('abort');
    expect(await app.shows({ pods: 'web:1=4', stable: 'all', canary: 'all' })).toMatchObject({ weights: '100/0' });
  });

  test.concurrent('goes on when a missing route is applied', async ({ expect }) => {
    const app = await App.install(cluster, 'route-last', { steps, objects: [WEB, CANARY] });
    await app.setImage('web:2');
    await app.shows({ isOpen: true });
    await app.apply(aRoute());
    expect(await app.shows(PAUSED)).toMatchObject({ weights: '80/20', pods: 'web:1=4 web:2=1', stalled: undefined });
  });
});
