/**
 * The leader keeps the labels of core/protection/labels.ts on the pods of game workloads and guards. The same write
 * adds the standard labels of core/pods/new-pod.ts to a pod that lacks them.
 */

import { listControlled, type Ports } from '../../activities/ports.ts';
import { preconditions } from '../../core/pods/in-place/patches.ts';
import { findMissingStandardLabels } from '../../core/pods/new-pod.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { holdsUpDrains } from '../../core/pods/protected.ts';
import { planLabels } from '../../core/protection/labels.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import { findWorkload, getServer, type ServerPorts } from '../players/servers.ts';
import { startLoop } from '../reconcile-loop.ts';

/**
 * The admission server takes a pod out of the budget just before its eviction, and the leader must not put it back at once.
 * The writes that follow a claim also go first.
 */
const DELAY_MS = 1_500;
const CONCURRENT_WRITES = 4;
/** Finds the changes of nodes, and of the webhook's reach. */
const SCAN_MS = 5_000;

type LabelPorts = Pick<Ports, 'client' | 'log'> & Required<ServerPorts> & { isStandby(): boolean };

/** Returns the function that ends the leader's term. */
export function keepLabels(ports: LabelPorts, hasBudget: (workload: WorkloadOrGuard) => boolean): () => void {
  const { client, stores, guardStores } = ports;
  const plan = (pod: Pod | undefined): object | undefined => {
    if (pod === undefined || ports.isStandby()) return undefined;
    const workload = findWorkload(ports, pod);
    const node = stores.nodes.get({ name: pod.spec.nodeName ?? '' });
    const labels = planLabels(pod, { workload, node, hasBudget: workload !== undefined && hasBudget(workload) });
    const standard =
      workload && isActive(pod) && findMissingStandardLabels(workload, pod.metadata.name, pod.metadata.labels);
    return standard ? { ...labels, ...standard } : labels;
  };
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to label a server; retrying',
    concurrency: CONCURRENT_WRITES,
    watch({ addAfter }) {
      const check = (pod: Pod): void => plan(pod) && addAfter(pod.metadata, DELAY_MS);
      // The loop's own `list` would skip the delay.
      const scan = (): void => [...stores.pods.list(), ...guardStores.pods.list()].forEach(check);
      const timer = setInterval(scan, SCAN_MS);
      scan();
      return [
        () => clearInterval(timer),
        ...[stores.pods, guardStores.pods].map((store) => store.onChange(({ object }) => check(object))),
        ...[stores.gameDeployments, stores.gameStatefulSets].map((store) =>
          store.onChange((change) => {
            if (hasChanged<WorkloadOrGuard>(change, holdsUpDrains))
              listControlled(stores.pods, change.object).forEach(check);
          }),
        ),
      ];
    },
    async reconcile({ namespace, uid }, signal) {
      const pod = getServer(ports, namespace, uid);
      const labels = plan(pod);
      if (pod !== undefined && labels !== undefined)
        await client.patch(pods, pod.metadata, mergePatch(preconditions(pod), { metadata: { labels } }), { signal });
    },
  });
}
