/**
 * Whether the user's PodDisruptionBudgets let a drain move a VM now. A budget's status cannot tell: it lags, counts both
 * pods of a migration, and expects no pod without an owner. So this evaluates the spec.
 */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Migration, MigrationMode } from '../../../crds/compute/migration.ts';
import type { DisruptionBudget } from '../../../crds/gateway.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { isActive, isTerminal, isTerminating } from '../../pods/predicates.ts';
import { BACKUP_LABEL } from '../../restic/names.ts';
import { REPOSITORY_LABEL } from '../../restic/protocol.ts';
import { hasReadyCondition } from '../../util/conditions.ts';
import { resolveIntOrPercent } from '../../util/int-or-percent.ts';
import { matchesLabelSelector } from '../../util/label-selector.ts';
import { truncateList } from '../../util/truncate.ts';
import { isMover } from '../disks/mover.ts';
import { instanceName, NAME_LABEL, PROTECTED_LABEL } from '../names.ts';
import { hasEnded, hasMigrationBegun, msInPhase } from './record.ts';

export const WAITING_FOR_BUDGET = 'WaitingForBudget';

export const BUDGETS_UNKNOWN: Cause = {
  reason: WAITING_FOR_BUDGET,
  message: 'The move reboots the guest, and the PodDisruptionBudgets of its namespace cannot be read',
};

/** How long after its move a live migration waits for a replica to become ready. */
const ARRIVAL_MS = 300_000;
const MAX_NAMES = 5;

/** The objects of the VM's namespace: budgets and pods from the cluster that runs it. `vms` may include the VM itself. */
export interface BudgetInput {
  budgets: readonly DisruptionBudget[];
  vms: readonly ComputeNode[];
  pods: readonly Pod[];
  nowMs: number;
}

interface Replica {
  name: string;
  labels?: Record<string, string>;
  isHealthy: boolean;
  isMoving?: boolean;
}

/** A user who sends a command has decided. */
export const asksToReboot = (migration: Migration | undefined): boolean =>
  migration?.cause === 'Cordon' && migration.mode === 'Restart' && !hasEnded(migration);

/** Holdfast's own budgets select the label that it removes to let a pod go. */
export const isUserBudgetOf = ({ spec }: DisruptionBudget, labels: Record<string, string> | undefined): boolean =>
  spec?.selector !== undefined &&
  spec.selector.matchLabels?.[PROTECTED_LABEL] === undefined &&
  matchesLabelSelector(spec.selector, labels);

/**
 * A reboot needs room in every budget. A live migration leaves its Services for only a few seconds, until the new pod's
 * first probe, so it waits only for its turn among the moves of a budget that has no room.
 */
export function findBudgetBlocker(vm: ComputeNode, mode: MigrationMode, input: BudgetInput): Cause | undefined {
  const pods = new Map(input.pods.map((pod) => [pod.metadata.name, pod]));
  const podOf = ({ metadata, status }: ComputeNode): Pod | undefined =>
    status?.placement && pods.get(instanceName(metadata.name, status.placement.instanceId));
  // A guest that is not ready has nothing to lose, and might otherwise never leave.
  if (mode === 'Stopped' || !(isServing(podOf(vm)) || hasReadyCondition(vm))) return undefined;
  const budgets = input.budgets.filter((budget) => isUserBudgetOf(budget, labelsOf(vm, podOf(vm))));
  if (budgets.length === 0) return undefined;

  const isNeighbor = (other: ComputeNode): boolean =>
    other.metadata.name !== vm.metadata.name &&
    !isMover(other) &&
    (other.status?.placement ?? vm.status?.placement)?.clusterUid === vm.status?.placement?.clusterUid;
  // Whoever proposes a move after this one has begun sees this one.
  const countsProposals = !hasMigrationBegun(vm);
  const vms = input.vms.filter(isNeighbor).map((each) => toReplica(each, podOf(each), countsProposals, input.nowMs));
  const others = input.pods.filter((pod) => !isTerminal(pod) && !isOfHoldfast(pod));
  for (const budget of budgets.toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))) {
    const cause = checkBudget(budget, mode, vms, others);
    if (cause !== undefined) return cause;
  }
  return undefined;
}

const isServing = (pod: Pod | undefined): boolean => pod !== undefined && isActive(pod) && hasReadyCondition(pod);

const isOfHoldfast = ({ metadata: { labels = {} } }: Pod): boolean =>
  [NAME_LABEL, BACKUP_LABEL, REPOSITORY_LABEL].some((key) => key in labels);

const labelsOf = ({ metadata, spec }: ComputeNode, pod: Pod | undefined): Record<string, string> =>
  pod?.metadata.labels ?? { ...spec.podLabels, [NAME_LABEL]: metadata.name };

/** The pod and the status must agree, because either can be behind. A pod also stays ready through a quick restart. */
function toReplica(vm: ComputeNode, pod: Pod | undefined, countsProposals: boolean, nowMs: number): Replica {
  const { migration, proposedPlacement, power } = vm.status ?? {};
  const isProposed = countsProposals && migration?.phase === 'Pending' && proposedPlacement !== undefined;
  const isLeaving = isProposed || hasMigrationBegun(vm);
  const isStopping = isTerminating(vm) || power?.state !== 'Running' || power.restart?.result === 'Pending';
  const isHealthy = !isLeaving && !isStopping && isServing(pod) && hasReadyCondition(vm);
  const hasJustMoved = migration?.phase === 'Completed' && msInPhase(migration, nowMs) < ARRIVAL_MS;
  const isMoving = !isStopping && (isLeaving || (hasJustMoved && !isHealthy));
  return { name: vm.metadata.name, labels: labelsOf(vm, pod), isHealthy, isMoving };
}

/** `vms` are all but the one that is to move. */
function checkBudget(budget: DisruptionBudget, mode: MigrationMode, vms: Replica[], others: Pod[]): Cause | undefined {
  const { metadata, spec, status } = budget;
  const isSelected = ({ labels }: Replica): boolean => isUserBudgetOf(budget, labels);
  const toPodReplica = (pod: Pod): Replica => {
    const { name, labels } = pod.metadata;
    return { name, labels, isHealthy: isServing(pod) && status?.disruptedPods?.[name] === undefined };
  };
  const [ownVms, ownPods] = [vms.filter(isSelected), others.map(toPodReplica).filter(isSelected)];
  // For `maxUnavailable` and percentages, Kubernetes expects the replicas of the pods' owners, which VMs lack.
  const expected = 1 + ownVms.length + Math.max(ownPods.length, ownPods.length > 0 ? (status?.expectedPods ?? 0) : 0);
  const maxUnavailable = resolveIntOrPercent(spec?.maxUnavailable, expected, 'up');
  const needed = resolveIntOrPercent(spec?.minAvailable, expected, 'up') ?? expected - (maxUnavailable ?? expected);
  const replicas = [...ownVms, ...ownPods];
  const healthy = replicas.filter(({ isHealthy }) => isHealthy).length;
  const awaited = replicas.filter(({ isHealthy, isMoving }) => (mode === 'Live' ? isMoving : !isHealthy));
  if (healthy >= needed || (mode === 'Live' && awaited.length === 0)) return undefined;
  const names = awaited.map(({ name }) => name).toSorted();
  const advice =
    names.length > 0
      ? `Moving or not ready: ${truncateList(names, MAX_NAMES)}`
      : 'Change the budget, or override it with holdfast vm migrate --restart';
  return {
    reason: WAITING_FOR_BUDGET,
    message: `PodDisruptionBudget ${metadata.name} needs ${needed} ready, and ${mode === 'Live' ? 'a migration' : 'a reboot'} of this VM would leave ${healthy}. ${advice}`,
  };
}
