/** The parts of the ComputeNode spec that describe the virtual hardware. */
import { z } from 'zod';
import { withRules } from '../rule.ts';
import { dnsName, matching } from './rules.ts';

export const imageSchema = withRules(
  z.object({
    containerDisk: matching('^[!-~]+$', 512, 'The image reference must not be empty or contain spaces.')
      .optional()
      .describe('OCI image with one qcow2 or raw disk file in `/disk`, as KubeVirt uses.'),
    pullSecretName: dnsName
      .optional()
      .describe(
        "Image pull Secret for `containerDisk`. It must exist in the VM's namespace in the cluster that runs it.",
      ),
    url: matching('^https?://[!-~]+$', 2048, 'The URL must start with http:// or https:// and contain no spaces.')
      .optional()
      .describe("URL of a qcow2 file. The VM's pod downloads it once."),
    sha256: matching('^[0-9a-f]{64}$', 64, 'The checksum must be 64 lower case hexadecimal digits.')
      .optional()
      .describe('SHA-256 of the disk file. Required with `url`.'),
  }),
  [
    {
      cel: 'has(self.containerDisk) != has(self.url)',
      message: 'Exactly one of containerDisk and url must be set.',
      reason: 'FieldValueInvalid',
      isValid: ({ containerDisk, url }) => (containerDisk === undefined) !== (url === undefined),
    },
    {
      cel: '!has(self.url) || has(self.sha256)',
      message: 'An image from a URL must have a sha256.',
      reason: 'FieldValueRequired',
      fieldPath: '.sha256',
      isValid: ({ url, sha256 }) => url === undefined || sha256 !== undefined,
    },
  ],
);

export const resourcesSchema = z.object({
  vcpus: z.int32().min(1).max(255).describe('Number of virtual CPUs.'),
  memoryMiB: z
    .int32()
    .min(64)
    .max(4_194_304)
    .describe('Guest memory in MiB. The pod requests more, for qemu and the agent.'),
});

export const rootSchema = withRules(
  z.object({
    storage: z
      .enum(['NodeLocal', 'PersistentVolumeClaim'])
      .default('NodeLocal')
      .describe('`NodeLocal` keeps the disk in a directory of the node, and `PersistentVolumeClaim` in a new claim.'),
    sizeGiB: z
      .int32()
      .min(1)
      .max(65_536)
      .optional()
      .describe(
        "Size of the disk in GiB, at least the image's virtual size. Defaults to that size. Required for a claim.",
      ),
    storageClassName: dnsName.optional().describe("StorageClass of the claim. Defaults to the cluster's default."),
  }),
  [
    {
      cel: "self.storage == 'NodeLocal' || has(self.sizeGiB)",
      message: 'A disk on a PersistentVolumeClaim must have a sizeGiB.',
      reason: 'FieldValueRequired',
      fieldPath: '.sizeGiB',
      isValid: ({ storage, sizeGiB }) => storage === 'NodeLocal' || sizeGiB !== undefined,
    },
    {
      cel: "self.storage != 'NodeLocal' || !has(self.storageClassName)",
      message: 'A storageClassName requires storage PersistentVolumeClaim.',
      reason: 'FieldValueInvalid',
      fieldPath: '.storageClassName',
      isValid: ({ storage, storageClassName }) => storage !== 'NodeLocal' || storageClassName === undefined,
    },
  ],
);

const portSchema = z.object({
  port: z.int32().min(1).max(65_535).describe('Port number, the same on the pod and in the guest.'),
  protocol: z.enum(['TCP', 'UDP']).default('TCP').describe('`TCP` or `UDP`.'),
});

export const networkSchema = z.object({
  mode: z
    .enum(['Bridge', 'User'])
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
