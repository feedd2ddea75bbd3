/** The first state of an attempt that this pod's memory does not know. */
import type { TransferReport, TransferRequest } from '../../core/compute-node/transfer.ts';
import type { Cause } from '../failure.ts';
import type { AnyAttempt } from './attempt-store.ts';
import type { TargetRecord } from './disk-record.ts';

export interface BeginInput {
  request: TransferRequest;
  /** The last report that was stored with the disk. */
  previous?: TransferReport;
  record: TargetRecord;
  privateKey: string;
  nowMs: number;
}

/** An attempt that had begun has lost its keys and its qemu. Unless the files say otherwise, it has failed. */
export function beginAttempt({ request, previous, record, privateKey, nowMs }: BeginInput): AnyAttempt {
  const { id, role, mode, order } = request;
  const known = previous?.id === id ? previous : undefined;
  const interrupted: Cause = {
    reason: `${role}Restarted`,
    message: `The ${role.toLowerCase()}'s pod or node was restarted during the copy. Try again`,
  };
  const hasEnded = known?.state === 'rolledBack' || known?.state === 'refused' || record === 'refused';
  const earlier = known?.reason === undefined ? undefined : { reason: known.reason, message: known.message };
  const failure = hasEnded || order ? earlier : interrupted;
  const base = { id, mode, privateKey };
  if (role === 'Target')
    return known || record !== 'none' ? { ...base, role, stage: 'refusing', failure } : { ...base, role, stage: 'new' };
  return { ...base, role, sinceMs: nowMs, ...(known ? { stage: 'rolledBack', failure } : { stage: 'new' }) };
}
