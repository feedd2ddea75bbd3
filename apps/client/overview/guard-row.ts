/** Sums up a PlayerGuard in one row, and lists its servers. Both come from its status alone. */

import type { Phase } from '../../../core/game-stop/server.ts';
import { NO_SERVER, nameWaiter, PROTECTED } from '../../../core/guards/status.ts';
import { NOT_OBSERVED } from '../../../core/outcome/outcome.ts';
import { toSummary } from '../../../core/outcome/waiting.ts';
import { overrideCommand, overrideHookCommand } from '../../../core/pods/stop-commands.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { formatLabelSelector } from '../../../core/util/label-selector.ts';
import { printable } from '../../../core/util/printable.ts';
import type { GuardedServer, GuardWait, PlayerGuard } from '../../../crds/player-guard.ts';
import type { GuardServerRow, PlayerCount, Row, Staleness, Status } from './types.ts';
import { needsAttention, readVerdict } from './verdict.ts';

type WaitingServer = GuardedServer & { waiting: GuardWait };

export function toGuardRow(guard: PlayerGuard): Row {
  const { kind, metadata, spec } = guard;
  const status = toStatus(guard);
  const [wait] = needsAttention(status) ? listWaits(guard) : [];
  return {
    ...{ kind, namespace: metadata.namespace ?? '', name: metadata.name, labels: metadata.labels },
    status,
    // A verdict must not hide the wait.
    position: wait && `${nameWaiter(wait.waiting)} waits`,
    players: countGuardPlayers(guard),
    detail: printable(formatLabelSelector(spec.selector)),
  };
}

export function countGuardPlayers({ status }: PlayerGuard): PlayerCount | undefined {
  const silentServers = status?.servers?.filter(({ state }) => state === 'silent').length ?? 0;
  return status?.players === undefined ? undefined : { count: status.players, silentServers };
}

/** The longest first. */
const listWaits = ({ status }: PlayerGuard): WaitingServer[] =>
  (status?.servers ?? [])
    .filter((server): server is WaitingServer => server.waiting !== undefined)
    .sort((a, b) => a.waiting.since.localeCompare(b.waiting.since));

const describeWait = (wait: GuardWait): string =>
  `${nameWaiter(wait)} waits for the ${wait.for === 'Hook' ? 'hook' : 'players'}`;

function toStatus(guard: PlayerGuard): Status {
  const { observedGeneration = -1, conditions, pods } = guard.status ?? {};
  const protection = findCondition(conditions, PROTECTED);
  if (protection === undefined || observedGeneration < (guard.metadata.generation ?? 0))
    return { tone: 'progressing', label: 'Pending', message: toSummary(NOT_OBSERVED.message) };
  const { message = '' } = protection;
  const verdict = readVerdict(conditions);
  if (verdict !== undefined) return verdict;
  const [first, ...others] = listWaits(guard);
  const pull = findCondition(conditions, 'Prewarming');
  if (pull !== undefined && (first === undefined || first.waiting.cause === 'Update'))
    return { tone: 'progressing', label: 'Pulling images', message: printable(toSummary(pull.message ?? '')) };
  if (first === undefined) {
    const summary = printable(toSummary(message));
    if (protection.reason === NO_SERVER) return { tone: 'progressing', label: 'No server runs', message: summary };
    return pods
      ? { tone: 'healthy', label: 'Protected', message: summary }
      : { tone: 'idle', label: 'Scaled to zero', message: summary };
  }
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return {
    tone: 'progressing',
    label: first.waiting.for === 'Hook' ? 'Running hook' : 'Waiting for players',
    message: `${describeWait(first.waiting)} of pod ${first.pod}${more}`,
    since: first.waiting.since,
  };
}

/** A guarded pod has no mark and no update in place, so its phase is that of its own removal's run, which the status names. */
function findPhase(wait: GuardWait | undefined): Phase {
  if (wait === undefined || wait.dependency !== undefined) return 'Serving';
  return wait.for === 'Hook' ? 'Saving' : 'Waiting';
}

/** Nobody counts the players without a leader. */
export const listGuardServers = ({ status }: PlayerGuard, stale: Staleness | undefined): GuardServerRow[] =>
  (status?.servers ?? []).map(({ pod, state = 'not asked', players, waiting }) => ({
    pod,
    state,
    players: players === undefined || stale?.reason === 'NoLeader' ? 'unknown' : String(players),
    phase: findPhase(waiting),
    wait: waiting && { text: describeWait(waiting), since: waiting.since, hookRun: waiting.hookRun },
  }));

/** How the longest wait ends. Undefined without one. */
export function describeWayOut(guard: PlayerGuard): { advice: string; command: string } | undefined {
  const [first] = listWaits(guard);
  if (first === undefined) return undefined;
  const { players, preDeleteHook } = guard.spec;
  const bound = players?.maxWaitSeconds
    ? `spec.players.maxWaitSeconds ends a wait for players after ${players.maxWaitSeconds} s.`
    : players
      ? 'To limit the wait, set spec.players.maxWaitSeconds.'
      : 'The hook alone ends the wait.';
  const name = first.waiting.dependency ?? first.pod;
  const hasHook = preDeleteHook !== undefined && first.waiting.dependency === undefined;
  // A hook that is the wait would go on waiting in its last attempt.
  const skipsHook = hasHook && players === undefined;
  const when = skipsHook ? 'without its hook' : hasHook ? 'after its hook' : 'now';
  return {
    advice: `${bound} To stop ${name} ${when}, and cut off its players:`,
    command: (skipsHook ? overrideHookCommand : overrideCommand)({
      metadata: { name, namespace: guard.metadata.namespace },
    }),
  };
}
