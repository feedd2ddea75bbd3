/** The limits and fixed names of a Release. They are apart from its schema, so that `core` can import them. */

export const MAX_STAGES = 32;
export const MAX_CLUSTERS = 32;
export const MAX_MEMBERS = 1_000;
export const MAX_LOG_ENTRIES = 100;
export const MAX_LEFT_OUT = 50;
export const MAX_PAST_VERSIONS = 10;
/** Members, clusters, stages, hooks and windows can be skipped. */
export const MAX_SKIPPED = 2 * MAX_MEMBERS;
/** The records of deleted members are kept until a version completes. */
export const MAX_MEMBER_RECORDS = 2 * MAX_MEMBERS;
export const MAX_EARLIER_REVISIONS = 4;
export const MAX_STAGE_IMAGES = 4 * MAX_MEMBERS;

/** The name of the Release's own cluster. */
export const LOCAL_CLUSTER = 'local';
export const WEEKDAYS = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'] as const;

/** The RBAC verb on Releases that allows to add or change an entry of `spec.clusters`. */
export const CONNECT_VERB = 'addCluster';
