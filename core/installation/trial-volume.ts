/** The volume of the trial Temporal, for the controller, the audit and the doctor. */

export const TRIAL_CLAIM = 'data-holdfast-temporal-0';
/** In the data of the Temporal namespace: the bytes that the database uses, and those that it can use. From trial-start.sh. */
export const VOLUME_KEY = 'holdfast.dev/volume';
/** In that data: runs that closed before this time may have been deleted. Also on the claim, where retention counts too. */
export const KEPT_SINCE_KEY = 'holdfast.dev/kept-since';
/** On the claim. Absent until Temporal's pod has reported. */
export const USED_PERCENT_ANNOTATION = 'holdfast.dev/used-percent';

/** Since when a Temporal namespace has all closed runs. */
export const keptSinceMs = (
  data: Record<string, string> | null | undefined,
  retentionMs: number,
  nowMs: number,
): number => Math.max(nowMs - retentionMs, Date.parse(data?.[KEPT_SINCE_KEY] ?? '') || 0);
