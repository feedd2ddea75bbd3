import { describe, expect, test } from 'vitest';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';

/** A first revision of 10 pods, of which one is available. Its status is up to date. */
function starting(): SimulatedDeployment {
  const web = new SimulatedDeployment({}, []).allow(0, { stepCount: 0 });
  return withAvailable(web, 1).run();
}

function withAvailable(web: SimulatedDeployment, count: number): SimulatedDeployment {
  Object.assign(web.sets[0]!.status!, { readyReplicas: count, availableReplicas: count });
  return web;
}

function withTerminating(web: SimulatedDeployment, terminatingReplicas: number): SimulatedDeployment {
  Object.assign(web.sets[0]!.status!, { observedGeneration: 1, terminatingReplicas });
  return web;
}

describe('a status write', () => {
  test('can be deferred if only counts and the time of the last progress change', () => {
    const web = withAvailable(starting(), 2);
    web.input.nowMs = NOW + 5_000;
    expect(web.plan()).toMatchObject({ action: { type: 'write-status' }, isDeferrable: true });
  });

  test.each<[string, (web: SimulatedDeployment) => unknown]>([
    ['a condition changes', (web) => withAvailable(web, 8)],
    ['the rollout is complete', (web) => withAvailable(withAvailable(web, 9).run(), 10)],
    ['there is a new generation', (web) => (withAvailable(web, 2).deployment.metadata.generation = 2)],
  ])('is not deferred if %s', (_, change) => {
    const web = starting();
    change(web);
    expect(web.plan()).toMatchObject({ action: { type: 'write-status' }, isDeferrable: false });
  });

  test('is not deferred if the rollout workflow has yet to start', () => {
    const web = withAvailable(new SimulatedDeployment({}, []).run(), 1).run();
    expect(withAvailable(web, 2).plan()).toMatchObject({ action: { type: 'write-status' }, isDeferrable: false });
  });

  test('is not deferred if the last missing pod has become available while others terminate', () => {
    const web = withTerminating(new SimulatedDeployment({}, [10]).run(), 3);
    withAvailable(web, 9).run();
    expect(withAvailable(web, 10).plan()).toMatchObject({ action: { type: 'write-status' }, isDeferrable: false });
  });
});

test('a Deployment is in transition until its last terminating pod is gone', () => {
  const web = withTerminating(new SimulatedDeployment({}, [10]), 3).run();
  expect(withTerminating(web, 2).plan()).toMatchObject({ isInTransition: true, isDeferrable: true });
  expect(withTerminating(web, 0).plan()).toMatchObject({ isInTransition: false, isDeferrable: false });
});
