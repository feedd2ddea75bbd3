/** The ComputeNode schema. */

import { z } from 'zod';
import { type COMPUTE_API_VERSION, COMPUTE_GROUP, COMPUTE_NODE } from '../api.ts';
import type { CustomResource, KindDefinition } from '../custom-resource.ts';
import { labelKey, labelMap, labelValue, selectedLabels } from '../label.ts';
import { dnsLabel, timestamp } from '../primitives.ts';
import { type Rule, withRules } from '../rule.ts';
import { selectorShape } from '../selector.ts';
import { addressRule } from './cards.ts';
import { type ComputeNodeStatus, computeNodeStatusSchema } from './compute-node-status.ts';
import { defaultRules } from './default-rules.ts';
import { deletionPolicySchema } from './deletion-policy.ts';
import { dataDiskSizeRule, dataDisksSchema, diskBusSchema, rootSchema } from './disks.ts';
import { freezeSchema } from './guest-agent.ts';
import { cdromSchema, imageSchema } from './image.ts';
import { livenessProbeSchema } from './liveness-probe.ts';
import { guestOSSchema, networkSchema, numaSchema, resourcesSchema, timeZoneSchema } from './machine.ts';
import { migrationPolicySchema } from './migration.ts';
import { readinessProbeSchema } from './readiness-probe.ts';
import { rebuildRules } from './rebuild.ts';
import { hasRestoredSpecRule, restoredSpecRules } from './restored-spec.ts';
import { dnsName, immutable, matching, secretKey } from './rules.ts';

const graceSeconds = z.int32().min(0).max(3600);

const tolerationSchema = z.object({
  key: labelKey.describe('Key of the taint.'),
  value: labelValue.optional().describe('Value of the taint. If absent, every value is tolerated.'),
});

const placementSchema = z.object({
  clusterSelector: selectorShape.optional().describe('Selects ComputeClusters by their labels.'),
  nodeSelector: selectedLabels.optional().describe('Labels that the node must have.'),
  nodeName: dnsName
    .optional()
    .describe(
      'The only node to consider. Changing it moves a stopped VM within its cluster, if the disk is on a claim.',
    ),
  tolerations: z
    .array(tolerationSchema)
    .max(16)
    .optional()
    .describe('Taints of ComputeClusters and nodes that the VM tolerates.'),
  antiAffinityGroup: dnsLabel
    .optional()
    .describe('VMs of one group and namespace never share a node, and prefer different clusters.'),
});

const restartSchema = z.object({
  id: z.string().min(1).max(63).describe('Any text. Each change restarts the VM once.'),
  mode: z
    .enum(['Soft', 'Hard'])
    .default('Soft')
    .describe('`Soft` shuts the guest down through ACPI first. `Hard` cuts the power.'),
  gracePeriodSeconds: graceSeconds
    .optional()
    .describe('How long a soft restart waits for the guest. Defaults to `terminationGracePeriodSeconds`.'),
  fallback: z
    .enum(['Hard', 'None'])
    .default('Hard')
    .describe('What happens when the grace period ends: `Hard` cuts the power, and `None` leaves the guest running.'),
  notAfter: timestamp
    .optional()
    .describe(
      'The restart expires if it has not reached the pod by this time. Defaults to one hour after it was observed.',
    ),
});

const userDataSchema = z.object({
  name: dnsName.describe("Name of a Secret in the ComputeNode's namespace."),
  key: secretKey.default('userdata').describe('Key in the Secret. Its value may have at most 49,149 bytes.'),
});

const passwordSchema = userDataSchema.extend({
  key: secretKey
    .default('password')
    .describe('Key in the Secret. Its value must be one line of at most 127 characters.'),
});

const metadataSchema = withRules(z.record(z.string(), z.string().max(255)).meta({ maxProperties: 128 }), [
  {
    cel: "self.all(key, key != 'dsmode' && size(key) <= 255)",
    message: 'A key must have at most 255 characters and must not be dsmode, which cloud-init reserves.',
    reason: 'FieldValueInvalid',
    isValid: (metadata) => Object.keys(metadata).every((key) => key !== 'dsmode' && key.length <= 255),
  },
]);

const immutableFields = {
  image: imageSchema
    .optional()
    .describe(
      'Initial content of the root disk. Required unless `root` names an existing disk or claim. Immutable, except with `root.onImageChange: Rebuild`, or in a VM that is restored from `backup`.',
    ),
  firmware: z
    .enum(['BIOS', 'UEFI'])
    .optional()
    .describe(
      'Defaults to `UEFI` for a disk that has booted with UEFI or can boot only with it, and otherwise to `BIOS`. Immutable.',
    ),
  availabilityZone: dnsName
    .optional()
    .describe('Only ComputeClusters in this zone are considered. Defaults to all. Immutable.'),
  uuid: matching('^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$', 36, 'The value must be a lower case UUID.')
    .optional()
    .describe('SMBIOS UUID and cloud-init instance ID. Defaults to `metadata.uid`. Immutable.'),
  hostname: dnsLabel.optional().describe('Host name on the config drive. Defaults to `metadata.name`. Immutable.'),
  userDataSecretRef: userDataSchema
    .optional()
    .describe(
      'User data on the config drive. It is copied when the VM is provisioned or rebuilt. Immutable, except with `root.onImageChange: Rebuild`.',
    ),
  passwordSecretRef: passwordSchema
    .optional()
    .describe(
      "With `guestOS: Windows`, the password on the config drive for cloudbase-init's user, by default `Admin`. Immutable.",
    ),
  metadata: metadataSchema
    .optional()
    .describe("Key-value pairs under `meta` in the config drive's `meta_data.json`. Immutable."),
};

type ProbeField = 'readinessProbe' | 'livenessProbe';

const needsReachableGuest = (
  field: ProbeField,
): Rule<Partial<Record<ProbeField, object>> & { network: { mode?: string } }> => ({
  cel: `!has(self.${field}) || !has(self.network.mode) || self.network.mode != 'Attached'`,
  message: 'A probe cannot reach a guest in network mode Attached.',
  reason: 'FieldValueInvalid',
  fieldPath: `.${field}`,
  isValid: (spec) => spec[field] === undefined || spec.network.mode !== 'Attached',
});

type WindowsField = 'timeZone' | 'passwordSecretRef';

const needsWindows = (field: WindowsField): Rule<Partial<Record<WindowsField | 'guestOS', unknown>>> => ({
  cel: `!has(self.${field}) || has(self.guestOS) && self.guestOS == 'Windows'`,
  message: `The field ${field} requires guestOS Windows.`,
  reason: 'FieldValueInvalid',
  fieldPath: `.${field}`,
  isValid: (spec) => spec[field] === undefined || spec.guestOS === 'Windows',
});

export const computeNodeSpecSchema = withRules(
  z.object({
    resources: resourcesSchema.describe('Size of the VM. A change applies at the next start or restart.'),
    root: rootSchema.default({}).describe('The root disk.'),
    guestOS: guestOSSchema
      .optional()
      .describe(
        'Defaults to `Linux`. `Windows` gives the guest the Hyper-V enlightenments, a clock in local time, and devices that need no extra driver. A change applies at the next start or restart.',
      ),
    timeZone: timeZoneSchema
      .optional()
      .describe(
        'With `guestOS: Windows`, the time zone of the hardware clock, such as `Europe/Berlin`. Defaults to UTC. A change applies at the next boot.',
      ),
    diskBus: diskBusSchema
      .optional()
      .describe(
        'How the guest sees its disks. Defaults to `Virtio`, or to `SATA` with `guestOS: Windows`. `SATA` is slower, and is for a guest without virtio drivers. A change applies at the next start or restart.',
      ),
    dataDisks: dataDisksSchema
      .optional()
      .describe('More disks. Adding or removing one applies at the next start or restart.'),
    cdrom: cdromSchema
      .optional()
      .describe(
        'A CD, to install or rescue a system. Its drive comes with the next start or restart. A running guest then gets another `url` and `sha256` at once, and a removal ejects the CD.',
      ),
    readinessProbe: readinessProbeSchema
      .optional()
      .describe(
        'If set, the VM and its pod are ready only while the guest answers. A change applies at the next start or restart.',
      ),
    livenessProbe: livenessProbeSchema
      .optional()
      .describe(
        'If set, a guest that stops answering is restarted, whatever `onCrash` says. Restarts back off to 5 minutes. A change applies at once.',
      ),
    cpuModel: matching(
      '^[A-Za-z0-9][-A-Za-z0-9_.]*(,[-+][a-z0-9][-a-z0-9_.]*)*$',
      253,
      'The value must be the name of a qemu CPU model, which `,+feature` and `,-feature` may follow.',
    )
      .optional()
      .describe(
        "A CPU model of qemu with any added and removed features, such as `EPYC-Rome,-xsaves,+amd-ssbd`. Defaults to the node's CPU, with which the VM moves live only between equal CPUs. A change applies at the next start or restart.",
      ),
    network: networkSchema
      .default({ addressing: 'DHCP' })
      .describe(
        'The network cards. Immutable, except for `model`, `allowedMACs` and which cards `extra` has, and that with DHCP `mode` can change between `Bridge` and `Nat`. A change applies at the next start or restart.',
      ),
    sshKeys: z
      .array(matching(String.raw`^[^\r\n]+\n?$`, 4096, 'An SSH key must be one line.'))
      .max(32)
      .optional()
      .describe(
        'Public SSH keys on the config drive. A change, including a removal, reaches a guest that runs qemu-guest-agent.',
      ),
    freeze: freezeSchema
      .optional()
      .describe(
        'Whether backups freeze the file systems of a guest that runs qemu-guest-agent. A change applies at once.',
      ),
    numa: numaSchema
      .default({ policy: 'Auto', pinCPUs: false })
      .describe(
        'NUMA placement. Immutable, except that `policy` can change between `Auto` and `None`. That applies when the VM next moves or is resized.',
      ),
    ...immutableFields,
    migration: migrationPolicySchema.optional().describe('When the VM moves to another node by itself.'),
    placement: placementSchema
      .optional()
      .describe(
        'Constraints on the cluster and node, and on the target of a migration. Only a change of `nodeName` causes a migration.',
      ),
    podLabels: labelMap.optional().describe('Additional labels of the pod, for Services and NetworkPolicies.'),
    powerState: z
      .enum(['Running', 'Stopped'])
      .default('Running')
      .describe(
        'Changing it starts or stops the VM. A later `start` or `stop` command overrides it until it changes again.',
      ),
    restart: restartSchema.optional().describe('Requests a restart.'),
    onGuestShutdown: z
      .enum(['Stop', 'Restart'])
      .default('Stop')
      .describe('What happens when the guest powers itself off.'),
    onCrash: z
      .enum(['Restart', 'Stop'])
      .default('Restart')
      .describe(
        'What happens when qemu exits unexpectedly, the guest panics or its watchdog expires. Restarts back off to 5 minutes.',
      ),
    recoveryPolicy: z
      .enum(['Reattach', 'Manual'])
      .default('Reattach')
      .describe(
        'What happens when the pod is lost. `Reattach` creates a new pod on the same disks: on another node, if the old one is fenced and no disk is lost. `Manual` waits for a change of this field, or for a power command, or on a fenced node for `holdfast vm recover`.',
      ),
    deletionPolicy: deletionPolicySchema,
    progressDeadlineSeconds: z
      .int32()
      .min(1)
      .optional()
      .describe(
        'How long a Release waits for the VM to be ready again, beyond its shutdown grace period and the import of its image. Defaults to 600.',
      ),
    terminationGracePeriodSeconds: graceSeconds
      .default(60)
      .describe('How long the guest has to shut down before its power is cut.'),
  }),
  [
    ...Object.keys(immutableFields)
      .filter((field) => !hasRestoredSpecRule(field) && field !== 'userDataSecretRef')
      .map(immutable),
    {
      cel: 'has(self.image) || has(self.root) && (has(self.root.disk) || has(self.root.claimName))',
      message: 'An image is required, unless root.disk or root.claimName is set.',
      reason: 'FieldValueRequired',
      fieldPath: '.image',
      isValid: ({ image, root }) => (image ?? root.disk ?? root.claimName) !== undefined,
    },
    {
      cel: '!has(self.image) || !has(self.image.empty) || !self.image.empty || has(self.root) && has(self.root.sizeGiB)',
      message: 'An empty disk must have a root.sizeGiB.',
      reason: 'FieldValueRequired',
      fieldPath: '.root.sizeGiB',
      isValid: ({ image, root }) => !image?.empty || root.sizeGiB !== undefined,
    },
    {
      cel: "!has(self.image) || !has(self.image.empty) || !self.image.empty || !has(self.root.onImageChange) || self.root.onImageChange != 'Rebuild'",
      message: 'Rebuild needs an image, and cannot be combined with image.empty.',
      reason: 'FieldValueInvalid',
      fieldPath: '.root.onImageChange',
      isValid: ({ image, root }) => !image?.empty || root.onImageChange !== 'Rebuild',
    },
    needsReachableGuest('readinessProbe'),
    needsReachableGuest('livenessProbe'),
    needsWindows('timeZone'),
    needsWindows('passwordSecretRef'),
  ],
);

export type ComputeNodeSpec = z.infer<typeof computeNodeSpecSchema>;
export type ComputeNode = CustomResource<
  typeof COMPUTE_NODE.kind,
  ComputeNodeSpec,
  ComputeNodeStatus,
  typeof COMPUTE_API_VERSION
>;

export const computeNodeDefinition: KindDefinition = {
  ...COMPUTE_NODE,
  group: COMPUTE_GROUP,
  description: 'ComputeNode is a virtual machine. It runs as a pod, and its disk outlasts both.',
  // The pod name adds 13 characters, and must fit in a host name.
  maxNameLength: 50,
  spec: computeNodeSpecSchema,
  status: computeNodeStatusSchema,
  rules: [
    ...restoredSpecRules,
    addressRule,
    ...rebuildRules,
    ...defaultRules,
    dataDiskSizeRule,
    {
      // A size that the disk never reached can be taken back.
      cel: [
        '!has(oldSelf.spec.root.sizeGiB) || has(self.spec.root.sizeGiB) && self.spec.root.sizeGiB >= oldSelf.spec.root.sizeGiB',
        'has(self.spec.root.sizeGiB) && has(oldSelf.status) && has(oldSelf.status.rootSizeGiB) && self.spec.root.sizeGiB >= oldSelf.status.rootSizeGiB',
      ].join(' || '),
      message: 'A disk cannot shrink, so sizeGiB cannot be lowered or removed.',
      reason: 'FieldValueInvalid',
      fieldPath: '.spec.root.sizeGiB',
    },
  ],
  hasScale: false,
  columns: [
    { name: 'PHASE', type: 'string', jsonPath: '.status.phase' },
    { name: 'REASON', type: 'string', jsonPath: '.status.reason' },
    { name: 'ADDRESS', type: 'string', jsonPath: '.status.address' },
    { name: 'CLUSTER', type: 'string', jsonPath: '.status.placement.cluster' },
    { name: 'NODE', type: 'string', jsonPath: '.status.placement.node' },
    { name: 'BOOTS', type: 'integer', jsonPath: '.status.bootCount', priority: 1 },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
  ],
};
