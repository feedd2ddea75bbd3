/** Describes a workload from Kubernetes objects alone. `holdfast get` and the dashboard's page both draw this. */

import type { Phase } from '../../../core/game-stop/server.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { AppliedCommand } from '../commands/applied.ts';
import { addServerPlayers, type Freshness } from '../overview/freshness.ts';
import type { Rollout } from '../overview/rollout.ts';
import { withFreshness } from '../overview/stale-row.ts';
import type { Row, Status } from '../overview/types.ts';
import { needsAttention } from '../overview/verdict.ts';
import { toWorkloadRow, WAITING_FOR_PLAYERS } from '../overview/workload-row.ts';
import type { PlayerWait, StepProgress } from './description-types.ts';
import { describePlayerWait } from './player-wait.ts';
import { mayHaveStopRun, toPhases, toServers } from './servers.ts';
import { describeSteps } from './steps.ts';
import type { Server } from './view.ts';

export interface WorkloadObjects {
  rollout: Rollout;
  /** The workload's own. Absent if they cannot be read. */
  pods?: readonly Pod[];
  /** May have those of other workloads, and may be empty unless `needsHookRuns`. */
  hookRuns: readonly HookRun[];
  commands: readonly AppliedCommand[];
  freshness: Freshness;
  nowMs: number;
}

export interface WorkloadDescription {
  row: Row;
  /** The last one is the update of the remaining pods. Empty without canary steps. */
  steps: StepProgress[];
  /** Absent without `pods`, and for a game workload without `spec.players`. */
  servers?: Server[];
  /** By pod name. Absent without `pods`, and for a Deployment. */
  phases?: ReadonlyMap<string, Phase>;
  playerWait?: PlayerWait;
}

export const needsHookRuns = ({ open }: Rollout, pods: readonly Pod[] = []): boolean =>
  open?.hookRun !== undefined || pods.some(mayHaveStopRun);

export function describeWorkload(objects: WorkloadObjects): WorkloadDescription {
  const { rollout, pods, hookRuns, commands, freshness, nowMs } = objects;
  const { workload } = rollout;
  const row = withFreshness(toWorkloadRow(rollout), workload, freshness);
  // A PlayerGuard may label the pods of a Deployment. Their waits are on the guard's page.
  const runs = workload.spec.players ? hookRuns : workload.kind === 'Deployment' ? [] : undefined;
  const servers = pods && runs && addServerPlayers(freshness, row.namespace, toServers(pods, runs));
  const phases = pods && workload.kind !== 'Deployment' ? toPhases(pods, hookRuns, nowMs) : undefined;
  const playerWait = servers && describePlayerWait(workload, servers);
  const status = refineStatus(row.status, objects, playerWait);
  return { row: { ...row, status }, steps: describeSteps(rollout, commands), servers, phases, playerWait };
}

/** A row is made from the workload's status, which has no counts of players and no start of a hook. */
function refineStatus(status: Status, { rollout, hookRuns }: WorkloadObjects, wait: PlayerWait | undefined): Status {
  const { outcome, open, waits } = rollout;
  if (needsAttention(status) || status.tone === 'idle') return status;
  // A hook of the user's runs before the wait, and must not be blamed on the players.
  const isBlocked = outcome.reason === 'GateWaiting' && waits.some(({ waitsForPlayers }) => waitsForPlayers);
  if (wait !== undefined && (isBlocked || outcome.state === 'completed'))
    return { ...WAITING_FOR_PLAYERS, message: wait.summary, since: wait.servers[0]?.since };
  const awaited = open?.pause ? undefined : hookRuns.find(({ metadata }) => metadata.name === open?.hookRun);
  return { ...status, since: awaited?.status?.startedAt ?? status.since };
}
