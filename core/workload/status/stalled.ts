/**
 * Partial status updates for a workload whose workflow cannot write a full status, because the workflow is stuck, an
 * activity keeps failing or the API server rejects its ControllerRevision.
 */
import type { GameWorkload, GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { formatErrorLine } from '../../errors.ts';
import type { ReadyReason } from '../../reasons.ts';
import { findCondition } from '../../util/conditions.ts';
import { formatStatusMessage } from '../../util/status-message.ts';
import { withAttention } from './attention.ts';
import { toCondition } from './conditions.ts';
import { withWaiting } from './waiting.ts';

/** The reason for `Stalled` and `Ready=False` while the API server rejects the template's ControllerRevision. */
export const REVISION_REFUSED = 'RevisionRefused';

export type Finding = Cause<ReadyReason>;

/** For an activity that Temporal retries, and whose error has no reason of its own. */
export const describeFailure = (error: unknown): Finding => ({
  reason: 'ReconcileFailed',
  message: formatStatusMessage(
    `The controller cannot reconcile this workload, and keeps retrying: ${formatErrorLine(error)}`,
  ),
});

/** Whether a matching Stalled condition exists. An omitted `message` or `generation` matches any value. */
export const hasStalledCondition = (
  conditions: Condition[] = [],
  { reason, message, generation }: Partial<Finding> & { generation?: number },
): boolean =>
  conditions.some(
    (condition) =>
      condition.type === 'Stalled' &&
      condition.reason === reason &&
      condition.message === (message ?? condition.message) &&
      condition.observedGeneration === (generation ?? condition.observedGeneration),
  );

/** Sets Ready=False and Stalled=True from the finding. Other conditions are unchanged. */
export function withStalledConditions(
  conditions: Condition[],
  finding: Finding,
  generation: number,
  nowMs: number,
): Condition[] {
  const updated = [
    toCondition('Ready', { ...finding, status: 'False' }, conditions, generation, nowMs),
    toCondition('Stalled', { ...finding, status: 'True' }, conditions, generation, nowMs),
  ];
  return [...conditions.filter(({ type }) => type !== 'Ready' && type !== 'Stalled'), ...updated];
}

/** Returns the workload's status with no other conditions changed than Ready and Stalled. */
export function stalledStatus(workload: GameWorkload, finding: Finding, nowMs: number): GameWorkloadStatus {
  const { metadata, status } = workload;
  const conditions = withStalledConditions(status?.conditions ?? [], finding, metadata.generation ?? 0, nowMs);
  return withAttention(workload, withWaiting(workload, { ...status, conditions }), nowMs);
}

/**
 * The status to write when the API server rejects the ControllerRevision. It advances `observedGeneration`, because
 * kstatus (Helm, Flux) ignores the conditions of an outdated status. The updated replica counts are unknown and are
 * removed.
 *
 * A status written by a BCS operator keeps its `observedGeneration`, the only record of which spec it describes.
 */
export function buildRevisionRejectedStatus(
  workload: GameWorkload,
  finding: Finding,
  nowMs: number,
): GameWorkloadStatus {
  const { generation = 0 } = workload.metadata;
  const stalled = stalledStatus(workload, finding, nowMs);
  const isBcsStatus = stalled.updateRevision !== undefined && availableGeneration(stalled) === undefined;
  if (isBcsStatus || recordedGeneration(stalled) === generation) return stalled;
  const { updatedReplicas: _pods, updatedReadyReplicas: _ready, ...known } = stalled;
  return { ...known, observedGeneration: generation };
}

/** Only a full status write sets the Available condition. */
const availableGeneration = ({ conditions = [] }: GameWorkloadStatus): number | undefined =>
  findCondition(conditions, 'Available')?.observedGeneration;

/**
 * The generation of the last full status, or 0 if there is none. A RevisionRefused update does not count, because it
 * does not describe the pods.
 */
export const getFullStatusGeneration = (status: GameWorkloadStatus = {}): number =>
  availableGeneration(status) ??
  (hasStalledCondition(status.conditions, { reason: REVISION_REFUSED }) ? 0 : (status.observedGeneration ?? 0));

/**
 * The generation that `status.updateRevision` belongs to. It lags behind `observedGeneration` while the revision of a
 * later spec is rejected.
 */
export const recordedGeneration = (status: GameWorkloadStatus): number | undefined =>
  availableGeneration(status) ?? status.observedGeneration;
