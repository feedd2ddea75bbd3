/** Workflow id of the leader election. There is one per Temporal namespace. */
export const DOORBELL_ID = 'holdfast/doorbell';
