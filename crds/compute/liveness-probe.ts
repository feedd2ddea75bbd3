/** The liveness probe of a ComputeNode's guest. */
import { z } from 'zod';
import { withRules } from '../rule.ts';
import { PROBE_RULES, readinessProbeSchema } from './readiness-probe.ts';

const { tcpSocket, httpGet, periodSeconds, timeoutSeconds, failureThreshold } = readinessProbeSchema.shape;

/** The defaults allow a minute, so that a guest can restart its application or shut itself down. */
export const livenessProbeSchema = withRules(
  z.object({
    tcpSocket,
    httpGet,
    periodSeconds: periodSeconds.unwrap().default(10).describe('Time between two probes.'),
    timeoutSeconds: timeoutSeconds.unwrap().default(5).describe('How long a probe may take.'),
    failureThreshold: failureThreshold.unwrap().default(6).describe('Consecutive failures that restart the guest.'),
    startupSeconds: z
      .int32()
      .min(30)
      .max(86_400)
      .default(600)
      .describe('How long the guest may take to pass for the first time after a boot, a pause, a backup or a move.'),
  }),
  PROBE_RULES,
);

export type LivenessProbe = z.infer<typeof livenessProbeSchema>;
