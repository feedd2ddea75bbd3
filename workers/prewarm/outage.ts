/** Pulls for PlayerGuards while Temporal is unavailable, because a chart's update does not depend on Temporal. */
import type { Logger } from '../../activities/ports.ts';
import type { PrewarmPorts } from '../../activities/prewarm/ports.ts';
import { pullImages } from '../../activities/prewarm/pull-images.ts';
import { findGuardJob } from '../../core/prewarm/guard-job.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { prewarmId } from '../../workflows/ids.ts';
import { forObjects, startLoop } from '../reconcile-loop.ts';

const TICK_MS = 1_000;

/** Returns the function that ends the leader's term. */
export function pullDuringOutages(ports: PrewarmPorts & { log: Logger }, isOutage: () => boolean): () => void {
  const pull = async ({ kind, metadata: { namespace = '', name } }: PlayerGuard, signal: AbortSignal) => {
    const key = { kind, namespace, name };
    await pullImages(ports, { ...key, workflowId: prewarmId(key) }, signal);
  };
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to pull images in outage mode; retrying',
    resyncMs: TICK_MS,
    isEnabled: isOutage,
    ...forObjects(ports.guards, pull, (guard) => findGuardJob(guard, ports.nowMs()) !== undefined),
  });
}
