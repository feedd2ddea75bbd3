/**
 * Tells placement which nodes have the same kind of CPU. The agents compare the exact features before a live migration.
 */
import { createHash } from 'node:crypto';

/** `cpuinfo` is the text of /proc/cpuinfo. Its flags are left out, because a kernel update adds some that no guest sees. */
export function cpuFingerprint(cpuinfo: string): string {
  const field = (name: string): string => new RegExp(`^${name}\\s*:(.*)$`, 'm').exec(cpuinfo)?.[1]?.trim() ?? '';
  const kind = [field('vendor_id'), field('cpu family'), field('model')];
  return createHash('sha256').update(JSON.stringify(kind)).digest('hex').slice(0, 16);
}
