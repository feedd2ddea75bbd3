import { z } from 'zod';
import type { Condition } from './kubernetes.ts';
import { timestamp } from './primitives.ts';

export const conditionSchema: z.ZodType<Condition> = z.object({
  type: z.string().min(1).max(316).describe('Type of the condition, such as `Ready`.'),
  status: z.enum(['True', 'False', 'Unknown']).describe('`True`, `False` or `Unknown`.'),
  reason: z.string().max(1024).optional().describe('Machine-readable reason for the status, in CamelCase.'),
  message: z.string().max(32_768).optional().describe('Human-readable explanation of the status.'),
  lastTransitionTime: timestamp.optional().describe('Time at which the condition last changed its status.'),
  observedGeneration: z
    .int()
    .min(0)
    .optional()
    .describe('The `metadata.generation` that the condition was computed from.'),
});
