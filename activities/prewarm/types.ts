/** The contract between the prewarm workflow and its activities. */
import type { PullSummary } from '../../core/prewarm/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';

export interface PrewarmKey {
  kind: GameWorkload['kind'] | ImageLoader['kind'] | PlayerGuard['kind'];
  namespace: string;
  name: string;
}

export interface PrewarmRequest extends PrewarmKey {
  /** Identifies the pull pods, even after their object is gone. */
  workflowId: string;
}

export interface PrewarmReport {
  /** `Paused`: a failure holds the rollout. `NotNeeded`: there is nothing to pull, as after an abort or a deletion. */
  phase: PullSummary['phase'] | 'Paused' | 'NotNeeded';
  message: string;
}

export interface PrewarmActivities {
  /** Runs pull pods until none is needed, or for a minute. */
  pullImages(request: PrewarmRequest): Promise<PrewarmReport>;
  /** Makes the failed nodes of a workload pending again, and returns their number. */
  resetFailedPulls(key: PrewarmKey): Promise<number>;
}
