/**
 * Decides which Kubernetes events become messages. Where one cause emits two events, only one of them is listed. See
 * docs/guides/notifications.md.
 */
import { DNS_NAME_PATTERN, MAX_DNS_NAME } from '../../crds/api.ts';
import type { NotifierEvent } from '../../crds/notifier.ts';
import type { ReleasePhase } from '../../crds/release/status.ts';
import { COUNTDOWN_REASON } from '../admission/countdown.ts';
import { countsAsFailure } from '../compute-node/migration/abort.ts';
import { ABORTED } from '../compute-node/migration/record.ts';
import { GUARD_ACTION } from '../guards/status.ts';
import { REASONS, type ReasonFacts } from '../reasons.ts';
import { MEMBERS_STUCK } from '../release/attention.ts';
import { PHASE_BY_REASON } from '../release/reasons.ts';
import { COMPLETE_ACTION, FAIL_ACTION } from '../restic/event-actions.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { MIGRATION_REASON_ANNOTATION } from '../well-known-keys.ts';
import { type EventFacts, readEventFacts } from './event-facts.ts';
import type { RecordedEvent, SubjectKind } from './types.ts';

interface Rule {
  event: NotifierEvent;
  /** The `holdfast` command that deals with it. Without one, a failure suggests a look at the object. */
  verb?: 'resume' | 'retry' | 'rollback';
  /** Holdfast retries this on its own, so a repetition of the event is the same failure. */
  isRecurring?: true;
  /** The same event is a mere notice unless the object is `Stalled` for this reason. */
  needsStall?: true;
}

/** An event that may become a message. */
export interface Occurrence extends Rule, EventFacts {
  /** Differs for each occurrence, and is the same for every leader. */
  key: string;
  atMs: number;
  subject: { kind: SubjectKind; namespace: string; name: string; uid: string };
  reason: string;
  message: string;
}

type Rules = Readonly<Record<string, Rule | undefined>>;

const FAILED: Rule = { event: 'Failed' };
const RECURRING: Rule = { event: 'Failed', isRecurring: true };
const RETRYABLE: Rule = { event: 'Failed', verb: 'retry' };
const HELD: Rule = { event: 'Paused' };
const COUNTDOWN: Rule = { event: 'Countdown' };
const COMPLETED: Rule = { event: 'Completed' };

function toRule([reason, { needs, isRetried, verbs }]: [string, ReasonFacts]): [string, Rule][] {
  const verb = verbs?.find((each) => each === 'resume' || each === 'retry');
  if (needs === 'nobody') return [];
  return [[reason, { event: needs === 'repair' ? 'Failed' : 'Paused', verb, isRecurring: isRetried }]];
}

const ROLLOUT_RULES: Rules = {
  ...Object.fromEntries(Object.entries(REASONS).flatMap(toRule)),
  InPlaceNotPossible: { event: 'Failed', needsStall: true },
  PrewarmFailed: { ...RETRYABLE, needsStall: true },
  ScaledToZero: HELD,
  // The other closed paths show as a game that does not answer or start.
  WebhookUnreachable: RECURRING,
  AdmissionCannotReachGame: RECURRING,
  RolloutAborted: { event: 'Aborted' },
  RolloutCompleted: COMPLETED,
  [COUNTDOWN_REASON]: COUNTDOWN,
};

const RULE_BY_PHASE: Partial<Record<ReleasePhase, Rule>> = {
  Paused: { event: 'Paused', verb: 'resume' },
  Blocked: FAILED,
  Halted: RETRYABLE,
};

const RELEASE_RULES: Rules = {
  ...Object.fromEntries(Object.entries(PHASE_BY_REASON).map(([reason, phase]) => [reason, RULE_BY_PHASE[phase]])),
  WaitingForWindow: HELD,
  [MEMBERS_STUCK]: RECURRING,
  MemberReverted: { event: 'Failed', verb: 'rollback' },
  ReleaseAborted: { event: 'Aborted', verb: 'rollback' },
  ReleaseStarted: { event: 'Started' },
  RollbackStarted: { event: 'Started' },
  StagePassed: { event: 'StagePassed' },
  ReleaseCompleted: COMPLETED,
};

const VM_RULES: Rules = {
  Migrated: COMPLETED,
  DrainBlocked: FAILED,
  ChangeBlocked: FAILED,
  DiskAtRisk: FAILED,
  DuplicatePod: FAILED,
};

const DISK_RULES: Rules = { DiskAtRisk: FAILED, DiskLost: FAILED };

const lookUp = <T>(table: Readonly<Record<string, T>>, key = ''): T | undefined =>
  Object.hasOwn(table, key) ? table[key] : undefined;

/** A Deployment's failure can also be the reason of `Paused`, which emits a Normal event. */
function findByReason(rules: Rules, { reason, type }: RecordedEvent): Rule | undefined {
  const rule = lookUp(rules, reason);
  return rule?.event === 'Failed' && type !== 'Warning' ? undefined : rule;
}

function findVmRule(event: RecordedEvent): Rule | undefined {
  if (event.action === FAIL_ACTION) return RECURRING;
  if (event.reason !== 'MigrationFailed') return findByReason(VM_RULES, event);
  const reason = event.metadata.annotations?.[MIGRATION_REASON_ANNOTATION];
  return reason !== ABORTED && countsAsFailure({ reason }) ? FAILED : { event: 'Aborted' };
}

/** Of the guard's own action, a Warning is a new verdict, and the only other event is the start of a wait. */
function findGuardRule({ action, type, reason }: RecordedEvent): Rule | undefined {
  if (reason === 'PlayersCutOff') return FAILED;
  if (reason === COUNTDOWN_REASON) return COUNTDOWN;
  if (action !== GUARD_ACTION) return undefined;
  return type === 'Warning' ? RECURRING : HELD;
}

const RULE_FINDERS: Readonly<Record<SubjectKind, (event: RecordedEvent) => Rule | undefined>> = {
  GameDeployment: (event) => findByReason(ROLLOUT_RULES, event),
  GameStatefulSet: (event) => findByReason(ROLLOUT_RULES, event),
  Deployment: (event) => findByReason(ROLLOUT_RULES, event),
  PlayerGuard: findGuardRule,
  Release: (event) => findByReason(RELEASE_RULES, event),
  ComputeNode: findVmRule,
  ComputeDisk: (event) => findByReason(DISK_RULES, event),
  ComputeNodeBackup: ({ action }) => lookUp({ [FAIL_ACTION]: FAILED, [COMPLETE_ACTION]: COMPLETED }, action),
  ComputeBackupRepository: ({ action }) => (action === FAIL_ACTION ? RECURRING : undefined),
  ComputeBackupSchedule: ({ action }) => (action === FAIL_ACTION ? RECURRING : undefined),
};

const DNS_NAME = new RegExp(DNS_NAME_PATTERN);
const WORD = /^[A-Za-z0-9]{1,128}$/;

/** Returns undefined for an event that is no message, is malformed, or is about an object in another namespace. */
export function classify(event: RecordedEvent): Occurrence | undefined {
  const { metadata, series, reason = '', message = '' } = event;
  const { kind, namespace, name = '', uid } = event.involvedObject;
  const rule = lookUp(RULE_FINDERS, kind)?.(event);
  if (rule === undefined || namespace === undefined || namespace !== metadata.namespace) return undefined;
  const atMs = parseTimestampMs(series?.lastObservedTime ?? event.eventTime);
  const isName = name.length <= MAX_DNS_NAME && DNS_NAME.test(name);
  if (uid === undefined || Number.isNaN(atMs) || !isName || !WORD.test(reason)) return undefined;
  const facts = readEventFacts(metadata.annotations);
  // A rollback has two events for its start. The second is news only if the first did not know of the rollback.
  const key =
    rule.event === 'Started' && facts.rollback
      ? `${uid}/${facts.revision}/${facts.startTime}`
      : `${metadata.uid}/${rule.isRecurring ? 1 : (series?.count ?? 1)}`;
  return {
    ...rule,
    ...facts,
    key,
    atMs,
    subject: { kind: kind as SubjectKind, namespace, name, uid },
    reason,
    message,
  };
}
