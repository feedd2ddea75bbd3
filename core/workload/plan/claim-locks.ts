/** Obeys the locks of core/restic/claim-lock.ts. The admission policy would refuse these pods, but could not choose another revision. */
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { PodSpec } from '../../../crds/kubernetes.ts';
import { isActive } from '../../pods/predicates.ts';
import { listWorlds, listWorldsFor, type World } from '../../pods/worlds.ts';
import { describeLock, lockedRevisionsOf, lockOf, refuses } from '../../restic/claim-lock.ts';
import type { PartialPlan } from './kind-planner.ts';
import type { Blocker, Move, PlanInput } from './types.ts';

type Input = PlanInput<GameWorkload>;

const listLocks = ({ locks = [] }: Input, worlds: World[]): ComputeNodeBackup[] =>
  locks.filter(({ spec }) => worlds.some(({ kind, name }) => kind === 'claim' && name === spec.claim));

const specOf = ({ revisions }: Input, revision: string): PodSpec | undefined =>
  revisions.find(({ name }) => name === revision)?.template.spec;

function listLocksFor(input: Input, pod: string, revision: string): ComputeNodeBackup[] {
  const spec = specOf(input, revision);
  return spec === undefined ? [] : listLocks(input, listWorldsFor(input.workload, pod, spec));
}

/** After a failed backup, a server comes back with the revision that it had. */
export function keepLockedRevisions(input: Input, moves: Move[]): Move[] {
  if (!input.locks?.length) return moves;
  return moves.map((move) => {
    if (move.act !== 'create') return move;
    const lock = listLocksFor(input, move.pod, move.revision).find((each) => lockOf(each) === 'only');
    if (lock === undefined || !refuses(lock, move.revision)) return move;
    // A rollback names the revisions of all its worlds, and the backup knows that of this one.
    const known = [lock.status?.server?.revision ?? '', ...lockedRevisionsOf(lock)];
    return { ...move, revision: known.find((name) => specOf(input, name) && !refuses(lock, name)) ?? move.revision };
  });
}

function toBlocker(lock: ComputeNodeBackup, pod: string): Blocker {
  const { reason, message } = describeLock(lock);
  return { reason, message, pod };
}

/** An update must not delete a server that would only come back with its own revision. A full lock ends by itself. */
export function findLockBlocker(input: Input, pod: string, revision: string): Blocker | undefined {
  if (!input.locks?.length) return undefined;
  const lock = listLocksFor(input, pod, revision).find((each) => lockOf(each) !== 'all' && refuses(each, revision));
  return lock && toBlocker(lock, pod);
}

/** Puts a blocker in the place of each create that a lock refuses, and explains the pods that stay for their backup. */
export function waitForLocks(input: Input, plan: PartialPlan): PartialPlan {
  if (!input.locks?.length) return plan;
  const waits = plan.moves.map((move) =>
    move.act === 'create'
      ? listLocksFor(input, move.pod, move.revision).find((lock) => refuses(lock, move.revision))
      : undefined,
  );
  const stopped = input.pods.flatMap((pod) => {
    const lock = isActive(pod)
      ? undefined
      : listLocks(input, listWorlds(pod.spec)).find((each) => lockOf(each) === 'all');
    return lock ? toBlocker(lock, pod.metadata.name) : [];
  });
  return {
    moves: plan.moves.filter((_, index) => waits[index] === undefined),
    blockers: [
      ...plan.moves.flatMap(({ pod }, index) => (waits[index] ? toBlocker(waits[index], pod) : [])),
      ...stopped,
      ...plan.blockers,
    ],
  };
}
