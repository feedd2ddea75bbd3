/**
 * The phase of a HookRun, metric or measurement. `Terminated` (stopped early) and `Skipped` (never started) are not
 * successes.
 */
import { z } from 'zod';

export const hookPhaseSchema = z.enum([
  'Pending',
  'Running',
  'Successful',
  'Failed',
  'Error',
  'Inconclusive',
  'Terminated',
  'Skipped',
]);

export type HookPhase = z.infer<typeof hookPhaseSchema>;
