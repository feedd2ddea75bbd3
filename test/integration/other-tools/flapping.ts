/** A pod with flapping readiness is reflected in the status at a bounded cost. */
import { expect } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';
import type { KindScenario } from './kinds.ts';

/** A custom readiness gate, which lets the test control the pod's Ready condition. */
const CUSTOM_READINESS_GATE = 'example.com/serves';
const FLIPS = 40;
const PODS = 3;

function withReadinessGate(manifest: object): object {
  const { spec } = manifest as { spec: { template: { spec: object } } };
  Object.assign(spec.template.spec, { readinessGates: [{ conditionType: CUSTOM_READINESS_GATE }] });
  return manifest;
}

async function setServing({ fixture }: GameNamespace<GameWorkload>, { metadata }: Pod, serves: boolean): Promise<void> {
  const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/status`;
  const conditions = [{ type: CUSTOM_READINESS_GATE, status: serves ? 'True' : 'False' }];
  await fixture.stack.api('PATCH', path, { status: { conditions } }, 'application/strategic-merge-patch+json');
}

const isReady = ({ status }: Pod) =>
  status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True');

/** Counts the activities that the workload's workflow has scheduled. */
async function countActivities(ns: GameNamespace<GameWorkload>): Promise<number> {
  const handle = ns.fixture.temporalClient.workflow.getHandle(ns.workloadId('lobby'));
  const { events = [] } = await handle.fetchHistory();
  return (events ?? []).filter((event) => event.activityTaskScheduledEventAttributes != null).length;
}

/** Sets the readiness gate and waits until the kubelet has updated Ready. Takes at least one second. */
async function flip(ns: GameNamespace<GameWorkload>, pod: Pod, serves: boolean): Promise<void> {
  const startMs = Date.now();
  await setServing(ns, pod, serves);
  await ns.eventually('Ready matches the readiness gate and a second has passed', async () => {
    const current = (await ns.pods()).find(({ metadata }) => metadata.uid === pod.metadata.uid);
    return current !== undefined && isReady(current) === serves && Date.now() - startMs >= 1_000;
  });
}

export const flapping: Record<string, KindScenario> = {
  'a pod whose readiness flips every second costs less than one activity per flip': async ({ fixture }, kind) => {
    const ns = await kind.createNamespace(fixture, 'flips');
    await ns.apply(withReadinessGate(kind.manifest('lobby', { replicas: PODS })));
    await ns.eventually('all pods exist', async () => (await ns.pods()).length === PODS);
    const pods = await ns.pods();
    for (const pod of pods) await setServing(ns, pod, true);
    await ns.untilReady('lobby');
    const before = await countActivities(ns);
    for (let count = 1; count <= FLIPS; count += 1) await flip(ns, pods[0]!, count % 2 === 0);
    expect((await countActivities(ns)) - before).toBeLessThan(FLIPS);
    await flip(ns, pods[0]!, false);
    await ns.until(
      'the status reports one unavailable pod',
      'lobby',
      ({ status }) => status?.availableReplicas === PODS - 1,
    );
    await flip(ns, pods[0]!, true);
    await ns.untilReady('lobby');
    expect((await ns.pods()).map(({ metadata }) => metadata.uid)).toEqual(pods.map(({ metadata }) => metadata.uid));
  },
};
