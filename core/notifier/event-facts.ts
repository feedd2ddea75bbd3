/** What an event records in its annotations, because a Notifier may read it after the object has moved on. */
import type { ReleaseStatus } from '../../crds/release/status.ts';
import { findWait, toSummary, type WaitingStatus } from '../outcome/waiting.ts';
import { judgeRollback } from '../release/rollback.ts';
import type { Position } from '../rollout/command-text.ts';
import type { EventNote } from '../util/events.ts';
import { SUMMARY_ANNOTATION } from '../well-known-keys.ts';

export interface EventFacts extends Position {
  /** The message without the list of ways to continue. */
  summary?: string;
  /** When a Release began its version. It can run the same version again. */
  startTime?: string;
  rollback?: true;
}

type Annotations = Record<string, string>;

const KEYS: Readonly<Record<keyof EventFacts, string>> = {
  summary: SUMMARY_ANNOTATION,
  revision: 'holdfast.dev/revision',
  step: 'holdfast.dev/step',
  stage: 'holdfast.dev/stage',
  startTime: 'holdfast.dev/start-time',
  rollback: 'holdfast.dev/rollback',
};

const toAnnotations = (facts: EventFacts): Annotations =>
  Object.fromEntries(
    Object.entries(KEYS).flatMap(([field, key]) => {
      const value = facts[field as keyof EventFacts];
      return value === undefined ? [] : [[key, String(value)]];
    }),
  );

/** Undefined unless the event repeats a condition's message. */
export function annotateRolloutEvent(
  { conditions = [], waiting = [], commands }: WaitingStatus,
  message: string,
): Annotations | undefined {
  const condition = conditions.find((each) => each.message === message);
  const wait = condition && findWait(waiting, condition.type);
  return wait && toAnnotations({ ...commands, summary: wait.summary });
}

export const annotateReleaseEvent = (status: ReleaseStatus, { message, summary, stage }: EventNote): Annotations =>
  toAnnotations({
    summary: toSummary(summary ?? message),
    revision: status.version,
    stage,
    startTime: status.startTime,
    rollback: judgeRollback(status).expected || undefined,
  });

/** Whoever can create events chooses these values, and users paste them into a shell. */
const ARGUMENT = /^[A-Za-z0-9][-\w.+]{0,252}$/;

export function readEventFacts(annotations: Annotations = {}): EventFacts {
  const read = (field: keyof EventFacts, pattern: RegExp): string | undefined =>
    pattern.exec(annotations[KEYS[field]] ?? '')?.[0];
  const step = read('step', /^\d{1,6}$/);
  return {
    summary: annotations[KEYS.summary],
    revision: read('revision', ARGUMENT),
    step: step === undefined ? undefined : Number(step),
    stage: read('stage', ARGUMENT),
    startTime: annotations[KEYS.startTime],
    rollback: annotations[KEYS.rollback] === 'true' || undefined,
  };
}
