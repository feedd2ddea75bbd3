import { expect, onTestFinished, test, vi } from 'vitest';
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { EventNote } from '../../kubernetes/event-format.ts';
import { type ResourceType, services } from '../../kubernetes/resource-types.ts';
import { DeploymentCaches } from '../../test/support/fixtures/deployment-caches.ts';
import { SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { startTrafficWarnings } from './traffic-warnings.ts';

useTestClock('manual');

const WEIGHTED = JSON.stringify({ traffic: { stableService: 'a', canaryService: 'b' }, steps: [{ weight: 5 }] });

function setUp(annotation: string, observedGeneration: number) {
  const [caches, web] = [new DeploymentCaches('replace'), new SimulatedDeployment({}, [4])];
  const { metadata } = web.deployment;
  metadata.annotations![CANARY_ANNOTATION] = annotation;
  web.deployment.status = { observedGeneration };
  caches.put(web);
  const internal = { metadata: { name: 'internal' }, spec: { selector: { app: 'web' } } };
  const list = vi.fn(async (type: ResourceType) => ({ items: type === services ? [internal] : [] }));
  const reasons: string[] = [];
  const recorder = { record: ({ reason }: EventNote) => reasons.push(reason) };
  onTestFinished(startTrafficWarnings({ ...caches.ports, client: { list }, recorder } as unknown as DeploymentPorts));
  /** Returns the Warnings that follow. */
  async function edit(change: () => unknown, waitMs = 60_000): Promise<string[]> {
    change();
    metadata.generation! += 1;
    caches.put(web);
    await vi.advanceTimersByTimeAsync(waitMs);
    return reasons.splice(0);
  }
  return { web, list, reasons, edit };
}

test('a new leader checks only a Deployment that is changing', async () => {
  const [atRest, changed] = [setUp(WEIGHTED, 1), setUp(WEIGHTED, 0)];
  await vi.advanceTimersByTimeAsync(60_000);
  expect(atRest.list).not.toHaveBeenCalled();
  expect(changed.reasons).toEqual(['UnlabeledService']);
});

test('warns when a Deployment gets traffic and at each template, once the rest of the apply has had time', async () => {
  const { web, list, edit } = setUp('{steps: [{partition: 1}]}', 1);
  expect(await edit(() => web.setImage(2))).toEqual([]);
  expect(list).not.toHaveBeenCalled();
  const optIn = () => Object.assign(web.deployment.metadata.annotations!, { [CANARY_ANNOTATION]: WEIGHTED });
  expect(await edit(optIn)).toEqual(['UnlabeledService']);
  expect(await edit(() => web.edit({ replicas: 5 }))).toEqual([]);
  expect(await edit(() => web.setImage(3), 1_000)).toEqual([]);
  expect(await edit(() => web.setImage(4))).toEqual(['UnlabeledService']);
});
