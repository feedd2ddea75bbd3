/** How long a new trial Temporal keeps closed runs. docs/reference/temporal.md has the measurements. */
import { toBytes } from '../compute-node/placement/requests.ts';

const BYTES_PER_DAY = 150 * 2 ** 20;
const MAX_DAYS = 30;

/** One day is Temporal's own default, which a size that cannot be read also gets. */
export const trialRetentionDays = (volumeSize: string): number =>
  Math.min(MAX_DAYS, Math.max(1, Math.floor(toBytes(volumeSize) / BYTES_PER_DAY)));
