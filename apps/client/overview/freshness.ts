/** Tells from the leader's Lease whether statuses are being kept up to date. See docs/adr/0042-one-verdict.md. */

import { formatErrorLine } from '../../../core/errors.ts';
import { parseServed } from '../../../core/installation/confinement.ts';
import { leaseSecondsOf } from '../../../core/installation/lease-times.ts';
import { isPlayerGuard } from '../../../core/kinds.ts';
import { PLAYERS_EXPIRE_MS, type PublishedPlayers, parsePlayers } from '../../../core/outcome/player-totals.ts';
import {
  NO_STALE_STATUSES,
  type PublishedStaleStatuses,
  parseStaleStatuses,
  shortUidOf,
} from '../../../core/outcome/stale-statuses.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import { OUTAGE_FINDING } from '../../../core/workload/outage/status.ts';
import {
  LEADER_VERSION_ANNOTATION,
  LEASE_NAME,
  PLAYERS_LEASE,
  SERVED_ANNOTATION,
  STALE_STATUSES_ANNOTATION,
  WITHOUT_TEMPORAL_ANNOTATION,
} from '../../../crds/api.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../../crds/player-guard.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { type Lease, leases } from '../../../kubernetes/resource-types.ts';
import type { Server } from '../workload/view.ts';
import { isInOverview } from './rows.ts';
import type { PlayerCount, Staleness } from './types.ts';

export interface Freshness extends PublishedStaleStatuses {
  /** Applies to every object. */
  outage?: Staleness;
  /** Why nothing is known. The statuses are then shown as they are stored. */
  unknown?: string;
  /** By namespace. Only `readFreshnessAndPlayers` sets it. */
  players?: ReadonlyMap<string | undefined, PublishedPlayers>;
  /** By `servedKeyOf`. Absent if all namespaces are served. */
  served?: ReadonlySet<string>;
}

/** A follower takes a Lease within this time after it has expired or been released. */
const TAKE_OVER_MS = 5_000;
const TIMEOUT_MS = 3_000;

const WITHOUT_TEMPORAL: Staleness = { reason: OUTAGE_FINDING.reason, message: 'The controller cannot use Temporal' };
const CONTRADICTED: Staleness = {
  reason: 'Contradicted',
  message: 'Pods that the status counts are gone, not ready, or on a node that is not ready',
};
const FAR_BEHIND: Staleness = { reason: 'Contradicted', message: 'The controller is behind with very many statuses' };

/** From the watch cache, because etcd would have to read the Lease of every node. */
async function listLeases(
  client: KubernetesClient,
  name: string,
  namespace?: string,
): Promise<[Lease[], serverNowMs: number]> {
  let serverNowMs = Number.NaN;
  const onServerTime = (ms: number): void => {
    serverNowMs = ms;
  };
  const selection = { namespace, fieldSelector: `metadata.name=${name}`, mayBeStale: true };
  const { items } = await client.list(leases, { ...selection, timeoutMs: TIMEOUT_MS, onServerTime });
  return [items, serverNowMs];
}

/** One request, whatever the size of the cluster. Never throws. */
export async function readFreshness(client: KubernetesClient): Promise<Freshness> {
  try {
    // In all namespaces, because the user need not know where Holdfast is installed.
    return judgeLeases(...(await listLeases(client, LEASE_NAME)));
  } catch (error) {
    const problem = isApiError(error, 'forbidden')
      ? 'you lack the ClusterRole holdfast-lease-reader'
      : formatErrorLine(error);
    return { ...NO_STALE_STATUSES, unknown: `the leader's Lease cannot be read: ${problem}` };
  }
}

/** For one namespace, or for all. Counts that cannot be read are unknown. Never throws. */
export async function readFreshnessAndPlayers(
  client: KubernetesClient,
  namespace: string | undefined,
): Promise<Freshness> {
  const [freshness, counts] = await Promise.all([
    readFreshness(client),
    listLeases(client, PLAYERS_LEASE, namespace).catch(() => undefined),
  ]);
  return counts === undefined ? freshness : addPlayers(freshness, ...counts);
}

export function addPlayers(freshness: Freshness, found: readonly Lease[], serverNowMs: number): Freshness {
  if (freshness.outage?.reason === 'NoLeader') return freshness;
  const current = found.filter((lease) => serverNowMs - renewedAtMs(lease) <= PLAYERS_EXPIRE_MS);
  const players = new Map(current.map(({ metadata }) => [metadata.namespace, parsePlayers(metadata.annotations)]));
  return { ...freshness, players };
}

/** Of the Leases that are being renewed, the oldest counts, so that a user cannot overrule it with one in their namespace. */
export function judgeLeases(found: readonly Lease[], serverNowMs: number): Freshness {
  const candidates = found
    .filter(({ metadata, spec }) => spec?.renewTime && metadata.annotations?.[LEADER_VERSION_ANNOTATION])
    .sort((a, b) => (a.metadata.creationTimestamp ?? '').localeCompare(b.metadata.creationTimestamp ?? ''));
  if (candidates.length === 0) return NO_STALE_STATUSES;
  if (Number.isNaN(serverNowMs)) return { ...NO_STALE_STATUSES, unknown: 'the API server sends no Date header' };
  const lease = candidates.find(
    (each) => serverNowMs - renewedAtMs(each) <= leaseSecondsOf(each.spec) * 1_000 + TAKE_OVER_MS,
  );
  if (lease === undefined) {
    const since = formatRfc3339(Math.max(...candidates.map(renewedAtMs)));
    return { ...NO_STALE_STATUSES, outage: { reason: 'NoLeader', message: 'No controller is leading', since } };
  }
  const { annotations = {} } = lease.metadata;
  const served = parseServed(annotations[SERVED_ANNOTATION]);
  return {
    ...parseStaleStatuses(annotations[STALE_STATUSES_ANNOTATION]),
    ...(served && { served }),
    ...(annotations[WITHOUT_TEMPORAL_ANNOTATION] === 'true' && { outage: WITHOUT_TEMPORAL }),
  };
}

/** The API server stamps the managed fields with its own clock. `renewTime` is from the leader's. */
function renewedAtMs({ metadata, spec }: Lease): number {
  const { managedFields = [] } = metadata as { managedFields?: { time?: string }[] };
  const times = managedFields.flatMap(({ time }) => (time ? Date.parse(time) : []));
  return times.length > 0 ? Math.max(...times) : Date.parse(spec?.renewTime ?? '');
}

/** Undefined if nothing speaks against the object's status. */
export function findStaleness(freshness: Freshness, object: KubernetesObject): Staleness | undefined {
  // The leader writes a guard's status itself. Only a wait needs Temporal.
  if (isPlayerGuard(object))
    return freshness.outage === WITHOUT_TEMPORAL && !(object as PlayerGuard).status?.waiting
      ? undefined
      : freshness.outage;
  // Kubernetes itself may keep the status of a Deployment that has neither a canary nor a Release.
  const outage = isInOverview(object) ? freshness.outage : undefined;
  const { contradicted } = freshness;
  if (contradicted === 'all') return outage ?? FAR_BEHIND;
  if (!contradicted.has(shortUidOf(object))) return outage;
  return outage ? { ...CONTRADICTED, message: `${outage.message}. ${CONTRADICTED.message}` } : CONTRADICTED;
}

/** Undefined without `spec.players`, and while the count is unknown or the status stale. */
export const findPlayers = (freshness: Freshness, object: KubernetesObject): PlayerCount | undefined =>
  findStaleness(freshness, object) === undefined
    ? freshness.players?.get(object.metadata.namespace)?.totals.get(shortUidOf(object))
    : undefined;

/** Adds the count of each server that has a known one. That depends neither on Temporal nor on a status. */
export const addServerPlayers = (
  { players, outage }: Freshness,
  namespace: string,
  servers: readonly Server[],
): Server[] =>
  servers.map((server) => {
    // Nobody keeps the labels up to date without a leader.
    if (server.state === 'empty' && outage?.reason !== 'NoLeader') return { ...server, players: 0 };
    return server.state === 'occupied'
      ? { ...server, players: players?.get(namespace)?.servers.get(server.key) }
      : server;
  });

export const describeStaleness = ({ message }: Staleness): string => `The status is stale. ${message}`;
