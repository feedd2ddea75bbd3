/** The adapter of GameDeployments and GameStatefulSets. Their revisions are ControllerRevisions. */

import { judgeGameWorkload } from '../../core/outcome/game-workload.ts';
import { isActive, isReady } from '../../core/pods/predicates.ts';
import { toRevisions } from '../../core/revisions/revisions.ts';
import { restoreBarePauses } from '../../core/rollout/bare-pauses.ts';
import type { RolloutResult } from '../../core/rollout/types.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { REVISION_LABEL, ROLLOUT_SUMMARY_ANNOTATION } from '../../core/well-known-keys.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision, Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { controllerRevisions, pods as podType, type ResourceType } from '../../kubernetes/resource-types.ts';
import { readChangeCause } from '../revisions/change-cause.ts';
import type { WorkloadAdapter } from './adapter.ts';
import type { HistoryEntry, RevisionCount } from './view.ts';

export function createGameWorkloadAdapter(type: ResourceType<GameWorkload>): WorkloadAdapter {
  return {
    type,
    list: async (client, selection) => (await client.list(type, selection)).items,
    async read(client, key) {
      const workload = restoreBarePauses(await client.get(type, key));
      let counts: Promise<RevisionCount[]> | undefined;
      const countOnce = (): Promise<RevisionCount[]> => (counts ??= countPods(client, workload));
      return {
        workload,
        judgeRollout: () => judgeGameWorkload(workload),
        countPods: countOnce,
        listRevisions: async () => toHistoryEntries(await listRevisions(client, workload), await countOnce()),
      };
    },
  };
}

async function countPods(client: KubernetesClient, { metadata }: GameWorkload): Promise<RevisionCount[]> {
  const { namespace, uid } = metadata;
  const { items } = await client.list(podType, { namespace, labelSelector: REVISION_LABEL });
  return countByRevision(items.filter((each) => isControlledBy(each, uid)));
}

/** Counts the active pods of each revision. The result is sorted by revision name. */
export function countByRevision(pods: Pod[]): RevisionCount[] {
  const counts = new Map<string, RevisionCount>();
  for (const pod of pods.filter(isActive)) {
    const name = pod.metadata.labels?.[REVISION_LABEL] ?? '';
    const count = counts.get(name) ?? { name, pods: 0, ready: 0 };
    const ready = isReady(pod) ? count.ready + 1 : count.ready;
    counts.set(name, { name, pods: count.pods + 1, ready });
  }
  return [...counts.values()].sort((left, right) => left.name.localeCompare(right.name));
}

async function listRevisions(client: KubernetesClient, workload: GameWorkload): Promise<ControllerRevision[]> {
  const { namespace, uid } = workload.metadata;
  // Filter by owner, because the labels of older revisions may not match the current selector.
  const { items } = await client.list(controllerRevisions, { namespace });
  return items.filter((revision) => isControlledBy(revision, uid));
}

export function toHistoryEntries(revisions: ControllerRevision[], counts: RevisionCount[]): HistoryEntry[] {
  const summaries = new Map(revisions.map((revision) => [revision.metadata.name, parseRolloutResult(revision)]));
  const causes = new Map(revisions.map((revision) => [revision.metadata.name, readChangeCause(revision)]));
  return toRevisions(revisions).map((revision): HistoryEntry => {
    const { pods, ready } = counts.find(({ name }) => name === revision.name) ?? { pods: 0, ready: 0 };
    const result = summaries.get(revision.name);
    const changeCause = causes.get(revision.name);
    return {
      ...revision,
      pods,
      ready,
      changeCause,
      ...(result === undefined ? {} : { outcome: result.outcome, result }),
    };
  });
}

function parseRolloutResult({ metadata }: ControllerRevision): RolloutResult | undefined {
  try {
    return JSON.parse(metadata.annotations?.[ROLLOUT_SUMMARY_ANNOTATION] ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}
