/** What the status of a ComputeNode records about its recovery from a dead node. */
import { z } from 'zod';
import { count, timestamp } from '../primitives.ts';
import { placementSchema } from './allocation.ts';

const name = z.string().max(253);

const replacedClaimSchema = z.object({
  name: name.describe('The claim that the spec names.'),
  replacement: name.describe('The claim that the VM uses instead.'),
});

export const recoverySchema = z.object({
  sequence: count.describe('Increases with each recovery.'),
  node: name.describe('The dead node.'),
  backup: name.optional().describe('The ComputeNodeBackup for the disks that were lost.'),
  phase: z
    .enum(['Pending', 'Placed', 'Cancelled'])
    .describe('`Pending` until the VM has a new placement. `Cancelled` if the node returned first, or the VM left it.'),
  lastCommandAt: timestamp.describe('Time of the latest command. Earlier commands are not applied again.'),
  previous: placementSchema.optional().describe('The placement before, until its Secret and budget are gone.'),
  isPreviousUnused: z
    .boolean()
    .optional()
    .describe('True if that placement was an earlier attempt, which never booted.'),
  earlierBoots: count.optional().describe('The boots that the agent has no record of.'),
  ignoredNodeName: name.optional().describe('`spec.placement.nodeName` has no effect while it has this value.'),
  replacedClaims: z.array(replacedClaimSchema).max(32).optional().describe('The claims that were lost with a node.'),
});

export type Recovery = z.infer<typeof recoverySchema>;
export type ReplacedVolumeClaim = z.infer<typeof replacedClaimSchema>;
