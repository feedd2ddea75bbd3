/**
 * Recovers fields from the messages of releases 0.1.0 to 0.3.0. No other module may match the words of a status or an
 * event. The CRDs of those releases prune the fields, so this also reads a newer controller's status until they are
 * upgraded. See docs/adr/0039-waits-as-status-fields.md.
 */
import type { Condition } from '../../crds/kubernetes.ts';
import { ROLLOUT_COMMANDS, type RolloutCommand, type RolloutView } from '../rollout/types.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { findCondition } from '../util/conditions.ts';
import { findWait, INITIAL_CREATION, type WaitDetails, type WaitingStatus } from './waiting.ts';

const lacksFields = ({ waiting, commands }: WaitingStatus): boolean => waiting === undefined && commands === undefined;

/** Also false after a downgrade, if the older controller has carried the fields along while the conditions moved on. */
export function hasCurrentFields(status: WaitingStatus): boolean {
  const { conditions = [], waiting = [] } = status;
  const cause =
    findCondition(conditions, 'Stalled') ?? conditions.find((each) => each.type === 'Ready' && each.status !== 'True');
  return !lacksFields(status) && findWait(waiting, cause?.type ?? 'Ready')?.reason === cause?.reason;
}

/** Missing fields alone cause no write. Under an old CRD that write would repeat without end. */
export function isStatusStored(stored: WaitingStatus & { images?: string[] } = {}, next: WaitingStatus): boolean {
  const pruned = {
    ...(lacksFields(stored) && { waiting: undefined, commands: undefined }),
    ...(stored.images === undefined && { images: undefined }),
  };
  return canonicalJson(stored) === canonicalJson({ ...next, ...pruned });
}

const RESUME_HINT = /; (?:resume with|retry runs|to go on without it,) .*$/s;
const COMMAND_HINT = /; (?:run the hook again|end it now|change the template, or start again) with .*$/s;
const ABORT_HINT = /; retry or change the template to continue\.?$/;
/** The error of `holdfast.dev/write-paused` follows the last way to resume. */
const AFTER_HINT = /(?:\/resume: \S+\/\d+|\.paused: false)\. (.+)$/;
const SINCE_SUFFIX = /\((?:pod \S+, )?since (\d{4}-\d\d-\d\dT[\d:]+Z)\)\.$/;

/** Also shortens the response to a command, whose released payload is a bare string. */
export function parseSummary(message: string): string {
  const cause = message.replace(COMMAND_HINT, '').replace(ABORT_HINT, '').replace(RESUME_HINT, '');
  return cause.replace(/ is paused since \S+Z/, ' is paused').replace(/\.$/, '');
}

/** A rollout that is open across an upgrade sends no new view until it changes. */
export function readViewText({ message, summary, cause }: RolloutView): { summary: string; cause: string } {
  if (summary !== undefined) return { summary, cause: cause ?? summary };
  return { summary: parseSummary(message), cause: message.replace(COMMAND_HINT, '').replace(RESUME_HINT, '') };
}

export const parseWorkloadWait = ({ message = '' }: Condition): WaitDetails => ({
  reason: message.startsWith('Creating the initial pods') ? INITIAL_CREATION : undefined,
  summary: parseSummary(message).replace(/: \d+ of \d+ pods are updated$/, ''),
  since: SINCE_SUFFIX.exec(message)?.[1],
  warning: AFTER_HINT.exec(message)?.[1],
});

const RELEASE_HINT = /; [^;]*`holdfast [^;]*$/;

/** The commands of the other reasons are those in the hint. */
const RELEASE_VERBS: Partial<Record<string, RolloutCommand[]>> = {
  PausedByUser: ['resume'],
  PausedByStage: ['resume', 'abort'],
  WaitingForWindow: ['skip'],
  RunningHook: ['skip'],
  HookFailed: ['retry', 'skip', 'abort'],
  MembersFailed: ['retry', 'skip', 'abort'],
  ReleaseAborted: ['retry'],
};

export function parseReleaseWait({ reason = '', message = '' }: Condition): WaitDetails {
  const hint = RELEASE_HINT.exec(message)?.[0] ?? '';
  const position = (verb: string): number => hint.indexOf(`\`holdfast ${verb} `);
  const hinted = ROLLOUT_COMMANDS.filter((verb) => position(verb) >= 0).sort(
    (left, right) => position(left) - position(right),
  );
  const isAboutVms = reason === 'MembersFailed' && message.includes('restart them yourself');
  return { summary: message.replace(RELEASE_HINT, ''), verbs: isAboutVms ? hinted : (RELEASE_VERBS[reason] ?? hinted) };
}

/** The message of a `MigrationFailed` event starts with the reason of the migration. */
export const parseMigrationReason = (message: string | undefined): string | undefined => message?.split(':')[0];
