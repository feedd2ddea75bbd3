/**
 * Lets the manifest from before a loss apply to the restored ComputeNode. A restore replaces its image by the backup, pins its
 * UUID and MAC address, and may give its root disk another home. Once the VM has its data, none of these fields is read again.
 */

import type { Rule } from '../rule.ts';
import { CAN_CHOOSE_STORAGE } from './default-rules.ts';
import { MAY_CHANGE_SOURCE, SOURCE_MESSAGES } from './rebuild.ts';
import { isSame } from './rules.ts';

const FROM_BACKUP = 'has(oldSelf.spec.image) && has(oldSelf.spec.image.backup)';
const HAS_DATA =
  'has(oldSelf.status) && (has(oldSelf.status.bootCount) && oldSelf.status.bootCount > 0 || has(oldSelf.status.restore) && has(oldSelf.status.restore.completedAt))';
const IS_RESTORED = `${FROM_BACKUP} && ${HAS_DATA}`;
const NAMES_BACKUP = 'has(self.spec.image) && has(self.spec.image.backup)';

/** The changes that each field allows. `self` is the whole ComputeNode. */
const EXCEPTIONS = {
  // `kubectl apply` keeps the backup beside the manifest's image. Without it, a VM that has no data yet would get a fresh disk.
  image: `${IS_RESTORED} || ${NAMES_BACKUP} && ${FROM_BACKUP} && self.spec.image.backup == oldSelf.spec.image.backup || has(self.spec.image) && !has(self.spec.image.backup) && !(${FROM_BACKUP}) && (${MAY_CHANGE_SOURCE})`,
  uuid: `!has(self.spec.uuid) && ${IS_RESTORED}`,
  'network.mac': `!has(self.spec.network.mac) && ${IS_RESTORED}`,
  'root.disk': `!has(oldSelf.spec.root.disk) && ${IS_RESTORED}`,
  'root.storageClassName': `${IS_RESTORED} || ${CAN_CHOOSE_STORAGE}`,
};

export type RestoredSpecPath = keyof typeof EXCEPTIONS;

/** Whether `restoredSpecRules` keep the field at this path of the spec from changing. */
export const hasRestoredSpecRule = (path: string): boolean => path in EXCEPTIONS;

export const describeImmutable = (path: string): string =>
  path === 'image' ? SOURCE_MESSAGES.immutable(path) : `The field ${path.split('.').at(-1)} is immutable.`;

export const restoredSpecRules: Rule<unknown>[] = Object.entries(EXCEPTIONS).map(([path, exception]) => ({
  cel: `(${isSame(`self.spec.${path}`, `oldSelf.spec.${path}`)}) || (${exception})`,
  message: describeImmutable(path),
  reason: 'FieldValueInvalid',
  fieldPath: `.spec.${path}`,
}));
