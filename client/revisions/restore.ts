/** Builds the patch of a rollback: the template, the ConfigMap contents and the query for players of a revision. */

import { formatQuery } from '../../core/players/recorded-query.ts';
import { findDeclaredPort } from '../../core/pods/declared-ports.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { parsePlayers } from '../../crds/players.ts';
import type { LiveContents } from '../config-maps/live.ts';
import { planRestoration, type Restoration } from '../config-maps/restore.ts';
import type { HistoryEntry } from '../workload/view.ts';

const path = '/spec/players';
const UNCHANGED: Restoration = { operations: [], notes: [] };

function restorePlayers(object: KubernetesObject, target: HistoryEntry, entries: HistoryEntry[]): Restoration | string {
  const current = (object as GameWorkload).spec.players;
  if (current === undefined) return UNCHANGED;
  const recorded = parsePlayers(target.playersQuery) ?? current;
  // A pod can answer at a port that only a later template declares, but the API server demands the declaration.
  if (findDeclaredPort(target.template.spec, recorded.port) !== undefined) {
    if (formatQuery(recorded) === formatQuery(current)) return UNCHANGED;
    const { maxWaitSeconds, leaveServices } = current;
    return {
      operations: [{ op: 'replace', path, value: { ...recorded, maxWaitSeconds, leaveServices } }],
      notes: [`spec.players returns to the query that the revision has answered: ${formatQuery(recorded)}`],
    };
  }
  const problem = `the revision lacks the port ${recorded.port} of spec.players`;
  if (entries.some((entry) => entry !== target && entry.isOccupied))
    return `${problem}, and without that field nothing would wait for the players: try again when the servers are empty, or remove spec.players first`;
  return { operations: [{ op: 'remove', path }], notes: [`spec.players is removed, because ${problem}.`] };
}

/** Returns a string if the revision cannot be restored. */
export function restoreRevision(
  object: KubernetesObject,
  target: HistoryEntry,
  { entries, live }: { entries: HistoryEntry[]; live: LiveContents },
): Restoration | string {
  const template = planRestoration(object, target.template, live);
  if (typeof template === 'string') return template;
  const players = restorePlayers(object, target, entries);
  if (typeof players === 'string') return players;
  return { operations: [...template.operations, ...players.operations], notes: [...template.notes, ...players.notes] };
}
