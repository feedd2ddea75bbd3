/** Every workflow that a Holdfast worker runs; the entry of the workflow bundle. */
import { withoutIdleStacks } from './promise-stacks.ts';

export { doorbell } from './dispatcher/dispatcher.ts';
export { hookRun } from './hooks/hook-run.ts';
export { rollout } from './rollout/rollout.ts';
export { workload } from './workload/workload.ts';

globalThis.Error = withoutIdleStacks(Error);
