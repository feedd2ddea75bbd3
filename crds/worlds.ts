/** The fields that keep an older version from starting on a world. See docs/guides/worlds.md. */

import { z } from 'zod';
import { dnsName } from './compute/rules.ts';

export const oldVersionsReadWorlds = z
  .boolean()
  .optional()
  .describe(
    'Declares that an older version can read what a newer one has written to its volumes. Aborts and replaced ' +
      'pods then treat them like any other pod. Defaults to false.',
  );

export const backupOnStop = dnsName
  .max(63)
  .optional()
  .describe(
    "A ComputeBackupRepository in this namespace. Each server's own claims are then backed up whenever its pod stops, and " +
      'no other version starts on them without that backup. Updates recreate such pods.',
  );

const worldGroup = z.object({
  revision: z.string().max(253).describe('The revision that they were given last.'),
  ordinals: z.string().max(1_000_000).optional().describe('Such as `0-3,7`. Absent in a GameDeployment.'),
  unstarted: z.boolean().optional().describe('No newer revision has been seen to start on them.'),
});

export const newerWorlds = z
  .array(worldGroup)
  .max(10_000)
  .optional()
  .describe('The worlds that have a newer revision than `currentRevision`. Only a person sends them back.');

export type WorldGroup = z.infer<typeof worldGroup>;
