/** Workflow id of the leader election. There is one per Temporal namespace. */
export const DISPATCHER_WORKFLOW_ID = 'holdfast/doorbell';
