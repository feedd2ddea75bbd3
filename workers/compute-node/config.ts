/** The controller's settings for VMs. */
import { z } from 'zod';
import type { VmConfig } from '../../activities/compute-node/ports.ts';
import { LABEL_KEY_PATTERN } from '../../crds/api.ts';
import { booleanValue, integerBetween, listOf, type Setting, setting } from '../settings.ts';

const ratio = z
  .string()
  .regex(/^\d+(\.\d{1,2})?$/, { error: 'must be a number with at most two decimals' })
  .transform(Number)
  .refine((value) => value >= 1 && value <= 64, { error: 'must be between 1 and 64' });
const annotationKeys = listOf(
  (key) => (new RegExp(LABEL_KEY_PATTERN).test(key) ? key : undefined),
  'is not an annotation key',
);

const ENABLED = setting(
  '--vms',
  undefined,
  'false',
  booleanValue,
  'manage ComputeNodes; needs `holdfast install --vms`',
);
const OVERCOMMIT = setting(
  '--vm-cpu-overcommit',
  'ratio',
  '4',
  ratio,
  'vCPUs per host CPU, for VMs without pinned CPUs',
);
const THRESHOLD = setting(
  '--vm-numa-threshold',
  'percent',
  '100',
  integerBetween(1, 100),
  "share of a NUMA node's CPU and memory that VMs may use",
);
const TIE_BREAK = setting(
  '--vm-tie-break',
  'rule',
  'pack',
  z.enum(['pack', 'spread'], { error: 'must be pack or spread' }),
  'among equally balanced nodes, pack chooses the fullest and spread the emptiest',
);
const UNREACHABLE = setting(
  '--vm-unreachable-seconds',
  'n',
  '120',
  integerBetween(1, 3600),
  'how long a cluster may be unreachable before its VMs become Unknown',
);
const SCHEDULING = setting(
  '--vm-scheduling-seconds',
  'n',
  '300',
  integerBetween(1, 86_400),
  'how long the first pod of a VM may be unschedulable before the VM is placed again',
);
const ANNOTATIONS = setting(
  '--vm-pod-annotations',
  'keys',
  'cni.projectcalico.org/ipAddrs,ovn.kubernetes.io/ip_address',
  annotationKeys,
  "comma-separated keys allowed in a ComputeNode's spec.network.podAnnotations",
);

export const VM_SETTINGS: readonly Setting[] = [
  ENABLED,
  OVERCOMMIT,
  THRESHOLD,
  TIE_BREAK,
  UNREACHABLE,
  SCHEDULING,
  ANNOTATIONS,
];

export const readPlacementPolicy = (read: <T>(definition: Setting) => T): VmConfig['policy'] => ({
  cpuOvercommit: read(OVERCOMMIT),
  numaThresholdPercent: read(THRESHOLD),
  tieBreak: read(TIE_BREAK),
});

/** Returns undefined if VMs are disabled. The other settings are validated either way. */
export function readVmConfig(read: <T>(definition: Setting) => T): VmConfig | undefined {
  const config: VmConfig = {
    policy: readPlacementPolicy(read),
    unreachableAfterMs: read<number>(UNREACHABLE) * 1000,
    schedulingTimeoutMs: read<number>(SCHEDULING) * 1000,
    podAnnotations: read(ANNOTATIONS),
  };
  return read<boolean>(ENABLED) ? config : undefined;
}
