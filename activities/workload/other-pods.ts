/** Reads the pods that may still run a workload's world, although they are not among its pods. */
import { inferPodCreator } from '../../core/pods/adoption.ts';
import { holds } from '../../core/pods/world-lock.ts';
import { worldKey } from '../../core/pods/worlds.ts';
import { formatLabelSelector, matchesLabelSelector } from '../../core/util/label-selector.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { POD_ORDINAL_LABEL } from '../../core/well-known-keys.ts';
import { hasOneServer } from '../../core/workload/plan/limits.ts';
import type { Plan, PlanInput } from '../../core/workload/plan/types.ts';
import { listWantedWorlds, mayWaitForVolume, type WantedWorld } from '../../core/workload/plan/volume-wait.ts';
import { validateSelector } from '../../core/workload/selector-validation.ts';
import { GUARD_LABEL, SHARED_VOLUME_LABEL } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { type Ports, WORLD_INDEX } from '../ports.ts';

const HAS_NO_ORDINAL = { key: POD_ORDINAL_LABEL, operator: 'DoesNotExist' } as const;
/** Selects the pods with a lock that the store lacks. */
export const GUARDED_LOCKS = `${GUARD_LABEL},${SHARED_VOLUME_LABEL}`;

/**
 * The store lacks the pods of Deployments, so this reads the API server, if a new pod depends on it.
 * @throws ApiError.
 */
export async function readOtherPods(
  { client, stores }: Ports,
  input: PlanInput<GameWorkload>,
  signal: AbortSignal,
  plan: () => Plan,
): Promise<Pod[]> {
  const { workload, issued, unselected = [] } = input;
  const worlds = mayWaitForVolume(input) ? listWantedWorlds(input, plan().moves) : [];
  if (worlds.length === 0 || validateSelector(workload) !== undefined) return [];
  const { namespace, name, uid } = workload.metadata;
  const { selector } = workload.spec;
  const knownUids = new Set([...input.pods, ...unselected].map(({ metadata }) => metadata.uid));
  const isSingle = hasOneServer(workload);
  const isKnown = (pod: Pod): boolean =>
    knownUids.has(pod.metadata.uid) ||
    (isControlledBy(pod, { namespace, uid }) && (!isSingle || issued.some((each) => each.pod === pod.metadata.name)));
  // A GameStatefulSet can have thousands of pods. The list leaves out those of any such set, which the store has.
  const matchExpressions = [...(selector.matchExpressions ?? []), ...(isSingle ? [] : [HAS_NO_ORDINAL])];
  const list = async (labelSelector: string) => (await client.list(pods, { namespace, labelSelector, signal })).items;
  const [selected, guarded] = await Promise.all([
    list(formatLabelSelector({ ...selector, matchExpressions })),
    list(GUARDED_LOCKS),
  ]);
  const items = [...selected, ...guarded.filter((pod) => worlds.some((world) => holds(pod, world.template, world)))];
  // If a workload of this name has created the pod, a label or the selector can have changed since.
  const isServer = (pod: Pod, world: WantedWorld): boolean =>
    inferPodCreator(pod)?.name === name ||
    matchesLabelSelector(selector, pod.metadata.labels) ||
    holds(pod, world.template, world);
  const cached = worlds
    .flatMap((world) =>
      stores.pods
        .in(namespace)
        .byIndex(WORLD_INDEX, worldKey(world))
        .filter((pod) => isServer(pod, world) && !isKnown(pod)),
    )
    .map(({ metadata }) => findObject(client, pods, metadata, { signal }));
  return [...items, ...(await Promise.all(cached))].flatMap((pod) => (pod === undefined || isKnown(pod) ? [] : [pod]));
}
