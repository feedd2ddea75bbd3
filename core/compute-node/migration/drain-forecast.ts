/** Takes a VM through the decisions of a drain that has not begun. It adds no rule of its own. */
import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Migration, MigrationMode } from '../../../crds/compute/migration.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { findCondition } from '../../util/conditions.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import type { PlacementInput } from '../placement/types.ts';
import type { PowerStatus } from '../protocol.ts';
import {
  explainBlockedDrain,
  explainDisksLeftOnNode,
  followCordon,
  TEMPORAL_IS_DOWN,
  WAITING_FOR_TEMPORAL,
} from './cordon.ts';
import { deliverablePower } from './disk-only.ts';
import { findLiveBlocker, findObstacle } from './eligibility.ts';
import { describeNodeDisks } from './node-disks.ts';
import { toTargetPlacement } from './peer.ts';
import { activeMigration, hasMigrationBegun } from './record.ts';
import { type MigrationAttempt, placeTarget } from './target.ts';

export interface DrainOutcome {
  /** A ComputeNode or a ComputeDisk. */
  subject: KubernetesObject;
  node: string;
  effect: 'moves' | 'reboots' | 'blocks' | 'stays' | 'unknown';
  /** Continues a sentence about the subject. With `blocks` and `stays`, it is a sentence of its own that says why. */
  message: string;
}

export interface DrainRequest {
  /** Each node in turn, if absent. */
  node?: string;
  /** Only these VMs, as an apply would leave them. With `isBooting`, the guest gets the machine of its spec. */
  planned?: { vm: ComputeNode; isBooting: boolean }[];
}

/** `unchecked` has a sentence for each part that could not be tried. */
export type ForecastDrains = (request: DrainRequest) => Promise<{ outcomes: DrainOutcome[]; unchecked: string[] }>;

export interface Surroundings {
  readInput(attempt: MigrationAttempt): PlacementInput;
  findBudgetBlocker(vm: PlacedVm, mode: MigrationMode): Cause | undefined;
  /** The names of the user's budgets that select the VM. */
  budgets: string[];
}

export interface DrainForecast extends Pick<DrainOutcome, 'effect' | 'message'> {
  /** The VM with its target reserved, which later VMs must reckon with. */
  moving?: PlacedVm;
}

/** The pause between two attempts only delays the outcome. */
const LATER_MS = 3_600_000;
const UNUSED_ID = '00000000-0000-4000-8000-000000000000';
const UNKNOWN: DrainForecast = { effect: 'unknown', message: 'was not tried against other nodes' };

/** A VM that has carried out its latest request, for one that cannot be observed so. */
export function assumeSettled(vm: PlacedVm, observed?: Instance): Instance {
  const { state, sequence } = deliverablePower(vm);
  const agent = { ...observed?.agent, state: state === 'Running' ? 'running' : 'stopped', sequence } as PowerStatus;
  const pod = { metadata: { name: '' }, spec: { nodeName: vm.status.placement.node, containers: [] } };
  return { kind: 'instance', node: 'Ready', ...observed, pod: observed?.pod ?? pod, agent };
}

/** Undefined if a drain passes the VM and takes nothing from it. Without `around`, only the VM's settings are judged. */
export function forecastDrain(
  stored: PlacedVm,
  observed: Instance,
  nowMs: number,
  around?: Surroundings,
): DrainForecast | undefined {
  const { phase, power, conditions } = stored.status;
  const drainBlocked = findCondition(conditions, 'DrainBlocked');
  if (drainBlocked?.reason === WAITING_FOR_TEMPORAL) return { effect: 'blocks', message: TEMPORAL_IS_DOWN };
  const isSettled = observed.agent?.state === 'running' || observed.agent?.state === 'stopped';
  // A paused VM is Failed too. A stopped one without a pod gets one for the move.
  const getsPod = power.state === 'Stopped' && observed.pod === undefined;
  const isStuck = !isSettled && !getsPod && (phase === 'Failed' || phase === 'Lost' || phase === 'Unknown');
  const expected = isSettled || isStuck ? observed : assumeSettled(stored, observed);
  const instance = { ...expected, isCordoned: true, isDrained: true };
  const withMigration = (migration: Migration | undefined): PlacedVm => ({
    ...stored,
    status: { ...stored.status, migration, stepError: undefined },
  });
  const blocked = (vm: PlacedVm): DrainForecast | undefined => {
    const cause = explainBlockedDrain(vm, instance);
    return cause && { effect: 'blocks', message: cause.message };
  };
  const last = stored.status.migration;
  if (hasMigrationBegun(stored))
    return blocked(stored) ?? { effect: 'moves', message: `is moving to node ${last?.targetNode}` };
  const idle = withMigration(last?.phase === 'Pending' ? { ...last, phase: 'Failed', reason: undefined } : last);
  const vm = withMigration(followCordon(idle, instance, nowMs + LATER_MS));
  const migration = activeMigration(vm);
  if (migration === undefined) {
    const left = explainDisksLeftOnNode(vm, instance) && describeNodeDisks(vm, instance);
    return blocked(vm) ?? (left ? { effect: 'stays', message: left } : around ? undefined : UNKNOWN);
  }
  if (around === undefined) return UNKNOWN;
  const waitsFor = ({ reason, message }: Cause) => blocked(withMigration({ ...migration, reason, message }));
  const obstacle = findObstacle(vm, instance);
  if (obstacle?.isLasting || (obstacle && (isStuck || instance.runtime === undefined))) return waitsFor(obstacle);
  const target = placeTarget(vm, instance, migration, (attempt) => ({
    ...around.readInput(attempt),
    migration: { ...attempt.constraints, ignoresLimit: true },
  }));
  if ('reason' in target) return waitsFor(target);
  const { mode } = target.attempt;
  const budget = around.findBudgetBlocker(vm, mode);
  // A live migration waits only for other moves.
  if (budget !== undefined && mode === 'Restart') return waitsFor(budget);
  const peer = toTargetPlacement(vm, target.allocation, { instanceId: UNUSED_ID, placedAt: '' });
  return {
    ...describeMove(mode, target.allocation, findLiveBlocker(vm, instance), around.budgets),
    moving: withMigration({ ...migration, phase: 'Preparing', mode, peer, targetInstanceId: peer.instanceId }),
  };
}

function describeMove(
  mode: MigrationMode,
  target: Allocation,
  notLive: Cause | undefined,
  budgets: string[],
): DrainForecast {
  const to = `to node ${target.node}`;
  if (mode === 'Live') return { effect: 'moves', message: `migrates live ${to}` };
  if (mode === 'Stopped') return { effect: 'moves', message: `moves ${to}` };
  const turn = budgets.length > 0 ? `, once PodDisruptionBudget ${budgets.join(', ')} allows` : '';
  const why = notLive?.message ?? 'No node can take it live';
  return { effect: 'reboots', message: `moves ${to} with a reboot${turn}. ${why}` };
}
