/** The part of a simulated agent that takes part in a migration or a backup. It learns of its peer only through the controller. */
import type { SnapshotReport, SnapshotRequest } from '../../../core/compute-node/snapshot.ts';
import {
  isOtherKey,
  type TransferReport,
  type TransferRequest,
  type TransferState,
} from '../../../core/compute-node/transfer.ts';

/** A label for `spec.podLabels`: `slow` copies forever, `fail-live` fails live moves, `silent` never accepts, and `wiped` loses the target's storage at the yield. On a backup's pod, `damaged` changes its disk. */
export const BEHAVIOR_LABEL = 'test.holdfast.dev/transfer';

export const CHECKSUM = 'c4'.repeat(32);

export function simulateTransfer(request: TransferRequest, before?: TransferReport, behavior?: string): TransferReport {
  const { id, role, mode, order, check, peer } = request;
  const state = before?.id === id ? before.state : 'preparing';
  if (before?.id === id && ['accepted', 'refused', 'rolledBack'].includes(state)) return before;
  // Like one that has lost its pod, the source names no key.
  const targetKey = role === 'Target' ? 'first' : undefined;
  const report = (next: TransferState): TransferReport => ({ id, state: next, targetKey });
  if (role === 'Target') {
    if (behavior === 'silent') return report(state);
    if (order !== undefined) return report('refused');
    if (behavior === 'wiped' && peer?.state === 'yielded' && isOtherKey('second', peer.targetKey))
      return { id, state: 'refused', targetKey: 'second' };
    return peer?.state === 'yielded' ? { id, state: 'accepted', checksum: check && CHECKSUM } : report(state);
  }
  if (behavior === 'damaged' && check?.checksum === CHECKSUM) return { id, state: 'rolledBack', reason: 'Damaged' };
  if (order === 'TakeBack' || (order === 'Abort' && state !== 'yielded')) return report('rolledBack');
  if (peer === undefined || state === 'yielded') return report(state);
  if (behavior === 'fail-live' && mode === 'Live')
    return { id, state: 'rolledBack', reason: 'NotConverging', message: 'The guest writes too fast' };
  if (state === 'preparing' || behavior === 'slow') return report('copying');
  return request.holdsReboot ? { ...report('copying'), awaitsReboot: true } : report('yielded');
}

/** With the behavior `fail-snapshot`, the export breaks. */
export function simulateSnapshot({ id, readerKey }: SnapshotRequest, behavior?: string): SnapshotReport {
  if (behavior === 'fail-snapshot')
    return { id, state: 'failed', reason: 'ScratchFull', message: 'The guest wrote too much' };
  return { id, state: 'exported', details: `for ${readerKey}`, pauseMs: 12 };
}
