import { expect, test } from 'vitest';
import { PendingWork } from './pending-work.ts';
import { newWorkloadState } from './state.ts';

test('keeps a request that arrives during an observation', () => {
  const pending = new PendingWork(newWorkloadState());
  pending.requestReconcile();
  pending.startObservation();
  expect(pending.needsReconcile).toBe(false);
  pending.requestReconcile();
  pending.finishObservation();
  expect(pending.needsReconcile).toBe(true);
});

test('waits in one observation only', () => {
  const pending = new PendingWork(newWorkloadState());
  pending.waitInNextObservation();
  pending.startObservation();
  expect(pending.isWaiting).toBe(true);
  pending.finishObservation();
  expect(pending.isWaiting).toBe(false);
});

test('repairs the status after a resync, and not after another pass', () => {
  const pending = new PendingWork(newWorkloadState());
  pending.finishStatusRepair();
  pending.finishResync();
  expect(pending.isRepairDue).toBe(false);
  pending.requestResync();
  pending.finishResync();
  expect([pending.isResync, pending.isRepairDue]).toEqual([false, true]);
});

test('passes requests to the next run, which observes at once and repairs the status', () => {
  const state = newWorkloadState();
  const pending = new PendingWork(state);
  pending.requestResync();
  pending.waitInNextObservation();
  pending.finishStatusRepair();
  const { needsReconcile, isResync, isWaiting, isRepairDue } = new PendingWork({ ...state });
  expect({ needsReconcile, isResync, isWaiting, isRepairDue }).toEqual({
    needsReconcile: true,
    isResync: true,
    isWaiting: false,
    isRepairDue: true,
  });
});
