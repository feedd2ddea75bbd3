/** A rolling update starts the new server before it deletes the old one. Holding that deletion would run one world twice. */
import type { Deployment } from '../../crds/deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { readDesiredReplicas } from '../deployment/old-formats.ts';
import { isActive } from '../pods/predicates.ts';
import { listWritableVolumes } from '../pods/volume-claims.ts';
import { controllerOf } from '../util/ownership.ts';
import { fieldsOf } from '../util/plain-json.ts';
import type { NativeOwner } from './owner.ts';

/** The storage that outlasts the pod, in words. Home clusters often mount a share or a directory without a claim. */
function listWorlds({ spec }: Pod): string[] {
  return listWritableVolumes(spec).flatMap((volume) => {
    const { persistentVolumeClaim: claim, nfs, hostPath } = volume;
    const { claimName, server, path, type, readOnly } = fieldsOf(claim ?? nfs ?? hostPath);
    if (readOnly === true) return [];
    if (claim !== undefined) return `the claim ${String(claimName)}`;
    if (nfs !== undefined) return `the share ${String(server)}:${String(path)}`;
    // Devices and the node's own files are no world.
    const isDirectory = !type || String(type).startsWith('Directory');
    const isOwnData =
      hostPath !== undefined && isDirectory && !/^\/(dev|etc|proc|run|sys|var\/log|var\/run)(\/|$)/.test(String(path));
    return isOwnData ? `the directory ${String(path)} of node ${spec.nodeName}` : [];
  });
}

/** Several replicas share their volumes on purpose, and a StatefulSet never runs an ordinal twice. */
export const hasOwnWorld = (pod: Pod, owner: NativeOwner): boolean =>
  owner.kind === 'ReplicaSet' && countDesired(owner) <= 1 && listWorlds(pod).length > 0;

/** The Deployment's replicas. After a scale to zero, only the pods that are left tell how many there were. */
const countDesired = ({ metadata, status }: NativeOwner): number =>
  readDesiredReplicas(metadata.annotations) || (status?.replicas ?? 0);

/** The volume that the pod would have to share in its next update. */
export function findSharedVolume(server: {
  pod: Pod;
  owner?: NativeOwner;
  deployment?: Deployment;
}): string | undefined {
  const { pod, owner, deployment } = server;
  // Even with a maxSurge of 0, because a Deployment counts the `spec.replicas` of its ReplicaSets, and not their pods.
  const surges = deployment?.spec.strategy?.type === 'RollingUpdate';
  return surges && owner && hasOwnWorld(pod, owner) ? listWorlds(pod)[0] : undefined;
}

/** Selectors can overlap, as when a chart adds a file browser for the world. A ReplicaSet is named `<Deployment>-<hash>`. */
const deploymentNameOf = (pod: Pod): string | undefined => controllerOf(pod)?.name.replace(/-[^-]*$/, '');

/** A replacement that is still Pending may be waiting for this very volume, so the old server can stay. */
export function runsBesideReplacement(pod: Pod, others: readonly Pod[]): boolean {
  const worlds = listWorlds(pod);
  return others.some(
    (other) =>
      controllerOf(other)?.kind === 'ReplicaSet' &&
      controllerOf(other)?.uid !== controllerOf(pod)?.uid &&
      deploymentNameOf(other) === deploymentNameOf(pod) &&
      isActive(other) &&
      other.status?.containerStatuses?.some(({ state, restartCount }) => state?.running ?? restartCount > 0) &&
      listWorlds(other).some((world) => worlds.includes(world)),
  );
}
