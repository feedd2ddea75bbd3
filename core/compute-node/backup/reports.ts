/** Reads what an agent says about one copy. */
import { addressOf } from '../observation.ts';
import type { SnapshotReport } from '../snapshot.ts';
import type { TransferReport, TransferRequest } from '../transfer.ts';
import type { Side } from './side.ts';

export const reportOf = (side: Side | undefined, id: string): TransferReport | undefined =>
  side?.agent?.transfer?.id === id ? side.agent.transfer : undefined;

/** What the other end is told about `side`. */
export function toPeer(side: Side | undefined, id: string): TransferRequest['peer'] {
  const report = reportOf(side, id);
  const address = addressOf(side?.pod);
  return report && address ? { ...report, progress: undefined, address } : undefined;
}

export const snapshotReportOf = (side: Side | undefined, id: string): SnapshotReport | undefined =>
  side?.agent?.snapshot?.id === id ? side.agent.snapshot : undefined;
