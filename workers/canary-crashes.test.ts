import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import type { KubernetesClient, WatchOptions } from '../kubernetes/client.ts';
import { DeploymentCaches } from '../test/support/fixtures/deployment-caches.ts';
import { SimulatedDeployment } from '../test/support/fixtures/deployments.ts';
import { UNTIL_HUNG } from '../test/support/hang-limit.ts';
import { watchCanaryPods } from './canary-crashes.ts';

test("a canary's pods have one watch, until its steps, its Deployment or the leader's term end", async () => {
  const opened: WatchOptions[] = [];
  const client = {
    probe: async () => true,
    async *watch(_: unknown, options: WatchOptions) {
      opened.push(options);
      yield { type: 'BOOKMARK', resourceVersion: '1', initialEnd: true };
      await once(options.signal, 'abort');
    },
  } as unknown as KubernetesClient;
  const expectOpen = (expected: boolean[]) =>
    vi.waitFor(() => expect(opened.map(({ signal }) => !signal.aborted)).toEqual(expected), UNTIL_HUNG);
  const caches = new DeploymentCaches('replace');
  const web = new SimulatedDeployment({}, [10], { steps: [{ partition: 5 }, { pause: {} }] }).setImage(2);
  const putAtStep = (stepIndex: number) => caches.put(web.allow(5, { stepIndex, stepCount: 2 }).run());

  putAtStep(0);
  const stop = watchCanaryPods({ ...caches.ports, client })(() => undefined);
  await expectOpen([true]);
  expect(opened[0]?.labelSelector).toContain(web.sets.at(-1)!.metadata.labels!['pod-template-hash']);
  putAtStep(1);
  await expectOpen([true]);
  putAtStep(2);
  await expectOpen([false]);
  putAtStep(0);
  await expectOpen([false, true]);
  caches.deployments.apply('DELETED', caches.deployments.list()[0]!);
  await expectOpen([false, false]);
  putAtStep(0);
  await expectOpen([false, false, true]);
  stop();
  await expectOpen([false, false, false]);
});
