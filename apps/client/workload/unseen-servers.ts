/** What `holdfast abort` says about the servers that do not answer the query of `spec.players`. */
import { describeUnseen, HOW_TO_LET_GO, hasUnseenPlayers } from '../../../core/players/unseen.ts';
import { isNeverOccupied } from '../../../core/pods/player-state.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { readTarget } from '../commands/binding.ts';
import type { TargetKey } from '../commands/other-cluster.ts';
import { listPods } from './game-workload.ts';

function describeUnseenAtAbort(workload: GameWorkload, pods: readonly Pod[]): string[] {
  const unseen = pods.filter(
    (pod) => revisionOf(pod) !== workload.status?.currentRevision && hasUnseenPlayers(pod, workload),
  );
  const describe = (group: Pod[], outcome: string): string[] =>
    group.length === 0 ? [] : [`${describeUnseen(group.map(({ metadata }) => metadata.name))}. ${outcome}`];
  return [
    ...describe(
      unseen.filter((pod) => !isNeverOccupied(pod)),
      `Such a server may have players, so it is kept. To let it go, ${HOW_TO_LET_GO}.`,
    ),
    ...describe(
      unseen.filter(isNeverOccupied),
      'Such a server has shown no player and no sign that it works, so the abort stops it unless it is claimed.',
    ),
  ];
}

export async function readUnseenAtAbort(client: KubernetesClient, key: TargetKey): Promise<string[]> {
  const workload = (await readTarget(client, key)) as GameWorkload | undefined;
  return workload?.spec.players === undefined ? [] : describeUnseenAtAbort(workload, await listPods(client, workload));
}
