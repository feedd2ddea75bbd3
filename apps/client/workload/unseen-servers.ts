/** What `holdfast abort` says about the servers that do not answer the query of `spec.players`. */
import { describeUnseen, hasUnseenPlayers } from '../../../core/players/unseen.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { readTarget } from '../commands/binding.ts';
import type { TargetKey } from '../commands/other-cluster.ts';
import { listPods } from './game-workload.ts';

export async function readUnseenAtAbort(client: KubernetesClient, key: TargetKey): Promise<string[]> {
  const workload = (await readTarget(client, key)) as GameWorkload | undefined;
  if (workload?.spec.players === undefined) return [];
  const names = (await listPods(client, workload))
    .filter((pod) => revisionOf(pod) !== workload.status?.currentRevision && hasUnseenPlayers(pod, workload))
    .map(({ metadata }) => metadata.name);
  const unseen = describeUnseen(workload.metadata.namespace, names.sort());
  return names.length === 0 ? [] : [`a game that gives no count is kept unless its own probe fails, and ${unseen}.`];
}
