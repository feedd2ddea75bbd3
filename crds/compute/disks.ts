/** The disks of a ComputeNode. */

import { z } from 'zod';
import { count } from '../primitives.ts';
import { type Rule, withRules } from '../rule.ts';
import { addressListSchema } from './cards.ts';
import { dnsName, immutable, matching } from './rules.ts';

export const MAX_DATA_DISKS = 8;

export const diskBusSchema = z.enum(['Virtio', 'SATA']);
export type DiskBus = z.infer<typeof diskBusSchema>;

export const rootStorageSchema = z.enum(['NodeLocal', 'PersistentVolumeClaim']);
export type RootStorage = z.infer<typeof rootStorageSchema>;

export const diskOriginSchema = z.object({
  image: z.string().max(63).optional().describe('A hash that identifies its image.'),
  period: z.string().max(63).optional().describe("The `id` in the `lineage` of the disk's latest backups."),
  networkMode: z.enum(['Nat']).optional().describe('Set if its last VM had this network mode.'),
  addresses: addressListSchema.optional().describe('The `root.current.addresses` of its last VM.'),
});
export type DiskOrigin = z.infer<typeof diskOriginSchema>;

export const rootSchema = withRules(
  z.object({
    storage: rootStorageSchema
      .optional()
      .describe(
        'Where a new disk is created: `NodeLocal` in a directory of the node, and `PersistentVolumeClaim` in a new claim. Defaults to a claim if the cluster has a default StorageClass. Immutable once the VM has a disk.',
      ),
    sizeGiB: z
      .int32()
      .min(1)
      .max(65_536)
      .optional()
      .describe(
        "Size of the disk in GiB, at least the image's virtual size. Defaults to that size. Raising it grows the disk while the guest runs, or on SATA at its next boot.",
      ),
    storageClassName: dnsName
      .optional()
      .describe("StorageClass of a new claim. Defaults to the cluster's default. Immutable once the VM has a disk."),
    onImageChange: z
      .enum(['Refuse', 'Rebuild'])
      .optional()
      .describe(
        'Defaults to `Refuse`. With `Rebuild`, `image` and `userDataSecretRef` can change, and the next requested start or restart replaces the root disk. The data disks stay.',
      ),
    disk: dnsName
      .optional()
      .describe(
        'A disk of this namespace from `holdfast get disks`, to use instead of a new one. The name stays valid when the VM moves. The disk is kept when the VM is deleted. Immutable.',
      ),
    claimName: dnsName
      .optional()
      .describe(
        'An existing PersistentVolumeClaim with a file system, to use instead of a new disk. The VM boots from its file `disk.img`, `root.qcow2` or `root.raw`. If there is none, `image` is imported. The claim is kept when the VM is deleted. Immutable.',
      ),
  }),
  [
    {
      cel: "!has(self.storage) || self.storage != 'NodeLocal' || !has(self.storageClassName)",
      message: 'A storageClassName requires storage PersistentVolumeClaim.',
      reason: 'FieldValueInvalid',
      fieldPath: '.storageClassName',
      isValid: ({ storage, storageClassName }) => storage !== 'NodeLocal' || storageClassName === undefined,
    },
    {
      cel: '!has(self.disk) || !has(self.claimName)',
      message: 'Only one of disk and claimName may be set.',
      reason: 'FieldValueInvalid',
      fieldPath: '.claimName',
      isValid: ({ disk, claimName }) => disk === undefined || claimName === undefined,
    },
    {
      cel: "!has(self.onImageChange) || self.onImageChange != 'Rebuild' || !has(self.disk) && !has(self.claimName)",
      message: 'Rebuild cannot replace the existing disk of root.disk or root.claimName.',
      reason: 'FieldValueInvalid',
      fieldPath: '.onImageChange',
      isValid: ({ onImageChange, disk, claimName }) => onImageChange !== 'Rebuild' || (disk ?? claimName) === undefined,
    },
    // restored-spec.ts has the rules for storageClassName and disk, and default-rules.ts that for storage.
    immutable('claimName'),
  ],
);

const dataDiskShape = z.object({
  // On either bus, a serial number has at most 20 characters.
  name: matching(
    '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$',
    20,
    'The name must contain only lower case letters, digits and -.',
  ).describe(
    'The serial number of the disk. Linux shows it as `/dev/disk/by-id/virtio-<name>`, or on SATA as `/dev/disk/by-id/ata-QEMU_HARDDISK_<name>`.',
  ),
  sizeGiB: z
    .int32()
    .min(1)
    .max(65_536)
    .optional()
    .describe(
      'Size in GiB of a disk that is a file beside the root disk, and is kept, moved and erased with it. Raising it grows the disk while the guest runs, or on SATA at its next boot. A removed entry keeps its file.',
    ),
  claimName: dnsName
    .optional()
    .describe(
      'Instead of `sizeGiB`, an existing PersistentVolumeClaim, which Holdfast neither moves nor deletes. A block volume is used as it is. A file system has the disk in the file `disk.img`, which is created if the claim has no disk.',
    ),
  excludeFromBackups: z
    .boolean()
    .optional()
    .describe(
      'If true, backups leave the disk out, and neither a restore in place nor a recovery replaces it. A change of this field needs no restart.',
    ),
});

const dataDiskSchema = withRules(dataDiskShape, [
  {
    cel: 'has(self.sizeGiB) != has(self.claimName)',
    message: 'A data disk must have either a sizeGiB or a claimName.',
    reason: 'FieldValueInvalid',
    isValid: ({ sizeGiB, claimName }) => (sizeGiB === undefined) !== (claimName === undefined),
  },
  {
    cel: 'has(self.claimName) == has(oldSelf.claimName)',
    message:
      'A data disk cannot change between claimName and sizeGiB, because its data would not follow. Add a disk with another name, and copy the data in the guest.',
    reason: 'FieldValueInvalid',
  },
]);

export const dataDisksSchema = withRules(
  z
    .array(dataDiskSchema)
    .max(MAX_DATA_DISKS)
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] }),
  [
    {
      cel: 'self.all(a, !has(a.claimName) || self.exists_one(b, has(b.claimName) && b.claimName == a.claimName))',
      message: 'Each claimName may appear only once.',
      reason: 'FieldValueInvalid',
      isValid: (disks) => new Set(disks.map(({ claimName }, index) => claimName ?? index)).size === disks.length,
    },
  ],
);

/** Files of removed entries count too. */
export const MAX_DATA_DISK_FILES = 32;

export const dataDiskFileSchema = z.object({
  name: z.string().max(20).describe('Name of the data disk.'),
  sizeGiB: count.describe('Its size, rounded up.'),
});

export type DataDiskFile = z.infer<typeof dataDiskFileSchema>;

/** For the whole ComputeNode. A size that the disk never reached can be taken back. */
export const dataDiskSizeRule: Rule<unknown> = {
  cel: [
    '!has(self.spec.dataDisks) || !has(oldSelf.spec.dataDisks) || !has(oldSelf.status) || !has(oldSelf.status.dataDiskFiles)',
    '!self.spec.dataDisks.exists(d, has(d.sizeGiB) && oldSelf.spec.dataDisks.exists(o, o.name == d.name && has(o.sizeGiB) && o.sizeGiB > d.sizeGiB) && oldSelf.status.dataDiskFiles.exists(f, f.name == d.name && f.sizeGiB > d.sizeGiB))',
  ].join(' || '),
  message: 'A disk cannot shrink, so sizeGiB cannot be lowered.',
  reason: 'FieldValueInvalid',
  fieldPath: '.spec.dataDisks',
};
