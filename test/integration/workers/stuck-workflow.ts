/** A workload workflow that is always stuck: a plain Error fails the workflow task, not the workflow. */
export async function workload(): Promise<void> {
  throw new Error('this release cannot replay the run');
}
