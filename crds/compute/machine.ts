/** The parts of the ComputeNode spec that describe the virtual hardware. */
import { z } from 'zod';
import { type Rule, withRules } from '../rule.ts';
import { allCardsRules, cardRules, cardShape, extraCardsSchema, macSchema } from './cards.ts';
import { hasRestoredSpecRule } from './restored-spec.ts';
import { dnsName, immutable } from './rules.ts';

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
export type NetworkMode = (typeof NETWORK_MODES)[number];

export const networkModelSchema = z.enum(['Virtio', 'E1000']);
export type NetworkModel = z.infer<typeof networkModelSchema>;

export const guestOSSchema = z.enum(['Linux', 'Windows']);

function isTimeZone(timeZone: string): boolean {
  try {
    new Intl.DateTimeFormat('en', { timeZone });
    return true;
  } catch {
    return false;
  }
}

export const timeZoneSchema = withRules(z.string().min(1).max(64), [
  {
    // The function fails for a zone that the API server does not know.
    cel: "timestamp('2000-01-01T00:00:00Z').getHours(self) >= 0",
    message: 'The value must be an IANA time zone, such as Europe/Berlin.',
    reason: 'FieldValueInvalid',
    isValid: isTimeZone,
  },
]);

const networkFields = z.object({
  mode: z
    .enum(NETWORK_MODES)
    .optional()
    .describe(
      "`Bridge` gives the guest the pod's address. `Nat` gives it 192.0.2.15, translated to the pod's address, so that it can move live. `Attached` connects it to the layer 2 network of `attachment`. `User` is qemu's user-mode network, which needs no privileges and forwards only `ports`. Defaults to `Nat`, or to `Bridge` with `addressing: Static` or `podAnnotations`. Once the VM is placed, the default is the mode that it has.",
    ),
  model: networkModelSchema
    .optional()
    .describe(
      'The network card. Defaults to `Virtio`, or to `E1000` with `guestOS: Windows`. `E1000` is slower, and is for a guest without virtio drivers. A change applies at the next start or restart.',
    ),
  attachment: dnsName
    .optional()
    .describe("In Attached mode, the name of a NetworkAttachmentDefinition in the namespace of the VM's pod."),
  addressing: z
    .enum(['DHCP', 'Static'])
    .default('DHCP')
    .describe(
      'How the config drive configures the interface. cloud-init applies a `Static` address only at the first boot, so in Bridge mode it needs a fixed pod address.',
    ),
  mac: macSchema.optional().describe('MAC address of the guest. Defaults to a generated one.'),
  ...cardShape,
  extra: extraCardsSchema.optional().describe('Further cards, each on an attached network of its own.'),
  ports: z
    .array(portSchema)
    .max(64)
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['port', 'protocol'] })
    .optional()
    .describe('Ports forwarded to the guest in User mode. Bridge and Nat mode need no list.'),
  podAnnotations: z
    .record(z.string(), z.string().max(1024))
    .meta({ maxProperties: 8 })
    .optional()
    .describe(
      "Pod annotations that request a fixed address from the CNI plugin. The controller's `--vm-pod-annotations` lists the allowed keys.",
    ),
});

type Network = z.infer<typeof networkFields>;

const notInAttachedMode = (field: 'ports' | 'podAnnotations'): Rule<Network> => ({
  cel: `!has(self.mode) || self.mode != 'Attached' || !has(self.${field})`,
  message: `The field ${field} does not apply to mode Attached, in which the guest does not use the pod's address.`,
  reason: 'FieldValueInvalid',
  fieldPath: `.${field}`,
  isValid: (network) => network.mode !== 'Attached' || network[field] === undefined,
});

export const networkSchema = withRules(networkFields, [
  {
    cel: "has(self.attachment) == (has(self.mode) && self.mode == 'Attached')",
    message: 'Mode Attached requires an attachment, and no other mode has one.',
    reason: 'FieldValueInvalid',
    fieldPath: '.attachment',
    isValid: ({ mode, attachment }) => (attachment !== undefined) === (mode === 'Attached'),
  },
  {
    cel: "!has(self.mode) || self.mode != 'Attached' || self.addressing == 'DHCP'",
    message: 'In mode Attached, leave this at DHCP. For a static address, set the field address.',
    reason: 'FieldValueInvalid',
    fieldPath: '.addressing',
    isValid: ({ mode, addressing }) => mode !== 'Attached' || addressing === 'DHCP',
  },
  notInAttachedMode('ports'),
  notInAttachedMode('podAnnotations'),
  ...cardRules,
  ...allCardsRules,
  // default-rules.ts has the rule for mode, and cards.ts that for the addresses.
  ...Object.keys(networkFields.shape)
    .filter(
      (field) =>
        !['mode', 'model', 'extra', ...Object.keys(cardShape)].includes(field) &&
        !hasRestoredSpecRule(`network.${field}`),
    )
    .map(immutable),
]);

export const NUMA_IMMUTABLE = 'The field numa is immutable, except that its policy can change between Auto and None.';

export const numaSchema = withRules(
  z.object({
    policy: z
      .enum(['Auto', 'None', 'SingleNode'])
      .default('Auto')
      .describe(
        "`Auto` binds qemu's threads to a NUMA node if one has room for the VM, and otherwise leaves them unbound, as `None` always does. `SingleNode` requires a NUMA node, and never lets the guest's memory leave it.",
      ),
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
    {
      // VMs from before 0.9 have the default of their time, None. Replacing one by its own manifest makes that Auto.
      cel: "self.pinCPUs == oldSelf.pinCPUs && (self.policy == 'SingleNode') == (oldSelf.policy == 'SingleNode')",
      message: NUMA_IMMUTABLE,
      reason: 'FieldValueInvalid',
    },
  ],
);
