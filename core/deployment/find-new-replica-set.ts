import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { holdsRestart } from '../rollout/restart-hold.ts';
import { versionOf } from '../rollout/skip-steps.ts';
import { isHeldAs, isHeldAsStable } from './held.ts';
import { comparable, oldestFirst } from './replica-sets.ts';
import { isAborted, readRecord } from './rollout-record.ts';

const imagesOf = ({ spec }: PodTemplateSpec): string => spec.containers.map(({ image }) => image).join();

/**
 * The oldest ReplicaSet with the Deployment's template. The hash is only a name, so the native controller and Holdfast
 * recognize each other's ReplicaSets. While a rollout holds restarts back, a restart of its target is that target.
 */
export function findNewReplicaSet(deployment: Deployment, sets: readonly ReplicaSet[]): ReplicaSet | undefined {
  const { template } = deployment.spec;
  // Comparing the images first rules out most revisions cheaply.
  const similar = sets.filter((set) => imagesOf(set.spec.template) === imagesOf(template)).sort(oldestFirst);
  const equal = similar.find((set) => comparable(set.spec.template) === comparable(template));
  const held = similar.find(
    (set) =>
      set !== equal &&
      comparable(versionOf(set.spec.template)) === comparable(versionOf(template)) &&
      keepsRestartFrom(deployment, set, equal),
  );
  return held ?? equal;
}

/** A return to the stable revision is no restart. After a restore that has dropped the status, only a label has the abort. */
function keepsRestartFrom(deployment: Deployment, set: ReplicaSet, equal: ReplicaSet | undefined): boolean {
  const record = readRecord(deployment);
  if (record === undefined) return isHeldAs(set, 'aborted') && !(equal && isHeldAsStable(equal));
  const isHeld = isAborted(record) || holdsRestart(record.last?.view.pause?.reason);
  return isHeld && set.metadata.name === record.to && equal?.metadata.name !== record.from;
}
