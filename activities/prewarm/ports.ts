/** The dependencies of the prewarm activities. */
import { isNodeReady } from '../../core/pods/predicates.ts';
import type { PullJob, PullProgress } from '../../core/prewarm/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { RecorderPorts } from '../ports.ts';

/** Indexes pull pods by the ID of their workflow. */
export const WORKFLOW_INDEX = 'workflow';

export interface PrewarmPorts extends Pick<RecorderPorts, 'client' | 'stores' | 'recorder' | 'nowMs' | 'busyboxImage'> {
  pullPods: StoreReader<Pod>;
  imageLoaders: StoreReader<ImageLoader>;
  guards: StoreReader<PlayerGuard>;
}

/** A job with its stored progress. */
export interface StoredJob {
  /** The object that gets the events. */
  subject: GameWorkload | ImageLoader | PlayerGuard;
  job: PullJob;
  progress: PullProgress;
  /** Does nothing if the progress is unchanged. @throws ApiError with `conflict` if `progress` was out of date. */
  save(next: PullProgress, signal: AbortSignal): Promise<void>;
}

export function isCachedNodeReady({ stores }: PrewarmPorts, name: string): boolean {
  const node = stores.nodes.get({ name });
  return node !== undefined && isNodeReady(node);
}
