/** Builds the message for an occurrence from the event and the object that it is about. */
import type { Deployment } from '../../crds/deployment.ts';
import type { Condition, KubernetesObject } from '../../crds/kubernetes.ts';
import { readRecord } from '../deployment/rollout-record.ts';
import { parseSummary } from '../outcome/legacy.ts';
import { holdfastCommand } from '../rollout/command-text.ts';
import { truncateText } from '../util/truncate.ts';
import { RELEASE_LABEL } from '../well-known-keys.ts';
import type { Occurrence } from './classify.ts';
import type { Notification, SubjectKind } from './types.ts';

/** An object of any `SubjectKind`. */
export interface Subject extends KubernetesObject {
  status?: {
    conditions?: Condition[];
    currentStepIndex?: number;
    currentRevision?: string;
    updateRevision?: string;
    currentStage?: string;
    version?: string;
  };
}

const MAX_MESSAGE_LENGTH = 1024;
const ROLLOUT_KINDS: readonly SubjectKind[] = ['GameDeployment', 'GameStatefulSet', 'Deployment'];

/** Returns undefined if nothing is to be sent. `object` is the current object of the subject's name. */
export function buildNotification(occurrence: Occurrence, object: Subject): Notification | undefined {
  const { event, subject, reason, message, summary = parseSummary(message), needsStall } = occurrence;
  const conditions = object.status?.conditions?.filter((condition) => condition.reason === reason) ?? [];
  // What a VM reports is not about its Release, which only restarts it.
  const release = ROLLOUT_KINDS.includes(subject.kind) ? object.metadata.labels?.[RELEASE_LABEL] : undefined;
  if (object.metadata.uid !== subject.uid) return undefined;
  if (release && (event === 'Paused' || event === 'Completed')) return undefined;
  if (needsStall && !conditions.some(({ type }) => type === 'Stalled')) return undefined;
  return {
    event,
    time: new Date(occurrence.atMs).toISOString(),
    object: subject,
    reason,
    message: truncateText(ROLLOUT_KINDS.includes(subject.kind) ? summary : message, MAX_MESSAGE_LENGTH),
    ...findPosition(occurrence, object, conditions),
    release: release || undefined,
    command: suggestCommand(occurrence),
  };
}

/** `conditions` are those with the event's reason. An object that has moved on no longer shows where it happened. */
function findPosition(
  { subject, event, message }: Occurrence,
  object: Subject,
  conditions: Condition[],
): Partial<Notification> {
  const { currentStepIndex, currentRevision, updateRevision, currentStage, version } = object.status ?? {};
  if (subject.kind === 'Release') return conditions.length > 0 ? { stage: currentStage, version } : {};
  if (event === 'Completed' || !conditions.some((condition) => condition.message === message)) return {};
  if (subject.kind !== 'Deployment') return currentRevision === updateRevision ? {} : { step: currentStepIndex };
  const view = readRecord(object as Deployment)?.last?.view;
  return { step: view?.stepCount ? view.stepIndex : undefined };
}

function suggestCommand({ event, verb, subject: { kind, namespace, name } }: Occurrence): string | undefined {
  if (event === 'Completed') return undefined;
  if (kind === 'ComputeNode' || kind === 'ComputeNodeBackup')
    return `kubectl describe ${kind.toLowerCase()}/${name} -n ${namespace}`;
  return holdfastCommand(verb ?? 'get', { kind, metadata: { namespace, name } });
}

const OUTCOMES = { Paused: 'is paused', Failed: 'failed', Aborted: 'was aborted', Completed: 'completed' } as const;

/** `GameDeployment games/lobby is paused`. Contains no text that a user is free to choose. */
export function formatHeadline({ event, reason, object: { kind, namespace, name } }: Notification): string {
  const isMove = reason === 'Migrated' || reason === 'MigrationFailed';
  return `${isMove && kind === 'ComputeNode' ? 'The move of ' : ''}${kind} ${namespace}/${name} ${OUTCOMES[event]}`;
}
