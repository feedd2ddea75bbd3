/** The AuditRecord schema. It holds one entry of the audit until Temporal has it. See docs/adr/0074-records-of-stops.md. */
import { z } from 'zod';
import { AUDIT_RECORD, type HOLDFAST_API_VERSION, HOLDFAST_GROUP } from './api.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { count, timestamp } from './primitives.ts';

const name = z.string().max(253);

const stopSchema = z.object({
  time: timestamp.describe('When the stop was allowed.'),
  podUid: name.describe('UID of the pod.'),
  revision: name.optional().describe('Name of its ControllerRevision or ReplicaSet.'),
  cause: z
    .enum([
      ...(['Update', 'ScaleIn', 'Replacement', 'Restart', 'Restore', 'GameServerDeletion'] as const),
      ...(['Eviction', 'Deletion', 'WorkloadDeletion', 'Taint', 'Disruption'] as const),
    ])
    .describe('Why the server stops.'),
  isInPlace: z.boolean().optional().describe('True if the pod stays.'),
  images: name.optional().describe("A hash of the pod's images before the stop."),
  user: z.string().max(512).optional().describe('Who asked for it.'),
  command: name.optional().describe('The Command in which that user did.'),
  force: z.boolean().optional().describe('True if that user has asked for the force.'),
  isVerified: z.boolean().optional().describe('True if that Command proves the name.'),
  fieldManager: name.optional().describe('The tool whose edit of the spec has caused it.'),
  reason: z.string().max(1024).optional().describe('As the user or Kubernetes gave it.'),
  players: count.optional().describe('The last count. Absent if it is unknown.'),
  isClaimed: z.boolean().optional().describe('True if the stop ends a match.'),
  isForced: z.boolean().describe('True if it did not wait for the players.'),
  hook: z
    .enum(['passed', 'failed', 'skipped', 'bypassed', 'unawaited'])
    .optional()
    .describe('Absent if the stop needed no hook. A game that gives no answer has its hook `bypassed`.'),
  end: z
    .enum(['clean', 'failed', 'killed', 'unknown'])
    .optional()
    .describe('How the game ended. Absent while the stop may still be called off.'),
  exitCode: z.int().optional().describe('Its exit code.'),
});

const specSchema = z.object({
  namespace: name.describe('Namespace of the workload or guard.'),
  kind: name.describe('Its kind.'),
  name: name.describe('Its name.'),
  pod: name.optional().describe('The server, if the entry is about one.'),
  request: z.string().max(2048).optional().describe('A request to restart, as a sentence.'),
  stop: stopSchema.optional().describe('The stop of that server.'),
});

export type StopRecord = z.infer<typeof stopSchema>;
export type AuditRecordSpec = z.infer<typeof specSchema>;
export type AuditRecord = CustomResource<typeof AUDIT_RECORD.kind, AuditRecordSpec, never, typeof HOLDFAST_API_VERSION>;

export const auditRecordDefinition: KindDefinition = {
  ...AUDIT_RECORD,
  group: HOLDFAST_GROUP,
  description:
    "AuditRecord holds an entry of the audit in Holdfast's own namespace, until Temporal has it. Only Holdfast writes it.",
  spec: specSchema,
  hasScale: false,
  columns: [
    { name: 'IN', type: 'string', jsonPath: '.spec.namespace' },
    { name: 'POD', type: 'string', jsonPath: '.spec.pod' },
    { name: 'CAUSE', type: 'string', jsonPath: '.spec.stop.cause' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
  ],
};
