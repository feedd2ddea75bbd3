/** Finds the pods that a ReplicaSet has created since they were last listed, for the notes of a rollout. */
import type { ObjectMeta } from '../../crds/kubernetes.ts';
import type { PodCursor } from '../rollout/types.ts';

/** Beyond this many pods in the last second, a later one of that second is missed, rather than an earlier one repeated. */
const MAX_CURSOR_NAMES = 20;

type Created = Pick<ObjectMeta, 'name' | 'creationTimestamp'>;

const createdAtMs = ({ creationTimestamp = '' }: Created): number => Date.parse(creationTimestamp);

/** Returns the names in order of creation. */
export function findNewPods(pods: readonly Created[], since: PodCursor): { names: string[]; cursor: PodCursor } {
  const isUnseen = ({ name }: Created): boolean => since.names.length < MAX_CURSOR_NAMES && !since.names.includes(name);
  const found = pods
    .filter((pod) => createdAtMs(pod) > since.atMs || (createdAtMs(pod) === since.atMs && isUnseen(pod)))
    .toSorted((left, right) => createdAtMs(left) - createdAtMs(right));
  const atMs = Math.max(since.atMs, ...found.slice(-1).map(createdAtMs));
  const latest = found.filter((pod) => createdAtMs(pod) === atMs).map(({ name }) => name);
  const names = [...(atMs === since.atMs ? since.names : []), ...latest].slice(0, MAX_CURSOR_NAMES);
  return { names: found.map(({ name }) => name), cursor: { atMs, names } };
}
