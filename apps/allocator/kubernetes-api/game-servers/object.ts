/** Shows a fleet's pod as a GameServer. It depends on the pod alone, so the pod's resourceVersion is the GameServer's. */
import { viewAddress, viewMetadata } from '../../../../core/claims/agones-view.ts';
import { isClaimed, isFree, isReserved, isRetired, retiredBy } from '../../../../core/claims/claim.ts';
import { givenIdOf } from '../../../../core/claims/data.ts';
import { listClaims, placesOf, sharesPlaces } from '../../../../core/claims/matches.ts';
import { readValues } from '../../../../core/claims/values.ts';
import { GAME_SERVER_API } from '../../../../core/installation/allocator.ts';
import { agonesHealthOf } from '../../../../core/pods/agones-sdk.ts';
import { ownContainersOf } from '../../../../core/pods/own-containers.ts';
import { isScheduled, isTerminal, isTerminating } from '../../../../core/pods/predicates.ts';
import type { ObjectMeta, Pod } from '../../../../crds/kubernetes.ts';

export const TYPE_META = {
  apiVersion: `${GAME_SERVER_API.group}/${GAME_SERVER_API.version}`,
  kind: GAME_SERVER_API.kind,
};

export interface GameServer {
  metadata: ObjectMeta;
  spec: object;
  status: ReturnType<typeof viewAddress> & { state: string; nodeName: string; counters: object; lists: object };
}

function findState(pod: Pod): string {
  if (isTerminating(pod)) return 'Shutdown';
  if (retiredBy(pod) === 'unhealthy' || pod.status?.phase === 'Failed') return 'Unhealthy';
  if (isRetired(pod) || isTerminal(pod)) return 'Shutdown';
  if (isClaimed(pod)) return isReserved(pod) ? 'Reserved' : 'Allocated';
  if (isFree(pod)) return 'Ready';
  return isScheduled(pod) ? 'Scheduled' : 'Starting';
}

export function toGameServer(pod: Pod, listName: string): GameServer {
  // Without its owner, Argo CD would take an object with the pod's labels for one to prune.
  const { name, namespace, uid, resourceVersion, creationTimestamp, deletionTimestamp, ownerReferences } = pod.metadata;
  const { address = '', ...reachable } = viewAddress(pod);
  const { counters, lists } = readValues(pod);
  const values = listClaims(pod).map(givenIdOf);
  const matches = sharesPlaces(pod) && { [listName]: { capacity: placesOf(pod) ?? values.length, values } };
  // Not the rest of the pod's spec, which the caller may not be allowed to read.
  const containers = ownContainersOf(pod).map(({ name, image }) => ({ name, image }));
  return {
    ...TYPE_META,
    metadata: {
      ...{ name, namespace, uid, resourceVersion, creationTimestamp, deletionTimestamp, ownerReferences },
      ...viewMetadata(pod),
    },
    // Agones gives these fields defaults, so a typed client may require them.
    spec: {
      ...{ health: agonesHealthOf(pod) ?? { disabled: true }, scheduling: 'Packed', sdkServer: {} },
      ports: reachable.ports.map(({ name }) => ({ name })),
      template: { spec: { containers } },
    },
    status: {
      ...{ state: findState(pod), address, ...reachable, nodeName: pod.spec.nodeName ?? '' },
      ...{ counters, lists: { ...lists, ...matches } },
    },
  };
}
