/** When a Command may act, and how long it is kept. */
import type { Command } from '../../crds/command.ts';

export const DELIVERY_TIMEOUT_MS = 60_000;
/** The controller stores a Command's UID in it. A copy keeps the annotation, but gets another UID. */
export const COMMAND_UID_ANNOTATION = 'holdfast.dev/command-uid';
/** Selects the Commands of one target. Anyone can set it, so only `status.targetUid` is proof. */
export const TARGET_UID_LABEL = 'holdfast.dev/target-uid';
/** The `status.reason` of a Command that no admission policy has checked. */
export const NOT_VERIFIED = 'NotVerified';
/** The `status.reason` of a Command whose target does not exist. */
export const NO_TARGET = 'NoTarget';
/** The `status.reason` of an expired Command that may have taken effect. */
export const OUTCOME_UNKNOWN = 'OutcomeUnknown';

/** Of the Commands that have acted, and again of those that have not. */
const KEPT_PER_TARGET = 20;
const KEPT_USERS_PER_VERB = 10;
/** The restart of a server can wait for hours, and its Command then proves who has asked for it. */
const KEPT_RESTARTS = 500;
const RESTART_KEPT_MS = 86_400_000;
/** Lets the sender read the result, even in a burst of Commands. */
const MIN_KEPT_MS = 5_000;
/** For a Command that the garbage collector will not delete with a target. */
const UNOWNED_KEPT_MS = 600_000;

export const createdAtMs = ({ metadata }: Command): number => Date.parse(metadata.creationTimestamp ?? '');

export const isFinished = ({ status }: Command): boolean => (status?.phase ?? 'Pending') !== 'Pending';

export function expiresAtMs(command: Command): number {
  const timeout = createdAtMs(command) + DELIVERY_TIMEOUT_MS;
  const { notAfter } = command.spec;
  // A time that JavaScript cannot parse has passed.
  return notAfter === undefined ? timeout : Math.min(timeout, Date.parse(notAfter) || 0);
}

export function isCopy({ metadata }: Command): boolean {
  return (metadata.annotations?.[COMMAND_UID_ANNOTATION] ?? metadata.uid) !== metadata.uid;
}

/** Creation times are whole seconds. Commands are written in order, so the resourceVersion breaks a tie. */
export const oldestFirst = (commands: readonly Command[]): Command[] =>
  commands.toSorted(
    (a, b) =>
      createdAtMs(a) - createdAtMs(b) || Number(a.metadata.resourceVersion) - Number(b.metadata.resourceVersion),
  );

export const mayHaveActed = ({ status }: Command): boolean =>
  status?.phase === 'Applied' || status?.reason === OUTCOME_UNKNOWN;

const listFinished = (commands: readonly Command[]): Command[] => oldestFirst(commands.filter(isFinished));

/** The revisions whose existence `findSurplus` needs to know. */
export function listOldRevisions(commands: readonly Command[]): string[] {
  const old = listFinished(commands).filter(isOwned).filter(mayHaveActed).slice(0, -KEPT_PER_TARGET);
  return [...new Set(old.flatMap(({ status }) => status?.revision ?? []))];
}

/** For each revision and verb, each user's last Command. A flood then displaces only Commands of its own verb. */
function listRecords(acted: readonly Command[], goneRevisions: ReadonlySet<string>): Command[] {
  const current = acted.filter(({ status }) => !goneRevisions.has(status?.revision ?? ''));
  const groups = Map.groupBy(current, ({ spec, status }) => `${status?.revision} ${status?.phase} ${spec.verb}`);
  return [...groups.values()].flatMap((group) =>
    [...Map.groupBy(group.toReversed(), ({ spec }) => spec.user).values()]
      .slice(0, KEPT_USERS_PER_VERB)
      .map(([last]) => last!),
  );
}

/** Returns those Commands of one target that are no longer kept. A revision's outcome goes with the revision. */
export function findSurplus(
  commands: readonly Command[],
  nowMs: number,
  goneRevisions: ReadonlySet<string>,
): Command[] {
  const finished = listFinished(commands);
  const isOlderThan = (ms: number) => (command: Command) =>
    nowMs - Date.parse(command.status?.completionTime ?? '') >= ms;
  const owned = finished.filter(isOwned);
  const acted = owned.filter(mayHaveActed);
  const kept = new Set([
    ...owned.filter((command) => !mayHaveActed(command)).slice(-KEPT_PER_TARGET),
    ...acted.slice(-KEPT_PER_TARGET),
    ...listRecords(acted, goneRevisions),
    ...acted.filter((command) => command.spec.podUid && !isOlderThan(RESTART_KEPT_MS)(command)).slice(-KEPT_RESTARTS),
  ]);
  return [
    ...owned.filter((command) => !kept.has(command)).filter(isOlderThan(MIN_KEPT_MS)),
    ...finished.filter((command) => !isOwned(command)).filter(isOlderThan(UNOWNED_KEPT_MS)),
  ];
}

const isOwned = ({ metadata, status }: Command): boolean =>
  metadata.ownerReferences?.some(({ uid }) => uid === status?.targetUid) === true;
