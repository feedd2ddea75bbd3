/** What the status of a ComputeNode records about the source of its root disk, and the rules for changing that source. */

import { z } from 'zod';
import { MAX_SPENT_DISKS } from '../api.ts';
import { count, timestamp } from '../primitives.ts';
import type { Rule } from '../rule.ts';
import { describedAt } from '../structural.ts';
import { addressListSchema } from './cards.ts';
import { dataDiskFileSchema, MAX_DATA_DISK_FILES } from './disks.ts';

const name = z.string().max(253);
const text = (maxLength: number): z.ZodOptional<z.ZodString> => z.string().max(maxLength).optional();
const flag = z.boolean().optional();

const image = {
  containerDisk: text(512),
  pullSecretName: text(253),
  url: text(2048),
  sha256: text(64),
  caBundle: text(32_768),
  proxy: text(512),
};

const buildSchema = z.object({
  image: describedAt('spec.image', z.object({ ...image, empty: flag }))
    .optional()
    .describe('Its image.'),
  imageId: name.optional().describe('A hash of its image, if only that is known.'),
  userDataSecretRef: describedAt('spec.userDataSecretRef', z.object({ name, key: name }))
    .optional()
    .describe('Its user data.'),
  addresses: addressListSchema
    .optional()
    .describe('The static addresses of its first boot, as `attachment=address`, or with `~` if that is not certain.'),
  isImporting: flag.describe('True from a rebuild until the first boot.'),
  wasReady: flag.describe('True once the guest has been ready on it.'),
  isUntested: flag.describe('True if a Release replaces it although no stage has passed with it.'),
  isAborted: flag.describe('True if an abort has taken the VM off it.'),
});

export const otherBuildSchema = describedAt('status.root.current', buildSchema);

const previousSchema = z.object({
  build: otherBuildSchema.describe('What it was built from.'),
  node: name.describe('The node on which the VM left it.'),
  instanceId: name.describe('See `placement`.'),
  adoptedBy: name.optional().describe('See `placement`.'),
  diskId: name.optional().describe('See `placement`.'),
  claimName: name.optional().describe('See `placement`.'),
  replacedAt: timestamp.describe('When the VM left it.'),
  boots: count.describe('Number of its boots.'),
  rootSizeGiB: count.optional().describe('Its size, rounded up.'),
  dataDiskFiles: z.array(dataDiskFileSchema).max(MAX_DATA_DISK_FILES).optional().describe('The data disks beside it.'),
});

export const rootStatusSchema = z.object({
  current: buildSchema.describe('What the root disk was built from.'),
  previous: previousSchema.optional().describe('The root disk that a rebuild has kept.'),
  firstId: name.describe("A hash of the VM's first image and user data."),
  abortedId: name.optional().describe('That of the image and user data that the VM declines after an abort.'),
  returnsTo: name.optional().describe('That of the ones to which an abort has yet to take the VM.'),
  spentDisks: z.array(name).max(MAX_SPENT_DISKS).optional().describe('The latest root disks that rebuilds gave up.'),
});

export type Build = z.infer<typeof buildSchema>;
export type PreviousDisk = z.infer<typeof previousSchema>;
export type RootStatus = z.infer<typeof rootStatusSchema>;

const rebuilds = (vm: string): string =>
  `(has(${vm}.spec.root.onImageChange) && ${vm}.spec.root.onImageChange == 'Rebuild')`;

function isSame(field: string, other = 'oldSelf.spec'): string {
  const [now, before] = [`self.spec.${field}`, `${other}.${field}`];
  return `(has(${now}) ? has(${before}) && ${now} == ${before} : !has(${before}))`;
}

const BUILT = 'oldSelf.status.root.current';
/** The API server gives the objects of the spec and of the status different types, so they are compared by field. */
const IS_AS_BUILT = [
  `has(self.spec.image) && has(${BUILT}.image)`,
  ...['image.containerDisk', 'image.sha256'].map((field) => isSame(field, BUILT)),
  `(has(self.spec.userDataSecretRef) ? has(${BUILT}.userDataSecretRef) && ${['name', 'key'].map((key) => `self.spec.userDataSecretRef.${key} == ${BUILT}.userDataSecretRef.${key}`).join(' && ')} : !has(${BUILT}.userDataSecretRef))`,
].join(' && ');

/** An edit that opts out may also revert the spec. `self` is the whole ComputeNode. */
export const MAY_CHANGE_SOURCE = `${rebuilds('oldSelf')} && !${rebuilds('self')} || ${rebuilds('self')} && has(self.spec.image) && (has(self.spec.image.containerDisk) || has(self.spec.image.url))`;

export const SOURCE_MESSAGES = {
  immutable: (field: string): string =>
    `The field ${field} is immutable, unless root.onImageChange is Rebuild and the image has a containerDisk or a url.`,
  unrecorded:
    'The status does not say yet what the root disk was built from. Apply this again once the upgraded controller has seen the VM.',
  pending:
    'The root disk is from another image or user data, or is being imported. To leave Rebuild, take a rebuild back with holdfast vm abort, or restart the VM first if one is pending. They must then be as in status.root.current.',
};

const IS_UNPLACED = '!has(oldSelf.status) || !has(oldSelf.status.placement)';
const IS_RECORDED = 'has(oldSelf.status.root)';

export const rebuildRules: Rule<unknown>[] = [
  {
    cel: `${isSame('userDataSecretRef')} || ${MAY_CHANGE_SOURCE}`,
    message: SOURCE_MESSAGES.immutable('userDataSecretRef'),
    reason: 'FieldValueInvalid',
    fieldPath: '.spec.userDataSecretRef',
  },
  {
    // Nothing else tells which user data a disk has, and a controller of 0.9 would label the disk with the new image.
    cel: `${IS_UNPLACED} || ${IS_RECORDED} || !(${rebuilds('self')} || ${rebuilds('oldSelf')}) || ${isSame('image')} && ${isSame('userDataSecretRef')}`,
    message: SOURCE_MESSAGES.unrecorded,
    reason: 'FieldValueInvalid',
    fieldPath: '.spec.image',
  },
  {
    cel: `${IS_UNPLACED} || !${IS_RECORDED} || ${rebuilds('self')} || !${rebuilds('oldSelf')} || !has(${BUILT}.image) && !has(${BUILT}.imageId) || ${IS_AS_BUILT} && !has(${BUILT}.isImporting)`,
    message: SOURCE_MESSAGES.pending,
    reason: 'FieldValueInvalid',
    fieldPath: '.spec.root.onImageChange',
  },
];
