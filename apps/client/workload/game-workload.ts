/** The adapter of GameDeployments and GameStatefulSets. Their revisions are ControllerRevisions. */

import { isClaimed, isFree } from '../../../core/claims/claim.ts';
import { listClaims } from '../../../core/claims/matches.ts';
import { readTally } from '../../../core/claims/tally.ts';
import { recordedQueryOf } from '../../../core/players/recorded-query.ts';
import { isTrustedReady } from '../../../core/pods/in-place/readiness.ts';
import { mayHavePlayers } from '../../../core/pods/player-state.ts';
import { isActive, revisionOf } from '../../../core/pods/predicates.ts';
import { toRevisions } from '../../../core/revisions/revisions.ts';
import { restoreBarePauses } from '../../../core/rollout/bare-pauses.ts';
import { ROLLBACK_ENTRY } from '../../../core/rollout/rollback-request.ts';
import { readSummaries } from '../../../core/rollout/summary.ts';
import { isControlledBy } from '../../../core/util/ownership.ts';
import { REVISION_LABEL } from '../../../core/well-known-keys.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { ControllerRevision, Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { controllerRevisions, pods as podType, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { toClaim } from '../claims/describe.ts';
import { fromGameWorkload } from '../overview/rollout.ts';
import { readChangeCause } from '../revisions/change-cause.ts';
import type { WorkloadAdapter } from './adapter.ts';
import { listServerAddresses } from './addresses.ts';
import { findOtherImages } from './other-images.ts';
import type { HistoryEntry, RevisionCount, WorkloadStatusView } from './view.ts';

export function createGameWorkloadAdapter(type: ResourceType<GameWorkload>): WorkloadAdapter {
  return {
    type,
    list: async (client, selection) => (await client.list(type, selection)).items,
    async read(client, key) {
      const workload = restoreBarePauses(await client.get(type, key));
      let pods: Promise<Pod[]> | undefined;
      const listOnce = (): Promise<Pod[]> => (pods ??= listPods(client, workload));
      const countPods = async (): Promise<RevisionCount[]> => countByRevision(await listOnce());
      return {
        workload,
        rollout: fromGameWorkload(workload),
        countPods,
        async listClaims() {
          const claims = (await listOnce())
            .filter(isActive)
            .flatMap((pod) => listClaims(pod).map((claim) => toClaim(pod, claim)));
          return claims.sort((left, right) => left.claimedAt.localeCompare(right.claimedAt));
        },
        listPods: listOnce,
        listAddresses: async () => listServerAddresses(workload, await listOnce()),
        listOtherImages: async (revisions) => findOtherImages(await listOnce(), revisions, revisionOf),
        listRevisions: async () =>
          toHistoryEntries(await listRevisions(client, workload), await countPods(), await listOnce(), workload.status),
      };
    },
  };
}

export async function listPods(client: KubernetesClient, { metadata }: GameWorkload): Promise<Pod[]> {
  const { namespace, uid } = metadata;
  const { items } = await client.list(podType, { namespace, labelSelector: REVISION_LABEL });
  return items.filter((each) => isControlledBy(each, { namespace, uid }));
}

/** Counts the active pods of each revision. The result is sorted by revision name. */
export function countByRevision(pods: Pod[]): RevisionCount[] {
  const counts = [...Map.groupBy(pods.filter(isActive), revisionOf)].map(([name, all]): RevisionCount => {
    const unclaimed = all.filter((pod) => !isClaimed(pod));
    const [free, claimed] = [all.filter(isFree).length, all.length - unclaimed.length];
    const ready = unclaimed.filter((pod) => isTrustedReady(pod, Date.now())).length;
    return { name, pods: unclaimed.length, ready, ...(free + claimed > 0 && { free, claimed }) };
  });
  return counts.sort((left, right) => left.name.localeCompare(right.name));
}

async function listRevisions(client: KubernetesClient, workload: GameWorkload): Promise<ControllerRevision[]> {
  const { namespace, uid } = workload.metadata;
  // Filter by owner, because the labels of older revisions may not match the current selector.
  const { items } = await client.list(controllerRevisions, { namespace });
  return items.filter((revision) => isControlledBy(revision, { namespace, uid }));
}

export function toHistoryEntries(
  revisions: ControllerRevision[],
  counts: RevisionCount[],
  pods: Pod[] = [],
  status: WorkloadStatusView = {},
): HistoryEntry[] {
  const occupied = new Set(pods.filter((pod) => isActive(pod) && mayHavePlayers(pod)).map(revisionOf));
  const queries = new Map(revisions.map((revision) => [revision.metadata.name, recordedQueryOf(revision)]));
  const summaries = new Map(revisions.map((revision) => [revision.metadata.name, readSummaries(revision)]));
  const causes = new Map(revisions.map((revision) => [revision.metadata.name, readChangeCause(revision)]));
  const canary = revisions.find(({ metadata }) => metadata.name === status.updateRevision);
  const matches = readTally(canary, status.fleet?.canaryShare);
  return toRevisions(revisions).map((revision): HistoryEntry => {
    const count = counts.find(({ name }) => name === revision.name) ?? { pods: 0, ready: 0 };
    const results = summaries.get(revision.name);
    const result = results?.[0];
    const changeCause = causes.get(revision.name);
    return {
      ...revision,
      ...count,
      changeCause,
      rollbackRequest: result?.steps?.find(({ what }) => what === ROLLBACK_ENTRY),
      playersQuery: queries.get(revision.name),
      ...(matches && revision.name === status.updateRevision && { matches }),
      ...(occupied.has(revision.name) && { isOccupied: true }),
      ...(result === undefined ? {} : { outcome: result.outcome, result, results }),
    };
  });
}
