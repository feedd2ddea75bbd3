/** Identifies what a guest with qemu's `-cpu host` sees of the node's CPU. */
import { createHash } from 'node:crypto';

/** Power management and hyper-threading, which depend on BIOS settings and which KVM never passes on. */
const HOST_ONLY_FLAG = /^(acpi|aperfmperf|cpb|dtherm|epb|est|ht|hw_pstate|hwp.*|ida|monitor|pln|pts|rapl|smx|tm2?)$/;

/** `cpuinfo` is the text of /proc/cpuinfo. Linux lists the same features for every processor. */
export function cpuFingerprint(cpuinfo: string): string {
  const field = (name: string): string => new RegExp(`^${name}\\s*:(.*)$`, 'm').exec(cpuinfo)?.[1]?.trim() ?? '';
  const flags = field('flags')
    .split(/\s+/)
    .filter((flag) => !HOST_ONLY_FLAG.test(flag))
    .toSorted();
  const visible = [field('vendor_id'), field('cpu family'), field('model'), flags];
  return createHash('sha256').update(JSON.stringify(visible)).digest('hex').slice(0, 16);
}
