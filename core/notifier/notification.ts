/** Builds the message for an occurrence from the event and the object that it is about. */
import type { Condition, KubernetesObject } from '../../crds/kubernetes.ts';
import { readAttention } from '../outcome/attention.ts';
import { toSummary } from '../outcome/waiting.ts';
import { SCHEDULE_LABEL } from '../restic/listed.ts';
import { boundCommand, holdfastCommand } from '../rollout/command-text.ts';
import { findCondition } from '../util/conditions.ts';
import { truncateText } from '../util/truncate.ts';
import { RELEASE_LABEL } from '../well-known-keys.ts';
import type { Occurrence } from './classify.ts';
import type { Notification, SubjectKind } from './types.ts';

/** An object of any `SubjectKind`. */
export interface Subject extends KubernetesObject {
  status?: { conditions?: Condition[] };
}

const MAX_MESSAGE_LENGTH = 1024;
const ROLLOUT_KINDS: readonly SubjectKind[] = ['GameDeployment', 'GameStatefulSet', 'Deployment'];

/** Returns undefined if nothing is to be sent. `object` is the current object of the subject's name. */
export function buildNotification(occurrence: Occurrence, object: Subject): Notification | undefined {
  const { event, subject, reason, needsStall } = occurrence;
  const conditions = object.status?.conditions?.filter((condition) => condition.reason === reason) ?? [];
  // What a VM reports is not about its Release, which only restarts it. Nor is a countdown.
  const isAboutRollout = ROLLOUT_KINDS.includes(subject.kind) && event !== 'Countdown';
  const release = isAboutRollout ? object.metadata.labels?.[RELEASE_LABEL] : undefined;
  if (object.metadata.uid !== subject.uid) return undefined;
  if (release && (event === 'Paused' || event === 'Completed')) return undefined;
  // A message for each VM in each night would bury the failures.
  if (event === 'Completed' && object.metadata.labels?.[SCHEDULE_LABEL] !== undefined) return undefined;
  if (needsStall && !conditions.some(({ type }) => type === 'Stalled')) return undefined;
  return {
    event,
    time: new Date(occurrence.atMs).toISOString(),
    object: subject,
    reason,
    message: truncateText(summarize(occurrence), MAX_MESSAGE_LENGTH),
    ...findPosition(occurrence),
    release: release || undefined,
    needsAttention: needsAttention(object) || undefined,
    command: suggestCommand(occurrence, object),
  };
}

/** The backup kinds have no verdict of their own. */
const needsAttention = ({ status }: Subject): boolean =>
  (readAttention(status?.conditions) ?? findCondition(status?.conditions, 'Stalled', 'True')) !== undefined;

/** Leaves out the hints of the event, so that `suggestCommand` alone decides what a message suggests. */
const summarize = ({ subject: { kind }, message, summary }: Occurrence): string =>
  summary ?? (ROLLOUT_KINDS.includes(kind) ? toSummary(message) : message);

function findPosition({ subject, event, revision, step, stage, rollback }: Occurrence): Partial<Notification> {
  if (subject.kind !== 'Release') return { revision, step };
  return { version: revision, stage: event === 'Started' ? undefined : stage, rollback };
}

const WITHDRAWN_REASONS: readonly string[] = ['RolloutAborted', 'ReleaseAborted', 'MemberReverted'];

/** Falls back to `get` if a command cannot be bound to what the message reports, or would ship what was withdrawn. */
function suggestCommand(occurrence: Occurrence, { status }: Subject): string | undefined {
  const { event, verb, revision, rollback } = occurrence;
  const { kind, namespace, name } = occurrence.subject;
  if (event !== 'Paused' && event !== 'Failed' && event !== 'Aborted') return undefined;
  if (kind !== 'Release' && kind !== 'PlayerGuard' && !ROLLOUT_KINDS.includes(kind))
    return `kubectl describe ${kind.toLowerCase()}/${name} -n ${namespace}`;
  const target = { kind, metadata: { namespace, name } };
  const get = holdfastCommand('get', target);
  if (verb === undefined || revision === undefined) return get;
  if (verb === 'rollback') return rollback ? get : boundCommand(verb, target, { revision });
  // A pod's hook can fail during an abort, and `retry` would then start the rollout again.
  const isWithdrawn = status?.conditions?.some(({ reason = '' }) => WITHDRAWN_REASONS.includes(reason));
  return isWithdrawn ? get : boundCommand(verb, target, { ...occurrence, waitingFor: occurrence.reason });
}

const OUTCOMES: Readonly<Record<Notification['event'], string>> = {
  Started: 'started',
  StagePassed: 'passed a stage',
  Paused: 'is paused',
  Failed: 'failed',
  Aborted: 'was aborted',
  Completed: 'completed',
  Countdown: 'stops a server soon',
};

/** `GameDeployment games/lobby is paused`. Contains no text that a user is free to choose. */
export function formatHeadline({ event, reason, rollback, object: { kind, namespace, name } }: Notification): string {
  if (kind === 'ComputeDisk') return `${kind} ${namespace}/${name} is ${reason === 'DiskLost' ? 'lost' : 'at risk'}`;
  if (reason === 'PlayersCutOff') return `${kind} ${namespace}/${name} let a server stop with players on it`;
  // "Is paused" would suggest that the guard protects nobody.
  if (kind === 'PlayerGuard' && event !== 'Countdown')
    return `${kind} ${namespace}/${name} ${event === 'Paused' ? 'waits for players' : 'needs attention'}`;
  const isMigration = kind === 'ComputeNode' && (reason === 'Migrated' || reason === 'MigrationFailed');
  const prefix = isMigration ? 'The migration of ' : rollback ? 'The rollback of ' : '';
  return `${prefix}${kind} ${namespace}/${name} ${OUTCOMES[event]}`;
}
