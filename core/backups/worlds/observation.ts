/** What the planner of a claim's backup knows. */
import { COMPUTE_GROUP } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { KubernetesObject, PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import type { ResticPod } from '../../restic/outcome.ts';
import type { ObservedRepository } from '../../restic/queue.ts';
import { shortHash } from '../../util/hash.ts';

/** These are read from the API server, because they decide whether a claim is written to. */
export interface Site {
  claim?: PersistentVolumeClaim;
  writers: Pod[];
  /** The claim's restic pod, which may be that of another backup. */
  restic?: ResticPod;
  /** That of `status.hold`. */
  hookRun?: HookRun;
}

export interface WorldObservation {
  repository: ObservedRepository;
  /** The other backups of the claim. */
  siblings: readonly ComputeNodeBackup[];
  /** The backup of `spec.restore`, and its repository. */
  source?: { backup?: ComputeNodeBackup; repository: ObservedRepository['object'] };
  /** Absent if nothing depends on it. */
  site?: Site;
}

/** All backups and restores of a claim use one name, so two never run at once, not even beside a lost node. */
export const worldPodName = (claim: string): string =>
  `backup-${claim.slice(0, 40).replace(/[-.]+$/, '')}-${shortHash(`claim/${claim}`)}`;

/** On a claim that continues the world of an earlier one: the `uuid` of that world. */
export const WORLD_ANNOTATION = `${COMPUTE_GROUP}/world`;

/** A new claim of the same name has another world, whose backups displace none of the earlier one's. */
export const worldIdOf = ({ metadata }: KubernetesObject): string =>
  metadata.annotations?.[WORLD_ANNOTATION]?.match(/^[-\w]{1,63}$/)?.[0] ?? metadata.uid ?? '';

/** Such a backup has a lock from its creation, and is worthless without it. */
export const needsLock = ({ spec }: ComputeNodeBackup): boolean =>
  spec.stop !== undefined || spec.atStop?.when === 'After';
