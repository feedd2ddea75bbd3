/**
 * Every task that a feature runs outside workflows. A feature can start only what is listed here, and `npm run generate`
 * writes the list to docs/architecture.md.
 */
import type { LeaderTask } from './leader/election.ts';

export interface TaskDescription {
  runsOn: 'leader' | 'everyReplica';
  /** In `workers/`. */
  file: string;
  /** Absent if it only records events, counts or fills caches. */
  writes?: string;
}

export const TASKS = {
  // Game workloads
  offers: {
    runsOn: 'leader',
    file: 'claims/offers.ts',
    writes: "a pod's address, its offer, the start and end of its claims, and its annotations for node autoscalers",
  },
  services: {
    runsOn: 'leader',
    file: 'services/task.ts',
    writes: "the Service of each server, and a workload's condition `AddressMissing`",
  },
  'player-labels': {
    runsOn: 'leader',
    file: 'players/poller.ts',
    writes:
      "a pod's player label and `safe-to-evict`, and on a ControllerRevision the query that its game has answered",
  },
  'answer-gates': { runsOn: 'leader', file: 'players/answer-gates.ts', writes: 'the readiness gate of `spec.players`' },
  'player-counts': { runsOn: 'leader', file: 'players/publish.ts', writes: "a namespace's Lease `holdfast-players`" },
  'player-guards': {
    runsOn: 'leader',
    file: 'guards/task.ts',
    writes:
      "a PlayerGuard's status, the labels and annotations of its pods, and deletes the HookRuns that nobody waits for",
  },
  servers: {
    runsOn: 'leader',
    file: 'servers/loop.ts',
    writes:
      "a server's countdown, its labels such as `held`, its world's lock, and its hook and deletion if nobody repeats the request; takes a stopping one out of its Services",
  },
  'path-checks': { runsOn: 'leader', file: 'paths/task.ts', writes: "a workload's condition `PathClosed`" },
  'secret-copies': {
    runsOn: 'leader',
    file: 'deletion/secret-copies.ts',
    writes: "a server's copy of the Secrets of its query and hooks",
  },
  'webhook-check': { runsOn: 'leader', file: 'paths/webhook-check.ts' },
  'webhook-reach': { runsOn: 'leader', file: 'protection/reach.ts', writes: 'which pods the webhooks hold' },
  'disruption-budgets': { runsOn: 'leader', file: 'protection/budgets.ts', writes: 'the budget `holdfast-in-use`' },
  'readiness-gates': {
    runsOn: 'everyReplica',
    file: 'workload/readiness-gates.ts',
    writes: "a pod's readiness gate, if no wave opens it",
  },
  'outage-mode': {
    runsOn: 'leader',
    file: 'outage/mode.ts',
    writes: "without Temporal: creates and deletes pods, and writes the workload's status",
  },
  'outage-pulls': {
    runsOn: 'leader',
    file: 'prewarm/outage.ts',
    writes: "without Temporal: a PlayerGuard's pull pods, and their progress in its status",
  },
  'outage-hooks': {
    runsOn: 'leader',
    file: 'hooks/outage.ts',
    writes:
      'without Temporal: runs the hooks of evictions, deletions and countdowns, with their Jobs, patches and statuses',
  },
  'config-status': {
    runsOn: 'leader',
    file: 'config-maps/reader.ts',
    writes: "snapshots of ConfigMaps, and a workload's `status.config`",
  },
  'config-sweep': {
    runsOn: 'leader',
    file: 'config-maps/sweep.ts',
    writes: 'deletes, restores and adopts the copies of ConfigMaps',
  },
  finalizers: {
    runsOn: 'leader',
    file: 'deletion/task.ts',
    writes:
      'the finalizer of game workloads, PlayerGuards, HookTemplates and Services, and the status of a deleted workload',
  },
  'change-causes': {
    runsOn: 'leader',
    file: 'workload/change-causes.ts',
    writes: 'the change cause of a ControllerRevision',
  },
  'match-counts': {
    runsOn: 'leader',
    file: 'claims/matches.ts',
    writes: "on a canary's ControllerRevision, the matches of each revision",
  },
  'volume-growth': {
    runsOn: 'leader',
    file: 'workload/volume-growth.ts',
    writes: 'the size of a PersistentVolumeClaim, and a condition of its GameStatefulSet',
  },
  'world-conditions': {
    runsOn: 'leader',
    file: 'workload/world-conditions.ts',
    writes: "a workload's conditions `StartBlocked` and `WorldOnDrainedNode`",
  },
  'volume-protection': {
    runsOn: 'leader',
    file: 'workload/volume-claim-protection.ts',
    writes: 'the annotations that keep Argo CD from pruning a PersistentVolumeClaim',
  },
  'sdk-accounts': {
    runsOn: 'leader',
    file: 'workload/sdk-accounts.ts',
    writes: 'the ServiceAccount and RoleBinding of Agones SDK sidecars',
  },

  // Deployments
  'traffic-guard': {
    runsOn: 'leader',
    file: 'deployment/traffic-guard.ts',
    writes: "routes, Services, PodDisruptionBudgets, and the weight in a Deployment's status",
  },
  'pod-check': {
    runsOn: 'leader',
    file: 'deployment/pod-check.ts',
    writes: "a Deployment's verdict on its unready pods",
  },
  'deployment-bootstrap': {
    runsOn: 'everyReplica',
    file: 'deployment/bootstrap.ts',
    writes: 'without Temporal: the ReplicaSets and statuses in the bootstrap namespaces',
  },
  'deployment-scale-out': {
    runsOn: 'everyReplica',
    file: 'deployment/scale-out.ts',
    writes: 'without Temporal: raises the replicas of a ReplicaSet',
  },
  'native-controller-probe': {
    runsOn: 'everyReplica',
    file: 'deployment/native-controller.ts',
    writes: 'an empty Deployment that provokes the native controller, in replace mode',
  },

  // Virtual machines
  'cluster-statuses': {
    runsOn: 'leader',
    file: 'compute-node/cluster-status.ts',
    writes: 'the status of a ComputeCluster',
  },
  'kept-disks': {
    runsOn: 'leader',
    file: 'compute-node/compute-disks.ts',
    writes:
      'ComputeDisks, the ComputeNodes that move kept disks, and the reclaim policy and new claim of their volumes; starts the erasure of a deleted ComputeDisk, and deletes its spent pod',
  },
  'node-holds': {
    runsOn: 'leader',
    file: 'compute-node/node-holds.ts',
    writes: 'the pods and the PodDisruptionBudget that make a drain wait for VM disks',
  },
  'vm-tolerations': {
    runsOn: 'leader',
    file: 'compute-node/tolerations.ts',
    writes:
      "the NoExecute tolerations of VM pods and the trial Temporal, and the label for Temporal's budget; deletes a pod that outstays a taint",
  },
  'outage-drains': {
    runsOn: 'leader',
    file: 'compute-node/outage-drains.ts',
    writes: "without Temporal: a VM's condition `DrainBlocked`",
  },
  'claim-erasure': {
    runsOn: 'leader',
    file: 'compute-node/discarded-claims.ts',
    writes: 'starts the workflow that erases a discarded PersistentVolumeClaim',
  },
  'restic-cleanup': {
    runsOn: 'leader',
    file: 'compute-node/orphaned-restic-pods.ts',
    writes: 'deletes the restic pods of abandoned backups and VMs',
  },
  'vm-drain-cap': {
    runsOn: 'leader',
    file: 'compute-node/drain-cap.ts',
    writes:
      "the label that keeps a VM's pod in its PodDisruptionBudget, or deletes the pod from a tainted node, once `maxDrainSeconds` has passed",
  },
  'stop-backups': {
    runsOn: 'leader',
    file: 'backups/worlds/stops.ts',
    writes: "the backups of `backupOnStop`, the locks of claims, and the end of a stopped pod's finalizer",
  },
  'stop-backup-retention': {
    runsOn: 'leader',
    file: 'backups/worlds/retention.ts',
    writes: 'the annotation that removes an old backup of a stop',
  },
  'outage-backups': {
    runsOn: 'leader',
    file: 'backups/worlds/outage.ts',
    writes: "without Temporal: the pods, hooks and statuses of the claims' backups that a game waits for",
  },
  'backup-schedules': {
    runsOn: 'leader',
    file: 'backups/schedule/reconciler.ts',
    writes: 'Temporal Schedules, and the status of a ComputeBackupSchedule',
  },

  // Delivery
  audits: {
    runsOn: 'leader',
    file: 'audit/task.ts',
    writes: 'the status of a Command with the verb `audit`, and deletes it',
  },
  commands: {
    runsOn: 'leader',
    file: 'commands/feature.ts',
    writes: 'delivers Commands, writes their status and deletes old ones; deletes an ImageLoader for `retry`',
  },
  'audit-records': {
    runsOn: 'leader',
    file: 'records/task.ts',
    writes: 'completes the AuditRecord of a stop, starts a workflow for it, and deletes it',
  },
  notifications: {
    runsOn: 'leader',
    file: 'notifier/leader-task.ts',
    writes: "starts a workflow for each message, and writes the Notifier's status",
  },

  // The installation
  'trial-volume': {
    runsOn: 'leader',
    file: 'temporal/built-in/trial-volume.ts',
    writes: "deletes the trial Temporal's oldest closed runs, and writes the size and annotations of its claim",
  },

  // Tasks that write no object
  'bare-selector-warnings': { runsOn: 'leader', file: 'bare-selectors.ts' },
  'config-warnings': { runsOn: 'leader', file: 'config-maps/warnings.ts' },
  'canary-crashes': {
    runsOn: 'leader',
    file: 'canary-crashes.ts',
    writes: 'signals a rollout that one of its canary pods has crashed',
  },
  'lost-save-warnings': { runsOn: 'leader', file: 'servers/lost-saves.ts' },
  'early-removal-warnings': { runsOn: 'leader', file: 'players/early-removals.ts' },
  'unanswered-hook-warnings': { runsOn: 'leader', file: 'hooks/unanswered.ts' },
  'unanswered-claim-warnings': { runsOn: 'leader', file: 'claims/unanswered.ts' },
  'canary-annotation-warnings': { runsOn: 'leader', file: 'deployment/spec-warnings.ts' },
  'traffic-warnings': { runsOn: 'leader', file: 'deployment/traffic-warnings.ts' },
  'stray-member-warnings': { runsOn: 'leader', file: 'release/misconfigured-warnings.ts' },
  'claim-counts': { runsOn: 'leader', file: 'claims/ends.ts' },
  'empty-buffer-times': { runsOn: 'leader', file: 'claims/empty-buffers.ts' },
  'pod-histories': { runsOn: 'everyReplica', file: 'hooks/pod-histories.ts' },
  'policy-checks': { runsOn: 'everyReplica', file: 'policy-check.ts' },
  'optional-watches': { runsOn: 'everyReplica', file: 'optional-resource.ts' },
  'member-connections': { runsOn: 'everyReplica', file: 'release/feature.ts' },
} as const satisfies Record<string, TaskDescription>;

type TaskName = keyof typeof TASKS;
type NameOn<Place> = { [Name in TaskName]: (typeof TASKS)[Name]['runsOn'] extends Place ? Name : never }[TaskName];

/** Must end when its signal aborts. */
type ReplicaTask = (signal: AbortSignal) => Promise<void>;

export type Task = { name: TaskName } & (
  | { runsOn: 'leader'; start: LeaderTask }
  | { runsOn: 'everyReplica'; start: ReplicaTask }
);

export const onLeader = (name: NameOn<'leader'>, start: LeaderTask): Task => ({ name, runsOn: 'leader', start });

export const onEveryReplica = (name: NameOn<'everyReplica'>, start: ReplicaTask): Task => ({
  name,
  runsOn: 'everyReplica',
  start,
});
