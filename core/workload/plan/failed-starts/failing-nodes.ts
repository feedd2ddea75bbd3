import { formatRfc3339 } from '../../../util/timestamps.ts';
import { truncateList } from '../../../util/truncate.ts';
import { isAvailableOrClaimed, type PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Blocker, Move } from '../types.ts';
import { findAvoidedNodes, MEMORY_MS } from './history.ts';

const MAX_NAMES = 5;

export function addAvoidedNodes({ startFailures }: PlanSnapshot, moves: Move[]): Move[] {
  if (startFailures.nodes.length === 0) return moves;
  return moves.map((move) => {
    const nodes = move.act === 'create' ? findAvoidedNodes(startFailures, move.revision) : [];
    return nodes.length === 0 ? move : { ...move, avoidedNodes: nodes.map(({ name }) => name) };
  });
}

/** Blames no node while the revision runs on no other, because the revision may be at fault. */
export function reportFailingNodes({ startFailures, views, target, stable }: PlanSnapshot): {
  blockers: Blocker[];
  deadlinesMs: number[];
} {
  const failing = [...new Set([target, stable])].flatMap((revision) => {
    const nodes = findAvoidedNodes(startFailures, revision);
    const runsElsewhere = (view: PodView): boolean =>
      view.revision === revision &&
      isAvailableOrClaimed(view) &&
      nodes.every(({ name }) => name !== view.pod.spec.nodeName);
    return nodes.length > 0 && views.some(runsElsewhere) ? nodes : [];
  });
  if (failing.length === 0) return { blockers: [], deadlinesMs: [] };
  const names = [...new Set(failing.map(({ name }) => name))].sort();
  const deadlinesMs = failing.map(({ atMs }) => atMs + MEMORY_MS);
  const nodes = `${names.length === 1 ? 'node' : 'nodes'} ${truncateList(names, MAX_NAMES)}`;
  const message = `Pods keep failing to start on ${nodes}, so new ones prefer other nodes until ${formatRfc3339(Math.max(...deadlinesMs))}.`;
  return { blockers: [{ reason: 'NodeFailing', message, hasTime: true, isNotice: true }], deadlinesMs };
}
