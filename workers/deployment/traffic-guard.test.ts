import { expect, onTestFinished, test, vi } from 'vitest';
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import { DEPLOYMENT_LABEL, type Service } from '../../crds/gateway.ts';
import type { ObjectStore } from '../../kubernetes/store.ts';
import { DeploymentCaches } from '../../test/support/fixtures/deployment-caches.ts';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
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
