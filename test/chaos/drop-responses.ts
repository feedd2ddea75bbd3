/** Simulates a network that delivers requests but loses responses. */
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { belongsTo, type Operator } from './fixture.ts';
import type { ChaosWorkload } from './workload.ts';

/** More writes than any canary in these tests commits. */
const MAX_WRITES = 150;

/** For each future committed write of the workload, `isDropped` decides whether to drop the response. */
export function dropResponses({ proxy }: Operator, workload: ChaosWorkload, isDropped: () => boolean): void {
  const pending = Array.from({ length: MAX_WRITES }, () => isDropped());
  let commits = 0;
  const isNext = (write: WriteRecord) => belongsTo(write, workload) && pending[commits++] === true;
  // A fault fires only once, so each one arms the next.
  const arm = () => proxy.afterCommit(isNext, arm);
  arm();
}
