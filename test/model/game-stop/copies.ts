/** The invariant about a pod's own copy of its ConfigMap. test/model/config-maps/ has the kubelet that reads it. */
import { isClaimed, isOffered } from '../../../core/claims/claim.ts';
import { listOwnCopies } from '../../../core/config-maps/copies.ts';
import { contentsOf } from '../../../core/config-maps/template.ts';
import { isPatchPending } from '../../../core/pods/in-place/state.ts';
import type { ConfigMap, Pod } from '../../../crds/kubernetes.ts';
import { measureContent } from '../../../kubernetes/config-maps.ts';
import type { World } from './world.ts';

export const hasOwnContent = ({ api }: World, pod: Pod): boolean =>
  [...listOwnCopies(pod)].every(
    ([slot, name]) => measureContent(api.objects.get(name) as ConfigMap).hash === contentsOf(pod)[slot]?.hash,
  );

export function findStrayContent(world: World, pod: Pod): string | undefined {
  const isMidUpdate = isPatchPending(pod, world.api.nowMs) && !isOffered(pod) && !isClaimed(pod);
  return isMidUpdate || hasOwnContent(world, pod) ? undefined : 'a pod has the content of another revision';
}
