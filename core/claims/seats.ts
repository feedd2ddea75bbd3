/** Counts a fleet's free seats, and the unclaimed pods that `spec.fleet.freeSeats` calls for. */
import { DEFAULT_CAPACITY, LEAVING_LABEL, OUTDATED_LABEL } from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isReady } from '../pods/predicates.ts';
import { isClaimed, isClosed, isFree } from './claim.ts';
import { takesJoins } from './joins.ts';
import { countRoom } from './matches.ts';
import { type Counter, countAvailable, entryOf, type List, readValues } from './values.ts';

type Fleet = NonNullable<GameDeployment['spec']['fleet']>;

/** Whether new players can count on the pod's seats. An outdated, leaving or closed one is meant to empty. */
export function offersSeats(pod: Pod): boolean {
  const { labels = {} } = pod.metadata;
  if (labels[OUTDATED_LABEL] === 'true' || labels[LEAVING_LABEL] === 'true' || isClosed(pod)) return false;
  return isReady(pod) && (countRoom(pod) > 0 || takesJoins(pod));
}

function findEntry(pod: Pod, { freeSeats }: Fleet): Counter | List | undefined {
  const { counters, lists } = readValues(pod);
  return freeSeats?.list === undefined ? entryOf(counters, freeSeats?.counter ?? '') : entryOf(lists, freeSeats.list);
}

const countsClaims = ({ freeSeats }: Fleet): boolean => (freeSeats?.counter ?? freeSeats?.list) === undefined;

export function countSeats(pod: Pod, fleet: Fleet): number {
  if (!offersSeats(pod)) return 0;
  if (countsClaims(fleet)) return countRoom(pod);
  const entry = findEntry(pod, fleet);
  return entry === undefined ? 0 : Math.max(0, countAvailable(entry));
}

/** A game may change its capacity, so the pods know better than the spec. It often lowers that of a server in use. */
function expectSeats(fleet: Fleet, free: readonly Pod[], claimed: readonly Pod[]): number {
  if (countsClaims(fleet)) return fleet.claimsPerPod ?? 1;
  const { counters = {}, lists = {}, freeSeats } = fleet;
  const [counter, list] = [entryOf(counters, freeSeats?.counter ?? ''), entryOf(lists, freeSeats?.list ?? '')];
  const taken = counter?.count ?? list?.values?.length ?? 0;
  const sizesOf = (pods: readonly Pod[]): number[] =>
    pods.map((pod) => (findEntry(pod, fleet)?.capacity ?? 0) - taken).filter((size) => size > 0);
  const ofFree = sizesOf(free);
  if (ofFree.length > 0) return Math.min(...ofFree);
  return Math.max(0, ...sizesOf(claimed)) || ((counter ?? list)?.capacity ?? DEFAULT_CAPACITY) - taken;
}

/** The unclaimed pods that supply the seats which the claimed ones lack. Negative if those have whole servers to spare. */
export function countSeatServers({ spec: { fleet, replicas } }: GameDeployment, pods: readonly Pod[]): number {
  if (fleet?.freeSeats === undefined || replicas === 0) return Number.NEGATIVE_INFINITY;
  const serving = pods.filter(offersSeats);
  const [free, claimed] = [serving.filter(isFree), serving.filter(isClaimed)];
  const size = expectSeats(fleet, free, claimed);
  if (size <= 0) return Number.NEGATIVE_INFINITY;
  let missing = fleet.freeSeats.min;
  for (const pod of claimed) missing -= countSeats(pod, fleet);
  // A released pod keeps its values.
  for (const pod of countsClaims(fleet) ? [] : free)
    if (findEntry(pod, fleet)?.capacity) missing += Math.max(0, size - countSeats(pod, fleet));
  return Math.min(fleet.maxPods, Math.ceil(missing / size));
}
