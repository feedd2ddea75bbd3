/** The times that follow from the duration of the leader's Lease, which its holder writes into it. */

export const MIN_LEASE_SECONDS = 10;
export const MAX_LEASE_SECONDS = 120;
/** A leader lengthens its Lease up to this by itself. That allows for the 10 s after which other writes time out. */
const MAX_AUTOMATIC_SECONDS = 30;

/** Any team can create a Lease that clients take for the leader's, so its duration is not trusted beyond the limit. */
export const leaseSecondsOf = (spec?: { leaseDurationSeconds?: number | null }): number =>
  Math.min(spec?.leaseDurationSeconds ?? MIN_LEASE_SECONDS, MAX_LEASE_SECONDS);

/** A leader steps down this long after it sent its last successful renewal, well before the Lease expires. */
export const renewDeadlineMsOf = (leaseSeconds: number): number => leaseSeconds * 700;

/** After a renewal that hangs, this leaves time for another before the deadline. */
export const requestTimeoutMsOf = (leaseSeconds: number): number => leaseSeconds * 400;

/** The duration that suits a server which takes this long. Two renewals must fit in the deadline, and the second may be slower. */
export const leaseSecondsFor = (renewalMs: number): number =>
  Math.min(Math.ceil((5 * renewalMs) / 1_000), MAX_AUTOMATIC_SECONDS);
