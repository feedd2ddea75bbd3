/** The names that the chart gives the allocator's objects, for the controller and the doctor. */

/** Of the Deployment, its ServiceAccount and its RoleBinding in each served namespace. */
export const ALLOCATOR_NAME = 'holdfast-allocator';
export const ALLOCATOR_LEASE_NAMESPACE = 'holdfast-allocator';
/** Of the Role and the RoleBinding in that namespace. */
export const ALLOCATOR_LEASE_ROLE = 'holdfast-allocator-leases';

export const ALLOCATOR_SECRETS = {
  authority: 'holdfast-allocator-ca',
  server: 'holdfast-allocator-server',
  client: 'holdfast-allocator-client',
} as const;

/** Of the Secret whose client certificate is limited to one namespace. */
export const limitedClientSecretOf = (namespace: string): string => `${ALLOCATOR_SECRETS.client}-${namespace}`;

/** With a namespace appended, a subject alternative name that limits a client certificate to it. */
export const NAMESPACE_URI_PREFIX = 'holdfast://namespace/';

/** A group that the allocator serves, and its one kind. */
export interface AggregatedApi {
  group: string;
  version: string;
  kind: string;
  plural: string;
  /** The chart's ClusterRole that owns the APIService. Each has its own, which a rollback to a chart without that API deletes. */
  owner: string;
}

/** Of the Service of both APIs. */
export const ALLOCATION_API_NAME = 'holdfast-allocator-api';
export const ALLOCATION_API: AggregatedApi = {
  group: 'allocation.agones.dev',
  version: 'v1',
  kind: 'GameServerAllocation',
  plural: 'gameserverallocations',
  owner: ALLOCATION_API_NAME,
};
export const GAME_SERVER_API: AggregatedApi = {
  group: 'agones.dev',
  version: 'v1',
  kind: 'GameServer',
  plural: 'gameservers',
  owner: 'holdfast-gameservers-api',
};
export const AGGREGATED_APIS: readonly AggregatedApi[] = [ALLOCATION_API, GAME_SERVER_API];
export const apiServiceNameOf = ({ version, group }: AggregatedApi): string => `${version}.${group}`;

export const ALLOCATION_API_SECRETS = {
  authority: 'holdfast-allocator-api-ca',
  server: 'holdfast-allocator-api',
} as const;
