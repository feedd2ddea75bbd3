/** The parts of the ComputeNode spec that describe the virtual hardware. */
import { z } from 'zod';
import { withRules } from '../rule.ts';
import { matching } from './rules.ts';

export const resourcesSchema = z.object({
  vcpus: z.int32().min(1).max(255).describe('Number of virtual CPUs.'),
  memoryMiB: z
    .int32()
    .min(64)
    .max(4_194_304)
    .describe('Guest memory in MiB. The pod requests more, for qemu and the agent.'),
});

const portSchema = z.object({
  port: z.int32().min(1).max(65_535).describe('Port number, the same on the pod and in the guest.'),
  protocol: z.enum(['TCP', 'UDP']).default('TCP').describe('`TCP` or `UDP`.'),
});

export const NETWORK_MODES = ['Bridge', 'User', 'Nat', 'Attached'] as const;

export const networkSchema = z.object({
  mode: z
    .enum(NETWORK_MODES)
    .default('Bridge')
    .describe(
      "`Bridge` gives the guest the pod's address through a TAP device. `User` is qemu's user-mode network, which needs no privileges and forwards only `ports`.",
    ),
  addressing: z
    .enum(['DHCP', 'Static'])
    .default('DHCP')
    .describe(
      'How the config drive configures the interface. cloud-init applies a `Static` address only at the first boot, so in Bridge mode it needs a fixed pod address.',
    ),
  mac: matching(
    '^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$',
    17,
    'The address must be a lower case unicast MAC address, such as fa:16:3e:00:00:01.',
  )
    .optional()
    .describe('MAC address of the guest. Defaults to a generated one.'),
  ports: z
    .array(portSchema)
    .max(64)
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['port', 'protocol'] })
    .optional()
    .describe('Ports forwarded to the guest in User mode. Bridge mode needs no list.'),
  podAnnotations: z
    .record(z.string(), z.string().max(1024))
    .meta({ maxProperties: 8 })
    .optional()
    .describe(
      "Pod annotations that request a fixed address from the CNI plugin. The controller's `--vm-pod-annotations` lists the allowed keys.",
    ),
});

export const numaSchema = withRules(
  z.object({
    policy: z
      .enum(['None', 'SingleNode'])
      .default('None')
      .describe("`SingleNode` binds the VM's threads and memory to one NUMA node."),
    pinCPUs: z
      .boolean()
      .default(false)
      .describe('If true, each vCPU is pinned to a host CPU that no other VM is pinned to, and is not overcommitted.'),
  }),
  [
    {
      cel: "!self.pinCPUs || self.policy == 'SingleNode'",
      message: 'CPU pinning requires policy SingleNode.',
      reason: 'FieldValueInvalid',
      fieldPath: '.pinCPUs',
      isValid: ({ pinCPUs, policy }) => !pinCPUs || policy === 'SingleNode',
    },
  ],
);
