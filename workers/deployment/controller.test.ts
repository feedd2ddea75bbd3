import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { ROLLBACK_ANNOTATION } from '../../core/deployment/replica-sets.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { DeploymentCaches } from '../../test/support/fixtures/deployment-caches.ts';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { MAX_STARTING_WORKLOADS, SpecChangeLimiter } from '../dispatch/spec-change-limiter.ts';
import { WorkQueue } from '../dispatch/work-queue.ts';
import { createDeploymentController, deploymentSpecChanges } from './controller.ts';

let caches: DeploymentCaches;
let limiter: SpecChangeLimiter<Deployment>;
let requeued: string[];
let stop: () => void;

const admit = (name: string): boolean => limiter.admit({ key: `deployment/default/${name}`, reason: 'modified' });

function submit(name: string, cluster: SimulatedDeployment): boolean {
  caches.put(cluster, name);
  return admit(name);
}

describe.each(['replace', 'opt-in'] as const)('in %s mode, while all slots are taken', (mode) => {
  /** A Deployment at rest at its second revision, whose generation has then been raised. */
  function edited(): SimulatedDeployment {
    const cluster = new SimulatedDeployment({}, [0, 10], {});
    cluster.input = { mode };
    cluster.run().deployment.metadata.generation = 2;
    return cluster;
  }

  beforeEach(() => {
    vi.useFakeTimers({ now: NOW });
    caches = new DeploymentCaches(mode);
    requeued = [];
    limiter = new SpecChangeLimiter(deploymentSpecChanges(caches.ports));
    stop = limiter.start(({ key }) => requeued.push(key.split('/')[2]!));
    for (let index = 0; index < MAX_STARTING_WORKLOADS; index += 1) submit(`w${index}`, edited().setImage(3));
  });
  afterEach(() => {
    stop();
    vi.useRealTimers();
  });

  test('a slot is free once the rollout has started, although its pods never become available', () => {
    expect([submit('a', edited().setImage(3)), submit('b', edited().setImage(3))]).toEqual([false, false]);
    const stuck = edited().setImage(3).run();
    caches.put(stuck, 'w0');
    expect(requeued).toEqual([]);
    caches.put(stuck.allow(0), 'w0');
    expect(requeued).toEqual(['a']);
    expect([admit('a'), admit('b')]).toEqual([true, false]);
  });

  test('a slot is free once an invalid annotation has been reported', () => {
    submit('a', edited().setImage(3));
    const invalid = edited().setImage(3);
    invalid.deployment.metadata.annotations!['holdfast.dev/canary'] = '{';
    caches.put(invalid.run(), 'w0');
    expect(requeued).toEqual(['a']);
  });

  test('a new Deployment and a scale-in wait, unless the native controller handles them', () => {
    const changes = [new SimulatedDeployment({}, [], {}), edited().edit({ replicas: 5 })];
    for (const { deployment } of changes) delete deployment.metadata.annotations!['holdfast.dev/canary'];
    const isLeftToNative = mode === 'opt-in';
    expect(changes.map((change, index) => submit(`d${index}`, change))).toEqual([isLeftToNative, isLeftToNative]);
  });

  test.each<[string, (web: SimulatedDeployment) => unknown]>([
    ['is scaled out', (web) => web.edit({ replicas: 11 })],
    ['is paused', (web) => web.edit({ paused: true })],
    ['returns to an earlier template', (web) => web.setImage(1)],
    ['gets the rollback annotation', (web) => (web.deployment.metadata.annotations![ROLLBACK_ANNOTATION] = '0')],
    ['becomes unavailable', (web) => (web.sets[1]!.status!.availableReplicas = 7)],
    ['has an open rollout', (web) => web.allow(0).setImage(4)],
    ['is terminating', (web) => (web.deployment.metadata.deletionTimestamp = '2030-01-01T00:00:00Z')],
  ])('an edited Deployment stops waiting when it %s', (_, change) => {
    const web = edited().setImage(3);
    expect(submit('web', web)).toBe(false);
    change(web);
    caches.put(web);
    expect(requeued).toEqual(['web']);
    expect(admit('web')).toBe(true);
  });
});

test('the controller admits a limited number of new Deployments', () => {
  caches = new DeploymentCaches('replace');
  const controller = createDeploymentController(caches.ports, new EventTarget());
  const stops = controller.watch(new WorkQueue());
  const admitted = Array.from({ length: MAX_STARTING_WORKLOADS + 1 }, (_, index) => {
    caches.put(new SimulatedDeployment({}, []), `w${index}`);
    return controller.admit?.({ key: `deployment/default/w${index}`, reason: 'added' });
  });
  for (const each of stops) each();
  expect(admitted.indexOf(false)).toBe(MAX_STARTING_WORKLOADS);
});
