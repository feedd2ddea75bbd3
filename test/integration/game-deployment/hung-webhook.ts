/** An admission webhook that hangs in one namespace must not block workloads in other namespaces. */
import { join } from 'node:path';
import { expect } from 'vitest';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { type BlockingWebhook, startBlockingWebhook } from '../kubernetes/blocking-webhook.ts';
import type { GameFixture, WorkloadScenarios } from './fixture.ts';
import { type GameNamespace, imageOf, uidsOf } from './game-namespace.ts';
import { gameDeployment } from './manifests.ts';

const WEBHOOKS = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
const REPLICAS = 6;
/**
 * Together these workloads need more concurrent writes than the controller has connections (24). None of the writes
 * waits for dry-run validation.
 */
const UPDATED = ['updated-1', 'updated-2', 'updated-3'];
const SCALED_OUT = ['grown-1', 'grown-2'];
const SCALED_IN = 'shrunk';
const HEALTHY = ['red', 'green'];
const HEALTHY_REPLICAS = 3;

/** Builds a GameDeployment that can update all its pods in place at once. */
const buildWorkload = (name: string, image: string, replicas = REPLICAS, partition = 0) =>
  gameDeployment(name, {
    image,
    replicas,
    updateStrategy: { type: 'InplaceUpdate', maxUnavailable: REPLICAS, partition },
  });

/** Matches all pod writes except those to subresources, so kubelets can still update the status. */
function buildPodWebhook({ configuration }: BlockingWebhook, name: string): KubernetesObject {
  const { webhooks, ...rest } = configuration as KubernetesObject & { webhooks: object[] };
  const rules = [
    { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE', 'DELETE'], resources: ['pods'] },
  ];
  const held = webhooks.map((webhook) => ({ ...webhook, rules, failurePolicy: 'Fail', timeoutSeconds: 10 }));
  return { ...rest, metadata: { name }, webhooks: held } as KubernetesObject;
}

/** Blocks pod writes in the namespace while `run` executes. */
async function withBlockedPodWrites(
  fixture: GameFixture,
  ns: GameNamespace,
  run: (hold: BlockingWebhook) => Promise<void>,
) {
  const hold = await startBlockingWebhook(join(fixture.stack.dir, 'certs'), ns.name);
  try {
    await fixture.stack.api('POST', WEBHOOKS, buildPodWebhook(hold, ns.name));
    await run(hold);
  } finally {
    await fixture.stack.api('DELETE', `${WEBHOOKS}/${ns.name}`);
    await hold.close();
  }
}

/** Creates the workloads and updates one pod of each in `UPDATED`. The partition holds back the other pods. */
async function prepare(ns: GameNamespace): Promise<Pod[]> {
  const others = [...SCALED_OUT.map((name) => buildWorkload(name, 'game:1', 1)), buildWorkload(SCALED_IN, 'game:1')];
  await ns.apply(...UPDATED.map((name) => buildWorkload(name, 'game:1')), ...others);
  await ns.untilPods({ 'game:1': (UPDATED.length + 1) * REPLICAS + SCALED_OUT.length });
  await ns.apply(...UPDATED.map((name) => buildWorkload(name, 'game:2', REPLICAS, REPLICAS - 1)));
  return ns.untilPods({
    'game:1': UPDATED.length * (REPLICAS - 1) + SCALED_OUT.length + REPLICAS,
    'game:2': UPDATED.length,
  });
}

/** Triggers all patches, creates and deletes at once. */
async function triggerWrites(ns: GameNamespace): Promise<void> {
  const updated = UPDATED.map((name) => buildWorkload(name, 'game:2'));
  await ns.apply(
    ...updated,
    ...SCALED_OUT.map((name) => buildWorkload(name, 'game:1', 1 + REPLICAS)),
    buildWorkload(SCALED_IN, 'game:1', 1),
  );
}

async function untilDone(ns: GameNamespace): Promise<void> {
  await ns.untilPods({ 'game:1': SCALED_OUT.length * (1 + REPLICAS) + 1, 'game:2': UPDATED.length * REPLICAS });
  for (const name of [...UPDATED, ...SCALED_OUT, SCALED_IN]) await ns.untilReady(name);
}

/** Creates workloads and updates them in place. */
async function createAndUpdate(ns: GameNamespace): Promise<void> {
  await ns.apply(...HEALTHY.map((name) => buildWorkload(name, 'game:1', HEALTHY_REPLICAS)));
  const before = await ns.untilPods({ 'game:1': HEALTHY.length * HEALTHY_REPLICAS });
  await ns.apply(...HEALTHY.map((name) => buildWorkload(name, 'game:2', HEALTHY_REPLICAS)));
  const after = await ns.untilPods({ 'game:2': HEALTHY.length * HEALTHY_REPLICAS });
  expect(uidsOf(after)).toEqual(uidsOf(before));
  for (const name of HEALTHY) await ns.untilReady(name);
}

export const hungWebhook: WorkloadScenarios = {
  'a hung webhook blocks only the workloads in its namespace': async (fixture) => {
    const [blocked, healthy] = await Promise.all([fixture.namespace('blocked'), fixture.namespace('healthy')]);
    const before = await prepare(blocked);
    await withBlockedPodWrites(fixture, blocked, async (hold) => {
      await triggerWrites(blocked);
      await blocked.eventually('its writes hang', () => hold.held >= REPLICAS);
      await createAndUpdate(healthy);
      // A higher count means that the healthy namespace had to wait until blocked writes timed out and were retried.
      expect(hold.held).toBeLessThanOrEqual(
        UPDATED.length * (REPLICAS - 1) + SCALED_OUT.length * REPLICAS + REPLICAS - 1,
      );
      const during = await blocked.pods();
      expect(during.map(imageOf)).toEqual(before.map(imageOf));
      expect(uidsOf(during)).toEqual(uidsOf(before));
    });
    await untilDone(blocked);
  },
};
