/** The workload state in the input of continue-as-new. Released histories store some fields under other names. */
import type { WorkloadState } from '../../core/workload/state.ts';

const STORED_NAMES = {
  needsReconcile: 'isRung',
  noProgressCount: 'fruitless',
  sent: 'told',
  dryRun: 'proof',
  hookCommands: 'gates',
  pauseWriteError: 'pauseTrouble',
  rejectedStable: 'refusedStable',
  needsConsistentRead: 'needsQuorum',
} as const satisfies Partial<Record<keyof WorkloadState, string>>;

const STATE_NAMES = Object.fromEntries(Object.entries(STORED_NAMES).map(([name, stored]) => [stored, name]));

type StoredName<Name> = Name extends keyof typeof STORED_NAMES ? (typeof STORED_NAMES)[Name] : Name;

export type CarriedState = { [Name in keyof WorkloadState as StoredName<Name>]: WorkloadState[Name] } & Partial<
  typeof RETIRED_FIELDS
>;

const renameKeys = (value: object, names: Record<string, string>): object =>
  Object.fromEntries(Object.entries(value).map(([key, field]) => [names[key] ?? key, field]));

/** A worker of 0.4.0 can get this state during an upgrade, and fails without these fields. */
const RETIRED_FIELDS = { failures: { count: 0, untilMs: 0 } };

export const toCarriedState = (state: WorkloadState): CarriedState =>
  ({ ...renameKeys(state, STORED_NAMES), ...RETIRED_FIELDS }) as CarriedState;

export const fromCarriedState = ({ failures: _, ...carried }: CarriedState): WorkloadState =>
  migrateNotices(renameKeys(carried, STATE_NAMES) as WorkloadState);

/**
 * Rewrites the notices that release 0.1.0 carried through continue-as-new. Notices are part of the status digest, so a
 * repeated notice in new wording would count as a change and schedule an activity that is not in the history.
 */
const REWORDINGS: [released: RegExp, current: string][] = [
  [/ are asked again$/, ' will be retried'],
  [/ are passed$/, ' will be skipped'],
  [/hooks that run for (.*) are ended,/, 'running hooks of $1 will be terminated'],
  [/for hooks of pods; what is for its rollout goes to/, 'for lifecycle hooks; send rollout commands to'],
  [/^(signal \w+ was) refused/, '$1 rejected'],
  [/^(rollout \S+) could not be told/, 'could not signal $1'],
];

const reword = (notice: string): string =>
  REWORDINGS.reduce((text, [released, current]) => text.replace(released, current), notice);

export function migrateNotices(state: WorkloadState): WorkloadState {
  const sent = { ...state.sent, report: migrateDigest(state.sent.report) };
  return { ...state, notices: state.notices.map(reword), sent };
}

/** The format is that of `reportDigest`. */
function migrateDigest(digest: string): string {
  if (digest === '') return digest;
  const [own, observed, isMoving, notices] = JSON.parse(digest) as [unknown, unknown, boolean, string[]];
  return JSON.stringify([own, observed, isMoving, notices.map(reword)]);
}
