/** Reads and writes the Lease that elects the leader. election.ts decides when. */

import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { leaseSecondsOf, MAX_LEASE_SECONDS, requestTimeoutMsOf } from '../../core/installation/lease-times.ts';
import { describeTooOld, leaderVersionOf } from '../../core/installation/versions.ts';
import { formatStaleStatuses, type StaleStatus } from '../../core/outcome/stale-statuses.ts';
import {
  CLOCK_AHEAD_ANNOTATION,
  LEADER_POD_REVISION_ANNOTATION,
  LEADER_VERSION_ANNOTATION,
  LEASE_NAME,
  PLAYER_TOTALS_ANNOTATION,
  SERVED_ANNOTATION,
  SERVER_PLAYERS_ANNOTATION,
  STALE_STATUSES_ANNOTATION,
  TEMPORAL_PROBLEM_ANNOTATION,
  type TemporalCause,
  WITHOUT_TEMPORAL_ANNOTATION,
} from '../../crds/api.ts';
import type { CallOptions } from '../../kubernetes/calls.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import type { Clocks } from '../../kubernetes/clocks.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { type Lease, leases } from '../../kubernetes/resource-types.ts';
import { toApiServerError } from '../cluster-checks.ts';
import { readVersion } from '../version.ts';

/** A busy server's Retry-After is between 1 and 32 s, which leaves no time for another attempt before the deadline. */
const optionsFor = (seconds: number): CallOptions => ({ timeoutMs: requestTimeoutMsOf(seconds), retryAfterMs: 100 });

export interface LeaseRecord {
  /** Changes with every renewal. */
  resourceVersion: string;
  /** Empty if the Lease is free. */
  holder: string;
  /** The duration that the holder has chosen. */
  seconds: number;
  isWithoutTemporal: boolean;
  /** The revision of the holder, or else of the last one. Undefined if the Lease has never been held. */
  revision: 'own' | 'other' | undefined;
}

type LeaseClaim = Omit<LeaseRecord, 'resourceVersion' | 'revision'> & { temporalCause?: TemporalCause };

export interface LeaseLock {
  /** Takes the duration that the caller would write, for its timeout. */
  read(seconds: number): Promise<LeaseRecord>;
  /** @throws ApiError `conflict` if the Lease has changed since `previous`. */
  write(previous: LeaseRecord, claim: LeaseClaim): Promise<void>;
}

interface LeasePorts {
  client: KubernetesClient;
  clocks: Clocks;
}

export function createLeaseLock(
  { client, clocks }: LeasePorts,
  namespace: string,
  podRevision = '',
  listStaleStatuses: () => readonly StaleStatus[] = () => [],
  listServedKeys: () => readonly string[] | undefined = () => undefined,
): LeaseLock {
  const ref = { namespace, name: LEASE_NAME };
  return {
    async read(seconds) {
      const { metadata, spec } = await client.get(leases, ref, optionsFor(seconds)).catch((error: unknown) => {
        if (isApiError(error, 'notFound')) return createLease(client, namespace);
        throw error;
      });
      return {
        resourceVersion: metadata.resourceVersion ?? '',
        holder: spec?.holderIdentity ?? '',
        seconds: leaseSecondsOf(spec),
        isWithoutTemporal: metadata.annotations?.[WITHOUT_TEMPORAL_ANNOTATION] === 'true',
        revision: compareRevision({ metadata, spec }, podRevision),
      };
    },
    async write({ resourceVersion, holder: previousHolder }, { holder, seconds, temporalCause, isWithoutTemporal }) {
      // A MicroTime has six decimals. The times are only for clients: no replica compares them with its clock.
      const now = new Date(clocks.serverMs()).toISOString().replace('Z', '000Z');
      const acquired = holder === previousHolder ? {} : { acquireTime: now };
      const aheadSeconds = clocks.nodeAheadSeconds();
      const annotations = {
        [CLOCK_AHEAD_ANNOTATION]: aheadSeconds === 0 ? null : String(aheadSeconds),
        [WITHOUT_TEMPORAL_ANNOTATION]: isWithoutTemporal ? 'true' : null,
        [TEMPORAL_PROBLEM_ANNOTATION]: temporalCause ?? null,
        [LEADER_VERSION_ANNOTATION]: readVersion(),
        [LEADER_POD_REVISION_ANNOTATION]: podRevision || null,
        [STALE_STATUSES_ANNOTATION]: formatStaleStatuses(holder === '' ? [] : listStaleStatuses()) ?? null,
        [SERVED_ANNOTATION]: listServedKeys()?.join() ?? null,
        // A leader of 0.8.0 may have left these, where everybody can read them.
        [PLAYER_TOTALS_ANNOTATION]: null,
        [SERVER_PLAYERS_ANNOTATION]: null,
      };
      const body = {
        metadata: { annotations },
        spec: { holderIdentity: holder, leaseDurationSeconds: seconds, renewTime: now, ...acquired },
      };
      await client.patch(leases, ref, mergePatch({ resourceVersion }, body), optionsFor(seconds));
    },
  };
}

export function compareRevision(lease: Lease, podRevision: string): LeaseRecord['revision'] {
  if (lease.spec?.renewTime === undefined) return undefined;
  const leaderRevision = lease.metadata.annotations?.[LEADER_POD_REVISION_ANNOTATION] ?? '';
  return leaderVersionOf(lease) === readVersion() && leaderRevision === podRevision ? 'own' : 'other';
}

const createLease = (client: KubernetesClient, namespace: string): Promise<Lease> =>
  client.create(leases, { metadata: { namespace, name: LEASE_NAME }, spec: {} });

/**
 * Creates the Lease if it is missing. A leader that is too old gets only a warning, because a rolling update stops it only
 * once this replica is ready.
 * @throws UserFacingError that says how to fix a missing permission or namespace.
 */
export async function checkLeaseAccess({ client, clocks }: LeasePorts, namespace: string, log: Logger): Promise<void> {
  try {
    await createLeaseLock({ client, clocks }, namespace).read(MAX_LEASE_SECONDS);
    const lease = await client.patch(leases, { namespace, name: LEASE_NAME }, mergePatch({}, {}), { dryRun: true });
    const tooOld = lease.spec?.holderIdentity && describeTooOld('replicas', leaderVersionOf(lease));
    if (tooOld) log.warn({}, tooOld);
  } catch (cause) {
    // Another replica has just created it.
    if (isApiError(cause, 'alreadyExists')) return;
    if (!isApiError(cause, 'forbidden', 'notFound')) throw toApiServerError(cause);
    throw new UserFacingError(
      `Lease ${namespace}/${LEASE_NAME} cannot be used for leader election: run \`holdfast install\` or \`helm upgrade\` of this version. With another --leader-election-namespace, create the Role and RoleBinding holdfast-leader-election of deploy/rbac.yaml there. ${formatErrorLine(cause)}`,
      { cause },
    );
  }
}
