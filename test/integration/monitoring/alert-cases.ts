/** For each alert, series on which it fires, and similar ones on which it must not. */
import type { ReadyReason } from '../../../core/reasons.ts';

export type Labels = Record<string, string>;

interface Series {
  metric: string;
  labels: Labels;
  /** In promtool's notation, one sample a minute. With a pair, the two replicas differ. */
  values: string | [string, string];
}

export interface AlertCase {
  alert: string;
  when: string;
  series: Series[];
  /** The first minute in which it fires, and the alert's labels. Without it, the alert must stay silent for an hour. */
  fires?: { minute: number; labels: Labels };
}

const series = (name: string, labels: Labels, values: Series['values']): Series => ({
  metric: `holdfast_${name}`,
  labels,
  values,
});
const fires = (alert: string, when: string, minute: number, labels: Labels, ...input: Series[]): AlertCase => ({
  alert: `Holdfast${alert}`,
  when,
  series: input,
  fires: { minute, labels },
});
const silent = (alert: string, when: string, ...input: Series[]): AlertCase => ({
  alert: `Holdfast${alert}`,
  when,
  series: input,
});

const [ZERO, ONE, CLOCK] = ['0+0x60', '1+0x60', '0+60x60'];
const OBJECT = { namespace: 'games', name: 'lobby' };
const WORKLOAD = { kind: 'GameDeployment', ...OBJECT };
const CLOSED = { ...WORKLOAD, reason: 'WebhookUnreachable' };
const GAMES = { namespace: 'games' };
const CLAIM = { claim: 'data-holdfast-temporal-0' };
const WEST = { cluster: 'west' };

const waiting = (reason: ReadyReason, values = CLOCK): Series =>
  series('workload_waiting_seconds', { ...WORKLOAD, reason }, values);
const pods = (revision: string, state: string, values: string): Series =>
  series('fleet_pods', { ...OBJECT, revision, state }, values);
const failedRequests = (values: string): Series =>
  series('bells_total', { reason: 'spec', result: 'failed' }, [values, ZERO]);
const allocations = (code: string, values: string): Series =>
  series('allocator_requests_total', { ...GAMES, method: 'allocate', code }, [values, ZERO]);
const refusedCreates = (values: string): Series =>
  series('moves_total', { act: 'create', result: 'refused' }, [values, ZERO]);

/** For a gauge that exists only during trouble, and whose labels become those of the alert. */
const flagged = (alert: string, name: string, minute: number, labels: Labels): AlertCase[] => [
  fires(alert, 'its gauge stays', minute, labels, series(name, labels, ONE)),
  silent(alert, 'its gauge goes in time', series(name, labels, `1+0x${minute - 1} stale`)),
];

export const needsAttention = (reason: ReadyReason): AlertCase =>
  fires('NeedsPerson', reason, 11, { ...WORKLOAD, reason }, waiting(reason));
export const needsNobody = (reason: ReadyReason): AlertCase => silent('NeedsPerson', reason, waiting(reason));

const controller = [
  fires('WithoutTemporal', 'no replica reaches it', 5, {}, series('temporal_up', {}, ZERO)),
  silent('WithoutTemporal', 'one replica reaches it', series('temporal_up', {}, [ZERO, ONE])),
  fires('TemporalVolumeFilling', 'it stays', 5, {}, series('temporal_volume_used_ratio', CLAIM, '0.95+0x60')),
  silent('TemporalVolumeFilling', 'old runs give way', series('temporal_volume_used_ratio', CLAIM, '0.75+0x60')),
  fires('AuditShort', 'it reaches back an hour', 15, {}, series('audit_reach_seconds', CLAIM, '3600+0x60')),
  silent('AuditShort', 'the installation is new', series('audit_reach_seconds', CLAIM, '86400+60x60')),
  fires('TemporalDatabaseFailing', 'a replica sees it', 1, {}, series('temporal_database_failing', {}, [ONE, ZERO])),
  silent('TemporalDatabaseFailing', 'it recovers in time', series('temporal_database_failing', {}, '1 0+0x59')),
  fires('OutageMode', 'the leader is in it', 1, {}, series('outage_mode', {}, [ONE, ZERO])),
  silent('OutageMode', 'no replica is in it', series('outage_mode', {}, ZERO)),
  fires('NoLeader', 'no replica leads', 5, {}, series('doorbell_elected', {}, ZERO)),
  fires('NoLeader', 'no replica is scraped', 5, {}),
  silent('NoLeader', 'the leader changes', series('doorbell_elected', {}, ['1 0+0x59', '0 0 1+0x58'])),
  fires('CacheStale', 'on one replica', 5, { store: 'pods' }, series('store_fresh', { store: 'pods' }, [ONE, ZERO])),
  silent('CacheStale', 'a replica starts', series('store_fresh', { store: 'pods' }, [ONE, '0 0 1+0x58'])),
  fires('ReconcileRequestsFail', 'they keep failing', 16, {}, failedRequests('0+2x60')),
  silent('ReconcileRequestsFail', 'they fail for two minutes', failedRequests('0 9 18+0x58')),
  fires(
    'WritesRefused',
    'a create is retried every 10 minutes',
    21,
    { act: 'create' },
    refusedCreates('0 1+0x9 2+0x9 3+0x9 4+0x9'),
  ),
  silent('WritesRefused', 'they are refused for two minutes', refusedCreates('0 9 18+0x58')),
  silent('WritesRefused', 'they succeed', series('moves_total', { act: 'create', result: 'done' }, '0+9x60')),
];

const rollouts = [
  fires(
    'NeedsPerson',
    'a hook fails right after a long wait for the Release',
    30,
    { ...WORKLOAD, reason: 'GateFailed' },
    waiting('PausedByRelease', '0+60x19 stale'),
    waiting('GateFailed', '_x20 1200+60x40'),
  ),
  fires(
    'DeadlineExceeded',
    'it is',
    1,
    WORKLOAD,
    series('workload_progress_deadline_exceeded_seconds', WORKLOAD, CLOCK),
  ),
  silent('DeadlineExceeded', 'a rollout only takes long', waiting('RolloutInProgress')),
  fires('PauseForgotten', 'a pause is a day old', 2, WORKLOAD, waiting('PausedByCanaryPauseStep', '86340+60x60')),
  silent(
    'PauseForgotten',
    'the day was spent waiting for the Release',
    waiting('PausedByRelease', '86400 stale'),
    waiting('PausedByCanaryPauseStep', '_ 86460+60x59'),
  ),
  fires('PathClosed', 'a workload gets the condition', 1, CLOSED, series('workload_path_closed', CLOSED, '_ 1+0x59')),
  silent('PathClosed', 'a workload only waits', waiting('PodsNotReady')),
  ...flagged('ReleaseStalled', 'release_stalled', 10, { ...OBJECT, reason: 'MembersFailed' }),
];

const fleets = [
  fires(
    'NoFreePod',
    'all are claimed',
    2,
    OBJECT,
    pods('a', 'free', ZERO),
    pods('a', 'claimed', ONE),
    waiting('FleetFull'),
  ),
  fires(
    'NoFreePod',
    'the fleet runs empty while its Ready condition is stale',
    3,
    OBJECT,
    pods('a', 'free', ZERO),
    series('fleet_empty_seconds_total', OBJECT, [CLOCK, ZERO]),
  ),
  silent('NoFreePod', 'one revision has one', pods('a', 'free', ZERO), pods('b', 'free', ONE), waiting('FleetFull')),
  silent('NoFreePod', 'the fleet is scaled to zero', pods('a', 'free', ZERO)),
  fires('AllocatorFailing', 'calls keep failing', 6, GAMES, allocations('unavailable', '0+2x60')),
  fires('AllocatorFailing', 'it lacks a permission', 6, GAMES, allocations('failed_precondition', '0+2x60')),
  silent('AllocatorFailing', 'they fail for two minutes', allocations('unavailable', '0 9 18+0x58')),
  silent('AllocatorFailing', 'the fleet is full', allocations('resource_exhausted', '0+2x60')),
  fires('AllocatorCannotWatch', 'on one replica', 5, GAMES, series('allocator_watch_up', GAMES, [ONE, ZERO])),
  silent('AllocatorCannotWatch', 'it recovers in time', series('allocator_watch_up', GAMES, '1 0 0 1+0x57')),
];

const vms = [
  ...['Failed', 'Lost', 'Unknown'].flatMap((phase) =>
    flagged('ComputeNodesDown', 'computenodes', 10, { ...WEST, phase }),
  ),
  silent('ComputeNodesDown', 'a VM is stopped', series('computenodes', { ...WEST, phase: 'Stopped' }, ONE)),
  ...flagged('MigrationInDoubt', 'computenode_migration_in_doubt', 1, OBJECT),
  fires('ComputeClusterUnreachable', 'for all replicas', 5, WEST, series('compute_cluster_reachable', WEST, ZERO)),
  silent('ComputeClusterUnreachable', 'for one replica', series('compute_cluster_reachable', WEST, [ZERO, ONE])),
  fires('OrphanedVmPods', 'one stays', 30, WEST, series('compute_cluster_orphaned_pods', WEST, ONE)),
  silent('OrphanedVmPods', 'one goes', series('compute_cluster_orphaned_pods', WEST, '1 1 0+0x58')),
];

const backups = [
  ...flagged('BackupOverdue', 'computenode_backup_overdue', 15, { ...OBJECT, schedule: 'nightly' }),
  ...flagged('BackupScheduleStalled', 'backup_schedule_stalled', 15, { ...OBJECT, reason: 'InvalidCron' }),
  ...flagged('BackupRepositoryFailed', 'backup_repository_failed', 15, OBJECT),
  ...flagged('BackupVerificationOverdue', 'backup_repository_verification_overdue', 60, OBJECT),
];

export const ALERT_CASES: AlertCase[] = [...controller, ...rollouts, ...fleets, ...vms, ...backups];
