/** Limits on the numbers that size a workload (docs/reference/workloads.md#size-limits). */

/** The most pods that Kubernetes supports in one cluster. */
export const MAX_REPLICAS = 150_000;
