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

export type CarriedState = { [Name in keyof WorkloadState as StoredName<Name>]: WorkloadState[Name] };

const renameKeys = (value: object, names: Record<string, string>): object =>
  Object.fromEntries(Object.entries(value).map(([key, field]) => [names[key] ?? key, field]));

export const toCarriedState = (state: WorkloadState): CarriedState => renameKeys(state, STORED_NAMES) as CarriedState;

export const fromCarriedState = (carried: CarriedState): WorkloadState =>
  renameKeys(carried, STATE_NAMES) as WorkloadState;
