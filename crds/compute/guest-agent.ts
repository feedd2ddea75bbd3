/** The parts of VMs and backups that concern qemu-guest-agent. */
import { z } from 'zod';
import { MAX_REMOVED_SSH_KEYS } from '../api.ts';
import { count, timestamp } from '../primitives.ts';

const keyId = z.string().max(64);

export const guestAddressesSchema = z.array(z.string().max(45)).max(16);

export const sshKeysStatusSchema = z.object({
  current: z.array(keyId).max(32).describe('The last characters of each key in `spec.sshKeys`.'),
  applied: z
    .array(keyId)
    .max(32)
    .optional()
    .describe('The same for the keys that the guest was last given. Absent after a restore.'),
  recovery: count.optional().describe('The `recovery.sequence` of the latest restore.'),
  removed: z
    .array(keyId)
    .max(MAX_REMOVED_SSH_KEYS)
    .optional()
    .describe('The same for the keys that were removed, newest first. They are removed again after each boot.'),
  revision: count.optional().describe('Increases with each edit. Absent while the keys are left to cloud-init.'),
  users: z.array(z.string().max(32)).max(8).optional().describe('The accounts of the guest that got the keys.'),
});

export const freezeSchema = z.object({
  enabled: z
    .boolean()
    .optional()
    .describe('If false, backups take no freeze, and have only what the guest has flushed. Defaults to true.'),
  acknowledgedHang: timestamp
    .optional()
    .describe(
      'Set it to `status.unendedFreeze` to allow freezes again after that one. It has no effect on any other, so it can stay in the manifest.',
    ),
});

export const consistencySchema = z.object({
  consistency: z
    .enum(['Frozen', 'Stopped', 'Crash'])
    .describe(
      "`Frozen` if the guest's file systems were frozen, and `Stopped` if the VM was off. `Crash` lacks what the guest had not flushed, as after a power cut. Absent if the backup has not recorded it.",
    ),
  freezeError: z.string().max(1024).optional().describe('Why the file systems were not frozen.'),
  freezeReason: z
    .enum(['Disabled', 'Suspended', 'Unanswered'])
    .optional()
    .describe(
      "`Disabled` by the VM's `spec.freeze.enabled`, `Suspended` after a freeze that did not end, or `Unanswered` if this backup may have left the guest frozen. Absent for any other cause.",
    ),
});

export type FreezeSpec = z.infer<typeof freezeSchema>;
export type SshKeysStatus = z.infer<typeof sshKeysStatusSchema>;
export type Consistency = z.infer<typeof consistencySchema>;
