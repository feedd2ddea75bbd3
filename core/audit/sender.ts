/** Says who sent a command, and whether a Command proves that name. */
import type { Command } from '../../crds/command.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { quote } from './text.ts';

const MAX_TEXT_LENGTH = 200;
const MAX_NAME_LENGTH = 120;

/** A command as its sender described it. Whoever reaches Temporal can send any of these values. */
export interface SentCommand {
  verb: string;
  by?: string;
  reason?: string;
  pod?: string;
  /** Absent for a signal. The controller delivers a Command with its UID as the update ID. */
  updateId?: string;
}

export interface SenderCheck extends SentCommand {
  workflowId: string;
  runId: string;
}

/** `unknown`: the API server did not answer. */
export type Verification = 'yes' | 'no' | 'unknown';

const toText = (value: unknown): string | undefined =>
  typeof value === 'string' && value !== '' ? value.slice(0, MAX_TEXT_LENGTH).toWellFormed() : undefined;

export function toSentCommand(verb: string, payload: unknown, updateId?: string): SentCommand {
  const { by, reason, pod } = typeof payload === 'string' ? fieldsOf({ reason: payload }) : fieldsOf(payload);
  return { verb, by: toText(by), reason: toText(reason), pod: toText(pod), updateId };
}

/**
 * The controller stores the run in a Command only once the admission policy has checked its user, and a run takes each
 * update ID once. A Command that the run has rejected leaves its ID free, so it proves nothing.
 */
export const provesSender = ({ metadata, spec, status }: Command, sent: SenderCheck): boolean =>
  metadata.uid === sent.updateId &&
  spec.verb === sent.verb &&
  toText(spec.user) === sent.by &&
  toText(spec.reason) === sent.reason &&
  (status?.phase === 'Pending' || status?.phase === 'Applied') &&
  (status.deliveries ?? []).some(({ workflowId, runId }) => workflowId === sent.workflowId && runId === sent.runId);

const VERIFICATIONS: Record<Verification, string> = {
  yes: 'verified',
  no: 'not verified',
  unknown: 'could not be verified',
};

/** The start of a command's note. */
export const describeSubject = (what: string, pod: string | undefined): string =>
  pod === undefined ? what : `${what} for pod ${quote(pod, 63)}`;

export const describeSender = (by: string | undefined, verification: Verification): string =>
  `${by === undefined ? 'an unnamed sender' : quote(by, MAX_NAME_LENGTH)} (${VERIFICATIONS[verification]})`;

/** "resume by `ana` (verified): `looks good`". `what` replaces the verb, for example to name its arguments. */
export function describeCommand(sent: SentCommand, verification: Verification, what = sent.verb): string {
  const { by, reason, pod } = sent;
  return `${describeSubject(what, pod)} by ${describeSender(by, verification)}${reason === undefined ? '' : `: ${quote(reason)}`}`;
}
