/** Tells the Cluster Autoscaler that Holdfast's own volumes are no reason to keep a node. The pod itself may still be. */
import type { Pod } from '../../crds/kubernetes.ts';
import { fieldsOf } from '../util/plain-json.ts';

const ANNOTATION = 'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes';

type Annotations = Record<string, string>;

/** Appends to the user's list. Its entries are not trimmed, because the autoscaler does not trim them either. */
export function withEvictableVolumes(annotations: Annotations | undefined, volumes: string[]): Annotations {
  const listed = annotations?.[ANNOTATION];
  return { ...annotations, [ANNOTATION]: [...new Set([...(listed ? listed.split(',') : []), ...volumes])].join(',') };
}

/** The autoscaler's own test for data that would go with the node. It skips that test for a pod that is `safe-to-evict`. */
export function hasLocalData({ metadata, spec }: Pod): boolean {
  const listed: unknown[] = metadata.annotations?.[ANNOTATION]?.split(',') ?? [];
  return (Array.isArray(spec.volumes) ? spec.volumes : [])
    .map(fieldsOf)
    .some(
      ({ name, hostPath, emptyDir }) =>
        !listed.includes(name) && (hostPath || (emptyDir && fieldsOf(emptyDir).medium !== 'Memory')),
    );
}
