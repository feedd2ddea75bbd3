/** Reads a workload, its pods and its rollout. Temporal, if it is available, adds details to their description. */

import type { Tally } from '../../../core/claims/tally.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { hookRuns } from '../../../kubernetes/resource-types.ts';
import type { Claim } from '../claims/describe.ts';
import { type AppliedCommand, listAppliedCommands } from '../commands/applied.ts';
import type { TemporalOrError } from '../connections.ts';
import type { Freshness } from '../overview/freshness.ts';
import type { Rollout } from '../overview/rollout.ts';
import { type RevisionSummary, summarizeRevision } from '../revisions/summary.ts';
import { readWorkload } from '../workload/adapters.ts';
import type { ServerAddress } from '../workload/addresses.ts';
import { describeWorkload, needsHookRuns, type WorkloadDescription } from '../workload/description.ts';
import type { OtherImage } from '../workload/other-images.ts';
import type { RevisionCount, WorkloadKey, WorkloadView } from '../workload/view.ts';
import type { Warning } from '../workload/warnings.ts';
import { type RolloutLookup, readRollout, readWithoutTemporal } from './lookup.ts';

/** The summary is absent if the revision was deleted, or the user may not list revisions. */
type DescribedRevision = RevisionCount & Partial<RevisionSummary>;

export interface RolloutOverview {
  workload: WorkloadView;
  /** From the workload's status, like `description`. */
  standing: Rollout;
  description: WorkloadDescription;
  /** Omits revisions without pods. */
  revisions: DescribedRevision[];
  /** The revision that the rollout leads to, while it has no pods. */
  revisionWithoutPods?: DescribedRevision;
  rollout: RolloutLookup;
  commands?: AppliedCommand[];
  /** Oldest first. Absent for a workload that takes no claims. */
  claims?: Claim[];
  /** Only while a fleet's canary has a share of the matches. */
  matches?: Tally;
  /** Absent if no pod has a Service of its own. */
  addresses?: ServerAddress[];
  /** Absent if all pods have the images of their revisions. */
  otherImages?: OtherImage[];
  /** The caller adds these. */
  warnings?: Warning[];
  /** Absent if the namespace is `default` or unknown. */
  temporalNamespace?: string;
}

/** Prefers the target of the running rollout, because the workload status can lag behind it. */
export const getRolloutTarget = ({ workload, rollout }: Pick<RolloutOverview, 'workload' | 'rollout'>): string =>
  rollout.from === 'run' ? rollout.report.toRevision : (workload.status?.updateRevision ?? '');

function noneIfForbidden(error: unknown): never[] {
  if (isApiError(error, 'forbidden')) return [];
  throw error;
}

/** @throws UserFacingError if the workload does not exist. */
export async function readRolloutOverview(
  client: KubernetesClient,
  temporal: TemporalOrError,
  key: WorkloadKey,
  freshness: Promise<Freshness>,
): Promise<RolloutOverview> {
  const { workload, rollout: standing, ...loaded } = await readWorkload(client, key);
  const { countPods, listClaims, listPods, listAddresses, listOtherImages, listRevisions } = loaded;
  const [counts, entries, commands, rollout] = await Promise.all([
    countPods(),
    listRevisions().catch(noneIfForbidden),
    listAppliedCommands(client, workload),
    typeof temporal === 'string'
      ? readWithoutTemporal(client, workload, temporal)
      : readRollout(temporal, client, workload),
  ]);
  const temporalNamespace = typeof temporal === 'string' ? undefined : temporal.options.namespace;
  const describe = (count: RevisionCount): DescribedRevision => {
    const entry = entries.find(({ name }) => name === count.name);
    return { ...count, ...(entry && summarizeRevision(entries, entry)) };
  };
  const name = getRolloutTarget({ workload, rollout });
  const lacksPods = name !== '' && !counts.some((count) => count.name === name);
  const revisionWithoutPods = lacksPods ? describe({ name, pods: 0, ready: 0 }) : undefined;
  const revisions = counts.map(describe);
  const claims = workload.status?.fleet && (await listClaims?.());
  const pods = await listPods?.();
  const runs = needsHookRuns(standing, pods)
    ? await client.list(hookRuns, { namespace: key.namespace }).then(({ items }) => items, noneIfForbidden)
    : [];
  const objects = { rollout: standing, pods, hookRuns: runs, commands, freshness: await freshness };
  const addresses = await listAddresses?.();
  const otherImages = await listOtherImages(entries).catch(noneIfForbidden);
  return {
    workload,
    standing,
    description: describeWorkload({ ...objects, nowMs: Date.now() }),
    revisions,
    revisionWithoutPods,
    rollout,
    commands,
    claims,
    matches: entries.find(({ matches }) => matches)?.matches,
    addresses: addresses?.length ? addresses : undefined,
    otherImages: otherImages.length > 0 ? otherImages : undefined,
    temporalNamespace,
  };
}
