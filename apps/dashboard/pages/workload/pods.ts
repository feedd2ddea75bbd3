/** Counts the pods of a workload by revision and state, and picks those to list. */

import { isRestartRequested } from '../../../../core/admission/requests.ts';
import { isClaimed, isClaimedForPlayers, isOffered, stateOf } from '../../../../core/claims/claim.ts';
import { isJoined, listHolderIds } from '../../../../core/claims/joins.ts';
import { listClaimIds } from '../../../../core/claims/matches.ts';
import type { Phase } from '../../../../core/game-stop/server.ts';
import { addressOf, readAddress } from '../../../../core/pods/host-ports.ts';
import { type PlayerState, playerStateOf } from '../../../../core/pods/player-state.ts';
import {
  conditionOf,
  describeContainerFailure,
  describeInitContainerFailure,
  isActive,
  isReady,
  isTerminal,
  isTerminating,
} from '../../../../core/pods/predicates.ts';
import { printable } from '../../../../core/util/printable.ts';
import type { GameWorkloadStatus } from '../../../../crds/game-workload.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { PodHookCondition } from '../../../../crds/workload-status.ts';
import { formatHolders, listAddress } from '../../../client/claims/describe.ts';
import { describePlayers } from '../../../client/overview/types.ts';
import type { RevisionRole } from '../../../client/workload/description-types.ts';
import { isServer } from '../../../client/workload/restart.ts';
import type { Server } from '../../../client/workload/view.ts';
import { POD_STATES, type PodRow, type Pods } from '../../protocol/workload-page.ts';
import { hasEndedMatch } from '../diagnosis/pod-trouble.ts';
import { listRunningImages } from '../running-images.ts';

const MAX_LISTED = 100;
const MAX_IMAGES = 20;
const ROLE_ORDER: readonly RevisionRole[] = ['invalid', 'update', 'stable', 'held', 'old'];
const { compare } = new Intl.Collator('en', { numeric: true });

interface PodContext {
  /** Undefined for a pod of another workload. */
  findRevision(pod: Pod): string | undefined;
  roleOf(revision: string): RevisionRole;
  status: Partial<GameWorkloadStatus>;
  servers?: readonly Server[];
  /** By pod name. */
  zones?: ReadonlyMap<string, string>;
  phases?: ReadonlyMap<string, Phase>;
}

export function toPods(all: readonly Pod[], context: PodContext): Pods {
  const { findRevision, roleOf, status, zones, phases } = context;
  const servers = new Map(context.servers?.map((server) => [server.name, server]));
  const hooks = describeHooks(status);
  const rows = all.flatMap((pod): PodRow | [] => {
    const revision = findRevision(pod);
    if (revision === undefined) return [];
    const { name, creationTimestamp: createdAt } = pod.metadata;
    const restarts = (pod.status?.containerStatuses ?? []).reduce((sum, each) => sum + (each.restartCount ?? 0), 0);
    const server = servers.get(name);
    return {
      name,
      revision,
      ...judgePod(pod, phases?.get(name) ?? 'Serving', hooks.get(name) ?? { detail: describeStop(pod, server) }),
      players: server && describeGame(server),
      zone: zones?.get(name),
      isRestartable: isActive(pod) && isServer(pod) && !isRestartRequested(pod),
      images: listRunningImages(pod),
      node: pod.spec.nodeName,
      claim: hasClaimant(pod) ? describeClaim(pod) || undefined : undefined,
      address: describeAddress(pod),
      restarts,
      createdAt,
    };
  });
  const byRevision = [...Map.groupBy(rows, ({ revision }) => revision)];
  const rank = (revision: string): number => ROLE_ORDER.indexOf(roleOf(revision));
  const revisions = byRevision
    .sort(([a], [b]) => rank(a) - rank(b) || compare(a, b))
    .map(([name, pods]) => {
      const counts = [...Map.groupBy(pods, ({ state }) => state)].map(([state, { length }]) => [state, length]);
      const images = [...new Set(pods.flatMap((pod) => pod.images))].sort().slice(0, MAX_IMAGES);
      return { name, role: roleOf(name), images, counts: Object.fromEntries(counts) };
    });
  // Comparing by length first keeps ordinals in order, and is much faster than a collator.
  rows.sort(
    (a, b) =>
      POD_STATES.indexOf(a.state) - POD_STATES.indexOf(b.state) ||
      rank(a.revision) - rank(b.revision) ||
      a.name.length - b.name.length ||
      (a.name < b.name ? -1 : 1),
  );
  return { total: rows.length, revisions, pods: rows.slice(0, MAX_LISTED) };
}

function describeAddress(pod: Pod): string[] | undefined {
  const address = stateOf(pod) === undefined ? readAddress(pod) : addressOf(pod);
  return address && listAddress(address);
}

type PodStanding = Pick<PodRow, 'state' | 'detail'>;
/** What holds up a stop. It has a state only if that overrules the phase. */
type Holdup = Partial<PodStanding>;

const hasClaimant = (pod: Pod): boolean => isClaimed(pod) && !isClaimedForPlayers(pod);

const describeClaim = (pod: Pod): string =>
  isJoined(pod) ? formatHolders(listHolderIds(pod)) : listClaimIds(pod).join(', ');

const UNCOUNTED: Readonly<Record<PlayerState, string>> = {
  starting: 'Its game has not answered yet',
  empty: 'Players unknown',
  occupied: 'Has players, count unknown',
  silent: 'Its game is silent, and may have players',
};

function describeGame({ state, players }: Server): string {
  if (players === undefined) return UNCOUNTED[state];
  return players === 0 ? 'No players' : describePlayers({ count: players, silentServers: 0 });
}

function describeStop(pod: Pod, server: Server | undefined): string | undefined {
  if (server?.wait) return `Its ${server.wait.cause} waits for its players`;
  return isRestartRequested(pod) ? 'It restarts as soon as it may stop' : undefined;
}

function describeHooks(status: Partial<GameWorkloadStatus>): Map<string, Holdup> {
  const describe = (name: string, conditions: PodHookCondition[] = []): [string, Holdup][] =>
    conditions.flatMap(({ podName, phase = 'Pending', waitsForPlayers }): [string, Holdup][] => {
      const isOpen = phase === 'Pending' || phase === 'Running' || phase === 'Successful';
      const detail = `${waitsForPlayers ? 'Wait for players' : `${name} hook`}: ${phase}`;
      return isOpen && waitsForPlayers ? [] : [[podName, { state: isOpen ? undefined : 'Failing', detail }]];
    });
  return new Map([
    ...describe('Pre-delete', status.preDeleteHookCondition),
    ...describe('Pre-update', status.preInplaceHookCondition),
    ...describe('Post-update', status.postInplaceHookCondition),
  ]);
}

function judgePod(pod: Pod, phase: Phase, { state, detail }: Holdup): PodStanding {
  if (isTerminating(pod)) return { state: 'Terminating' };
  if (hasEndedMatch(pod)) return { state: 'Terminating', detail: 'Its match has ended' };
  if (isTerminal(pod)) return { state: 'Failing', detail: `Phase ${pod.status?.phase}` };
  const failure = isReady(pod) ? undefined : (describeInitContainerFailure(pod) ?? describeContainerFailure(pod));
  if (failure !== undefined) return { state: 'Failing', detail: printable(failure) };
  if (state !== undefined) return { state, detail };
  if (phase !== 'Serving') return { state: phase, detail };
  if (isReady(pod) && hasClaimant(pod)) return { state: 'Claimed', detail };
  if (isReady(pod) && playerStateOf(pod) === 'occupied') return { state: 'Occupied', detail };
  if (isReady(pod)) return { state: isOffered(pod) ? 'Free' : 'Ready', detail };
  const scheduled = conditionOf(pod, 'PodScheduled');
  return { state: 'Not ready', detail: scheduled?.status === 'False' ? printable(scheduled.reason) : detail };
}
