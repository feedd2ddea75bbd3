/** What a request must get while all caches are current. invariants.ts checks at all times that no world has a second copy. */
import { revisionOf } from '../../../../core/pods/predicates.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { ModelNodes } from '../../fleet/nodes.ts';
import { claimsOf, isRunning, roomOf, stateOf } from '../invariants.ts';
import type { Checker } from '../network.ts';
import { isShared, LOCK, labelOf, runsWorld, valuesOf } from './pods.ts';
import type { Request } from './requests.ts';

/** The merged metadata of a server can hold one. */
export const TICKET = 'x'.repeat(9_000);

const FITNESS = ['fit', 'leaving or outdated', 'not Ready'];

interface Fleet {
  pods: Pod[];
  nodes: ModelNodes;
  /** The stable revision, and that of a rollout which goes on. */
  wanted: string[];
  /** The revisions that were stable before. */
  previous: string[];
}

function rankFitness(pod: Pod, { nodes, wanted }: Fleet): number {
  if (!pod.status!.conditions!.some(({ type, status }) => type === 'Ready' && status === 'True')) return 2;
  return Number(
    nodes.isLeaving(pod.spec.nodeName) || (stateOf(pod) === 'claimed' && !wanted.includes(revisionOf(pod))),
  );
}

const isStuffed = (pod: Pod): boolean =>
  !isShared(pod) && [...claimsOf(pod).values()].some((data) => data?.includes(TICKET));

export function couldTake(pod: Pod, { seats = 0, isPlayer, locks, hasTicket }: Request): boolean {
  const { counters, lists } = valuesOf(pod);
  if (counters.seats.count + seats > counters.seats.capacity) return false;
  if (isPlayer && lists.players.values.length >= lists.players.capacity) return false;
  if (stateOf(pod) !== 'claimed') return roomOf(pod) > 0;
  if ((locks && labelOf(pod, LOCK) !== 'true') || (hasTicket && isStuffed(pod))) return false;
  if (isShared(pod)) return roomOf(pod) > 0;
  const isReserved = labelOf(pod, 'holdfast.dev/claim')!.startsWith('reserved.');
  return isRunning(pod) && !isReserved && labelOf(pod, 'holdfast.dev/open') === undefined;
}

/** `fleet` is as it was before the request, and `name` is the server that the request has got. */
export function checkChoice(request: Request, name: string | undefined, fleet: Fleet, checker: Checker): void {
  const { world } = request;
  const running = fleet.pods.filter((pod) => world && runsWorld(pod, world));
  const isAbandoned = (pod: Pod): boolean =>
    stateOf(pod) === 'claimed' && ![...fleet.wanted, ...fleet.previous].includes(revisionOf(pod));
  const others = fleet.pods.filter((pod) => (world ? stateOf(pod) === 'free' : !isAbandoned(pod)));
  const allowed = running.length > 0 ? running : others;
  if (name !== undefined && running.some(isAbandoned)) checker.seen.add('a world of an aborted version is joined');
  if (!world && fleet.pods.some((pod) => isAbandoned(pod) && couldTake(pod, request)))
    checker.seen.add('passed over: an aborted version');
  const ranks = new Map(
    allowed.filter((pod) => couldTake(pod, request)).map((pod) => [pod.metadata.name, rankFitness(pod, fleet)]),
  );
  const best = [...ranks.keys()].filter((each) => ranks.get(each) === Math.min(...ranks.values()));
  if (name === undefined ? best.length > 0 : !best.includes(name))
    checker.report(`${request.name} gets ${name ?? 'no server'}, and the best are [${best.join()}]`);
  if (running.length > 0) checker.seen.add(`a world is ${FITNESS[ranks.get(name ?? '') ?? -1] ?? 'full'}`);
  if (world || name === undefined) return;
  for (const rank of ranks.values()) if (rank > ranks.get(name)!) checker.seen.add(`passed over: ${FITNESS[rank]}`);
  if (request.hasTicket && fleet.pods.some(isStuffed)) checker.seen.add('passed over: too much metadata');
}
