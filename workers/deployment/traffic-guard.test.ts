import { expect, onTestFinished, test, vi } from 'vitest';
import { type DeploymentPorts, readCachedInput } from '../../activities/deployment/ports.ts';
import type { Autoscaler } from '../../crds/autoscaler.ts';
import { DEPLOYMENT_LABEL, type DisruptionBudget, type Service } from '../../crds/gateway.ts';
import type { ObjectStore } from '../../kubernetes/store.ts';
import { DeploymentCaches } from '../../test/support/fixtures/deployment-caches.ts';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { onTrafficChange } from './traffic-caches.ts';
import { startTrafficGuard } from './traffic-guard.ts';

useTestClock('manual');

test('a change of the Deployment ends a backoff, and a change of its Service does not', async () => {
  vi.setSystemTime(NOW);
  const [caches, web] = [new DeploymentCaches('replace'), new SimulatedDeployment({}, [4])];
  caches.put(web);
  const { namespace, name } = web.deployment.metadata;
  // It needs a selector.
  const service = { kind: 'Service', metadata: { namespace, name, uid: 'svc', labels: { [DEPLOYMENT_LABEL]: name } } };
  const touchService = () => (caches.ports.services as ObjectStore<Service>).apply('MODIFIED', service as Service);
  const attempts: number[] = [];
  const get = async () => {
    attempts.push(Date.now() - NOW);
    touchService();
    throw new Error('unavailable');
  };
  onTestFinished(
    startTrafficGuard({ ...caches.ports, client: { get }, log: { warn() {} } } as unknown as DeploymentPorts),
  );
  touchService();
  await vi.advanceTimersByTimeAsync(3_500);
  caches.put(web.setImage(2));
  await vi.advanceTimersByTimeAsync(0);
  expect(attempts).toEqual([0, 1_000, 3_000, 3_500]);
});

test('an autoscaler concerns its Deployment only if that has a labeled Service or budget', () => {
  const [caches, web] = [new DeploymentCaches('replace'), new SimulatedDeployment({}, [4])];
  caches.put(web);
  const { namespace, name } = web.deployment.metadata;
  const listener = vi.fn();
  onTrafficChange(caches.ports, listener);
  const addAutoscaler = (kind: string, uid: string) =>
    (caches.ports.autoscalers as ObjectStore<Autoscaler>).apply('ADDED', {
      metadata: { namespace, name: uid, uid },
      spec: { scaleTargetRef: { kind, name } },
    });
  addAutoscaler('Deployment', 'first');
  expect(listener).not.toHaveBeenCalled();
  expect(readCachedInput(caches.ports, web.deployment).autoscalers).toEqual([]);

  const metadata = { namespace, name, uid: 'budget', labels: { [DEPLOYMENT_LABEL]: name } };
  (caches.ports.budgets as ObjectStore<DisruptionBudget>).apply('ADDED', { kind: 'PodDisruptionBudget', metadata });
  addAutoscaler('StatefulSet', 'other');
  expect(listener).toHaveBeenCalledTimes(1);
  addAutoscaler('Deployment', 'second');
  expect(listener).toHaveBeenCalledTimes(2);
  const { budgets, autoscalers } = readCachedInput(caches.ports, web.deployment);
  expect([budgets?.length, autoscalers?.length]).toEqual([1, 2]);
});
