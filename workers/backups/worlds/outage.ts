/**
 * Runs the steps of the backups that a game waits for, while Temporal is unavailable: those that have begun, and those after a
 * stop. Otherwise a game could be left with its saving off, or a drain of Temporal's own node would leave its worlds behind.
 */
import type { BackupPorts } from '../../../activities/backups/ports.ts';
import { WORLD_STEPS } from '../../../activities/backups/worlds/steps.ts';
import { runStep } from '../../../activities/step-runner.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { forObjects, startLoop } from '../../reconcile-loop.ts';

const TICK_MS = 1_000;

const isAwaited = (backup: ComputeNodeBackup): boolean =>
  backup.spec.claim !== undefined &&
  !isSettled(backup) &&
  (backup.spec.atStop?.when === 'After' ||
    // It may have asked its server to stop.
    (backup.spec.stop && backup.status?.conditions) !== undefined ||
    backup.status?.startedAt !== undefined ||
    backup.status?.restore?.startedAt !== undefined);

/** Returns the function that ends the leader's term. */
export function finishDuringOutages(ports: BackupPorts, isOutage: () => boolean): () => void {
  const advance = async ({ metadata: { namespace = '', name } }: ComputeNodeBackup) => {
    let step = (await WORLD_STEPS.sync(ports, { namespace, name }))?.step;
    for (let last: typeof step; step !== undefined && step !== last;) {
      last = step;
      step = (await runStep(ports, WORLD_STEPS, { namespace, name }, step))?.step;
    }
    return { afterMs: TICK_MS };
  };
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to continue a backup in outage mode; retrying',
    concurrency: 4,
    isUrgent: true,
    resyncMs: TICK_MS,
    isEnabled: isOutage,
    ...forObjects(ports.backups, advance, isAwaited),
  });
}
