/** The leader warns about each expired claim whose server does not answer, once in its term. */
import { CONTROLLER_INDEX, type RecorderPorts } from '../../activities/ports.ts';
import { claimExpiresAtMs } from '../../core/claims/claim.ts';
import { claimIdOf, hasOpenClaim } from '../../core/claims/end.ts';
import { describeUnansweredClaim, findWhyUnanswered } from '../../core/claims/unanswered.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { readClaimContext } from './context.ts';

type ScanPorts = Pick<RecorderPorts, 'stores' | 'recorder' | 'nowMs'>;

const SCAN_MS = 5_000;
/** The first and the last of them are 15 s apart, so a server that only stalls for a moment gets no Warning. */
const SCANS_BEFORE_WARNING = 4;

/** Returns the function that ends the leader's term. */
export function reportUnansweredClaims(ports: ScanPorts): () => void {
  /** For each expired claim, the scans in a row that found it unanswered. The count stops at the Warning. */
  let scans = new Map<string, number>();
  const timer = setInterval(() => {
    scans = new Map(
      listExpired(ports).map((pod) => {
        const key = `${pod.metadata.uid}/${claimIdOf(pod)}`;
        return [key, check(ports, pod, scans.get(key) ?? 0)];
      }),
    );
  }, SCAN_MS).unref();
  return () => clearInterval(timer);
}

function listExpired({ stores, nowMs }: ScanPorts): Pod[] {
  return stores.gameDeployments.list().flatMap(({ metadata, spec }) => {
    if (spec?.fleet?.claimSeconds === undefined) return [];
    const pods = stores.pods.byIndex(CONTROLLER_INDEX, metadata.uid ?? '');
    return pods.filter((pod) => hasOpenClaim(pod) && claimExpiresAtMs(pod, spec.fleet) <= nowMs());
  });
}

/** Returns the new count. */
function check(ports: ScanPorts, pod: Pod, scans: number): number {
  if (scans === SCANS_BEFORE_WARNING) return scans;
  const context = readClaimContext(ports, pod);
  const why = context && findWhyUnanswered(pod, context);
  if (context === undefined || why === undefined) return 0;
  if (scans + 1 === SCANS_BEFORE_WARNING)
    recordWarning(ports.recorder, context.workload, 'Claim', describeUnansweredClaim(pod, why));
  return scans + 1;
}
