/** One task queue per type of work, so that waiting observations cannot starve writes. */

/** Workflows and their local activities, and also `startRollout` and the waves of `applyWaves`. */
export const WORKFLOW_QUEUE = 'holdfast';
/** Observations that wait for changes. */
export const OBSERVE_QUEUE = 'holdfast-observe';
/** Writes to the API. */
export const MOVE_QUEUE = 'holdfast-move';
/** Measurements of HookRuns. */
export const HOOK_QUEUE = 'holdfast-hooks';
/** Image pulls. */
export const PREWARM_QUEUE = 'holdfast-prewarm';
/** The requests of Notifiers. */
export const NOTIFICATION_QUEUE = 'holdfast-notifications';
/** Nothing polls it, so the activity of the cluster identity workflow stays scheduled. */
export const CLUSTER_IDENTITY_QUEUE = 'holdfast-doorbell';
/** Nothing polls it. The health check's workflow only stores signals. */
export const WRITE_CHECK_QUEUE = 'holdfast-write-check';
/** The steps of ComputeNodes, ComputeNodeBackups and erasures. */
export const VM_QUEUE = 'holdfast-vm';
/** Syncs of apps/v1 Deployments. */
export const DEPLOYMENT_QUEUE = 'holdfast-deployments';
/** Syncs and commands of Releases. */
export const RELEASE_QUEUE = 'holdfast-releases';
