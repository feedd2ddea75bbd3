import { expect, it } from 'vitest';
import { newWorkloadState, type WorkloadState } from '../../core/workload/state.ts';
import { fromCarriedState, toCarriedState } from './carried-state.ts';

/** `Required` makes the compiler flag a new field that is missing here. */
const state: Required<WorkloadState> = {
  ...newWorkloadState(),
  invalid: { revision: 'r2', message: 'rejected' },
  noProgressCount: 3,
  startFailures: { streaks: [], nodes: [], ports: [] },
  hookCommands: { retriedAtMs: 7 },
  hasNeverServed: true,
  rejectedStable: 'r1',
  createdInFull: true,
  sequences: { known: [7], latest: { rollout: 7 } },
  collisionCount: 1,
  ownPause: { mark: 'r2/1/7', standing: 'written' },
  pauseWriteError: { write: 'set r2/1/7', message: 'Forbidden.', tries: 1, retryAtMs: 9 },
  retried: ['preDeleteUpdateStrategy'],
};

it('stores every field under the name that released histories use', () => {
  expect(toCarriedState(state)).toStrictEqual({
    uid: '',
    stableRevision: '',
    updateRevision: '',
    invalid: { revision: 'r2', message: 'rejected' },
    proof: { revision: '', generation: 0 },
    rollout: null,
    unresolved: [],
    issued: [],
    backOff: { count: 0, untilMs: 0 },
    startFailures: { streaks: [], nodes: [], ports: [] },
    fruitless: 3,
    gates: { retriedAtMs: 7 },
    hasNeverServed: true,
    refusedStable: 'r1',
    sequences: { known: [7], latest: { rollout: 7 } },
    createdInFull: true,
    fence: { written: {}, gone: [] },
    needsQuorum: true,
    handled: { generation: 0, triggers: '' },
    told: { reached: '', partition: 0, blockers: '', blocked: '', spec: '', report: '', shown: '' },
    collisionCount: 1,
    pausedByUser: false,
    ownPause: { mark: 'r2/1/7', standing: 'written' },
    pauseTrouble: { write: 'set r2/1/7', message: 'Forbidden.', tries: 1, retryAtMs: 9 },
    retried: ['preDeleteUpdateStrategy'],
    events: [],
    isRung: false,
    isResync: false,
    signals: 0,
    notices: [],
  });
});

it.each([
  ['with', state],
  ['without', newWorkloadState()],
])('round-trips a state %s optional fields through JSON', (_title, original) => {
  const stored = JSON.stringify(toCarriedState(original));
  expect(fromCarriedState(JSON.parse(stored))).toStrictEqual(original);
});
