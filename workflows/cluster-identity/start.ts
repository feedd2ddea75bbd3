/** Id of the workflow that records the cluster's identity. There is one per Temporal namespace. */
export const CLUSTER_IDENTITY_WORKFLOW_ID = 'holdfast/doorbell';
