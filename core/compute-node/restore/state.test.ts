import { expect, test } from 'vitest';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { restoreStateOf } from './state.ts';

const ACTIVE = { restore: { id: 'r' } };
const COMPLETE = { restore: { id: 'r', completedAt: '2026-01-01T00:00:00Z' } };
const PLACED = { cause: 'Restore', phase: 'Placed', earlier: { replacedBy: 'r' } };
const PENDING = { ...PLACED, phase: 'Pending' };
const FROM_CLAIM = { ...PLACED, rootCopy: { backup: 'db-1' }, earlierBoots: 2 };

test.each([
  ['no restore', {}, undefined, 'newVm none none'],
  ['a new VM from a repository', ACTIVE, undefined, 'newVm none copying'],
  ['an accepted recovery', {}, { phase: 'Pending' }, 'nodeLost leavingNode none'],
  ['a cancelled recovery', {}, { phase: 'Cancelled' }, 'nodeLost none none'],
  ['a recovery after a restore', ACTIVE, { phase: 'Placed', earlier: { replacedBy: 'q' } }, 'nodeLost none copying'],
  ['a restore in place', ACTIVE, PLACED, 'inPlace none copyingInPlace'],
  ['an undo during the copy', ACTIVE, { ...PENDING, cause: 'Undo' }, 'undo stopping copyingInPlace'],
  ['a dead node during the copy', ACTIVE, { ...PENDING, cause: undefined }, 'nodeLost leavingNode copyingInPlace'],
  ['a second restore before the release', COMPLETE, PENDING, 'inPlace stopping releasingOldDisks'],
  ['released disks', COMPLETE, { ...PLACED, earlier: { isReleased: true } }, 'inPlace none none'],
  ['a copy from a claim, before the boot', { bootCount: 2 }, FROM_CLAIM, 'inPlace none copyingInPlace'],
  ['a copy from a claim, after the boot', { bootCount: 3 }, FROM_CLAIM, 'inPlace none releasingOldDisks'],
])('the state of %s', (_, status, recovery, expected) => {
  const { cause, request, stage } = restoreStateOf({ status: { ...status, recovery } } as ComputeNode);
  expect(`${cause} ${request} ${stage}`).toBe(expected);
});
