/** Waits for the results of updates on real nodes. */
import { containerStatusOf } from '../../core/pods/containers.ts';
import { isReady } from '../../core/pods/predicates.ts';
import type { Condition, Pod } from '../../crds/kubernetes.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { eventually } from '../support/eventually.ts';
import { HANG_LIMIT_MS } from '../support/hang-limit.ts';
import { podsOf, type RealNodes } from './fixture.ts';

export const gameContainerOf = (pod: Pod) => containerStatusOf(pod, 'game')?.containerID;

/** Applies a workload, and returns its pods once it is Ready. */
export async function rollOut(cluster: RealNodes, workload: object): Promise<Pod[]> {
  const { kind, metadata } = workload as Pod;
  await cluster.apply(workload);
  await cluster.waitFor(`${kind}/${metadata.name}`, 'Ready');
  return (await podsOf(cluster, metadata.name)).filter((pod) => pod.metadata.deletionTimestamp === undefined);
}

/** Returns the message of the GameDeployment's condition with this reason. */
export async function waitForReason({ get }: RealNodes, name: string, reason: string): Promise<string | undefined> {
  const hasReason = (condition: Condition) => condition.reason === reason;
  const readConditions = async (): Promise<Condition[]> => {
    const { metadata, status } = await get('gamedeployment', name);
    return status.observedGeneration === metadata.generation ? status.conditions : [];
  };
  const conditions = await eventually(`${name} reports ${reason}`, readConditions, {
    until: (all) => all.some(hasReason),
  });
  return conditions.find(hasReason)?.message;
}

export const waitForEvent = ({ get }: RealNodes, name: string, reason: string) =>
  eventually(
    `${name} has the event ${reason}`,
    async () => (await get('events', `--field-selector=involvedObject.name=${name},reason=${reason}`)).items[0],
  );

/** Replays the pod's changes since `before`, and returns whether it was Ready in all of them. */
export async function hasStayedReady({ cluster }: RealNodes, before: Pod): Promise<boolean> {
  const { namespace, name, resourceVersion } = before.metadata;
  const latest = (await cluster.get(pods, before.metadata)).metadata.resourceVersion;
  const options = {
    namespace,
    fieldSelector: `metadata.name=${name}`,
    resourceVersion,
    timeoutSeconds: HANG_LIMIT_MS / 1000,
  };
  for await (const event of cluster.watch(pods, { ...options, signal: AbortSignal.timeout(HANG_LIMIT_MS) })) {
    if (event.type !== 'MODIFIED') continue;
    if (!isReady(event.object)) return false;
    if (event.object.metadata.resourceVersion === latest) return true;
  }
  throw new Error(`the watch of pod ${name} ended early`);
}
