/** Read-only checks of the cluster that must pass before the controller starts. */

import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import { BCS_LOCKS } from '../core/installation/confinement.ts';
import { describeTooOld } from '../core/installation/versions.ts';
import { VERSION_ANNOTATION } from '../crds/api.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { isPermanentTlsError } from '../kubernetes/connection-errors.ts';
import { isApiError, isApiServerOutage } from '../kubernetes/errors.ts';
import { crdNameOf } from '../kubernetes/missing-crds.ts';
import {
  auditRecords,
  commands,
  computeBackupRepositories,
  computeBackupSchedules,
  computeClusters,
  computeDisks,
  computeNodeBackups,
  computeNodes,
  customResourceDefinitions,
  gameDeployments,
  gameStatefulSets,
  hookRuns,
  hookTemplates,
  imageLoaders,
  type Lease,
  leases,
  namespaces,
  notifiers,
  playerGuards,
  type ResourceType,
  releases,
} from '../kubernetes/resource-types.ts';
import { canI } from '../kubernetes/self-review.ts';

const TYPES = [
  auditRecords,
  gameDeployments,
  gameStatefulSets,
  hookTemplates,
  hookRuns,
  imageLoaders,
  commands,
  releases,
  notifiers,
  playerGuards,
  computeNodeBackups,
  computeBackupRepositories,
  computeBackupSchedules,
];
const VM_TYPES = [computeNodes, computeClusters, computeDisks];
const { namespace: LOCK_NAMESPACE, names: LOCK_NAMES } = BCS_LOCKS;
const LEADER_ANNOTATION = 'control-plane.alpha.kubernetes.io/leader';
const DEFAULT_LEASE_SECONDS = 15;

const endpoints: ResourceType = { group: '', version: 'v1', plural: 'endpoints', kind: 'Endpoints', namespaced: true };

type LockRecord = NonNullable<Lease['spec']>;

/**
 * An unreachable or overloaded API server is a transient error. That includes an unknown host name, because its Service
 * may not exist yet. Rejected requests, an invalid configuration and an untrusted certificate are permanent.
 */
export function toApiServerError(cause: unknown): UserFacingError {
  const isUnavailable = isApiServerOutage(cause);
  const isTransient = isUnavailable && !isPermanentTlsError(cause);
  return new UserFacingError(`The Kubernetes API server cannot be used: ${formatErrorLine(cause)}`, {
    cause,
    isTransient,
  });
}

/** Returns the UID of kube-system, which identifies the cluster. @throws UserFacingError if the request fails. */
export async function readClusterUid(client: KubernetesClient): Promise<string> {
  try {
    const { metadata } = await client.get(namespaces, { name: 'kube-system' });
    return metadata.uid ?? '';
  } catch (cause) {
    throw toApiServerError(cause);
  }
}

/**
 * One missing CRD must not keep the controller from serving the other kinds.
 * @throws UserFacingError if all CRDs are missing, or if one is too old.
 */
export async function checkCrdsInstalled(client: KubernetesClient, hasVms: boolean): Promise<void> {
  const names = [...TYPES, ...(hasVms ? VM_TYPES : [])].map(crdNameOf);
  const found = await Promise.all(names.map((name) => find(client, customResourceDefinitions, { name })));
  if (found.every((crd) => crd === 'notFound')) throw new UserFacingError('CRDs are missing: run `holdfast install`');
  for (const crd of found) {
    const tooOld = typeof crd === 'object' && describeTooOld('CRDs', crd.metadata.annotations?.[VERSION_ANNOTATION]);
    if (tooOld) throw new UserFacingError(tooOld);
  }
}

/** With a list of namespaces, the chart grants this only if BCS's namespace exists. A refused read would alarm an auditor. */
export async function mayReadLeaderLocks(client: KubernetesClient): Promise<boolean> {
  const read = { verb: 'get', group: leases.group, resource: leases.plural };
  return await canI(client, { ...read, namespace: LOCK_NAMESPACE, name: LOCK_NAMES[0] }).catch((cause: unknown) => {
    throw toApiServerError(cause);
  });
}

/** Two operators must never manage the same pods. @throws UserFacingError if a BCS operator holds its leader lock. */
export async function checkLeaderLocks(client: KubernetesClient, nowMs: number): Promise<void> {
  for (const name of LOCK_NAMES) {
    const record = (await readLeaseRecord(client, name)) ?? (await readEndpointsRecord(client, name));
    if (record === undefined || !isFresh(record, nowMs)) continue;
    const since = `renewed at ${record.renewTime}`;
    throw new UserFacingError(
      `${name} is running (its leader lock in ${LOCK_NAMESPACE} is held by ${record.holderIdentity}, ${since}): stop it first`,
    );
  }
}

async function readLeaseRecord(client: KubernetesClient, name: string): Promise<LockRecord | undefined> {
  const found = await find(client, leases, { namespace: LOCK_NAMESPACE, name });
  return typeof found === 'object' ? found.spec : undefined;
}

async function readEndpointsRecord(client: KubernetesClient, name: string): Promise<LockRecord | undefined> {
  const found = await find(client, endpoints, { namespace: LOCK_NAMESPACE, name });
  const text = typeof found === 'object' ? found.metadata.annotations?.[LEADER_ANNOTATION] : undefined;
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as LockRecord;
  } catch {
    return undefined;
  }
}

function isFresh({ holderIdentity, renewTime, leaseDurationSeconds }: LockRecord, nowMs: number): boolean {
  const renewedAt = Date.parse(renewTime ?? '');
  if (!holderIdentity || Number.isNaN(renewedAt)) return false;
  return nowMs - renewedAt < (leaseDurationSeconds ?? DEFAULT_LEASE_SECONDS) * 1000;
}

/** Callers treat `forbidden` as a pass, because these checks are best effort. */
async function find<T extends KubernetesObject>(
  client: KubernetesClient,
  type: ResourceType<T>,
  ref: { namespace?: string; name: string },
): Promise<T | 'notFound' | 'forbidden'> {
  try {
    return await client.get(type, ref);
  } catch (error) {
    if (isApiError(error, 'notFound')) return 'notFound';
    if (isApiError(error, 'forbidden')) return 'forbidden';
    throw toApiServerError(error);
  }
}
