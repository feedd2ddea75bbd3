/** Keeps the time of a drain's first eviction in a Lease, which all replicas share and which goes with its Node. */
import type { Ports } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { type DrainDeadline, findCordonTimeMs, findDrainDeadline } from '../../core/pods/drain-cap.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import type { Node } from '../../crds/kubernetes.ts';
import type { Clocks } from '../../kubernetes/clocks.ts';
import { isApiError, isApiServerOutage } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { type Lease, leases } from '../../kubernetes/resource-types.ts';

type ClockPorts = Pick<Ports, 'client' | 'log'> & { clocks: Clocks; ownNamespace: string; maxDrainMs?: number };
type Review = { isDryRun: boolean; signal: AbortSignal };

/**
 * A drain repeats a refused request. Without this limit, one eviction by a team or a descheduler would use up the time of
 * a drain that begins days later.
 */
const ABANDONED_MS = 900_000;
const RENEW_MS = 60_000;

/** Starts the clock, except in a dry run. Undefined without a cap, a drain or a record of its start. */
export async function readDrainDeadline(
  ports: ClockPorts,
  node: Node | undefined,
  review: Review,
): Promise<DrainDeadline | undefined> {
  const cordonMs = findCordonTimeMs(node);
  if (ports.maxDrainMs === undefined || node === undefined || cordonMs === undefined) return undefined;
  const firstEvictionMs = await recordFirstEviction(ports, node, cordonMs, review).catch((error: unknown) => {
    if (review.signal.aborted || isApiServerOutage(error)) throw error;
    // A count from a cordon that is days old could let every game go.
    ports.log.warn({ problem: formatErrorLine(error) }, 'failed to record a drain; the cap does not apply to it');
    return undefined;
  });
  if (firstEvictionMs === undefined) return undefined;
  return findDrainDeadline(node, ports.maxDrainMs, ports.clocks.earliestMs(), firstEvictionMs);
}

async function recordFirstEviction(
  { client, clocks, ownNamespace }: ClockPorts,
  { metadata: { name, uid = '' } }: Node,
  cordonMs: number,
  { isDryRun, signal }: Review,
): Promise<number> {
  const ref = { namespace: ownNamespace, name: `holdfast-drain-${uid}` };
  // Compared as a name and not as a time, because another machine's clock has dated the cordon.
  const holderIdentity = `cordon-${cordonMs}`;
  const startOf = ({ metadata }: Lease): number => parseTimestampMs(metadata.creationTimestamp);
  const stored = await findObject(client, leases, ref, { signal });
  const nowMs = clocks.serverMs();
  const idleMs = nowMs - parseTimestampMs(stored?.spec?.renewTime ?? stored?.metadata.creationTimestamp);
  if (stored?.spec?.holderIdentity === holderIdentity && idleMs < ABANDONED_MS) {
    if (isDryRun || idleMs < RENEW_MS) return startOf(stored);
    // A MicroTime has six decimals.
    const spec = { renewTime: new Date(nowMs).toISOString().replace('Z', '000Z') };
    // The start is known without the renewal, which the next request tries again.
    await client
      .patch(leases, ref, mergePatch({ uid: stored.metadata.uid }, { spec }), { signal })
      .catch(() => undefined);
    return startOf(stored);
  }
  if (isDryRun) return nowMs;
  const metadata = { ...ref, ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid }] };
  try {
    if (stored !== undefined) await client.delete(leases, ref, { uid: stored.metadata.uid, signal });
    return startOf(await client.create(leases, { metadata, spec: { holderIdentity } }, { signal }));
  } catch (error) {
    // A drain sends its evictions at once, so another review is starting the clock.
    if (isApiError(error, 'notFound', 'conflict', 'alreadyExists')) return nowMs;
    throw error;
  }
}
