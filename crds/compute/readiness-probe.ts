/** The readiness probe of a ComputeNode's guest. */
import { z } from 'zod';
import { type Rule, withRules } from '../rule.ts';
import { matching } from './rules.ts';

const port = withRules(z.int32().min(1).max(65_535), [
  {
    cel: 'self < 29700 || self > 29800',
    message: 'Ports 29700 to 29800 are reserved for the VM agent.',
    reason: 'FieldValueInvalid',
    isValid: (number) => number < 29_700 || number > 29_800,
  },
]).describe('Port in the guest. It need not be in `network.ports`.');

export const PROBE_RULES: Rule<{ tcpSocket?: object; httpGet?: object }>[] = [
  {
    cel: 'has(self.tcpSocket) != has(self.httpGet)',
    message: 'Exactly one of tcpSocket and httpGet must be set.',
    reason: 'FieldValueInvalid',
    isValid: ({ tcpSocket, httpGet }) => (tcpSocket === undefined) !== (httpGet === undefined),
  },
];

export const readinessProbeSchema = withRules(
  z.object({
    tcpSocket: z.object({ port }).optional().describe('Succeeds if the guest accepts a connection.'),
    httpGet: z
      .object({
        port,
        path: matching('^/[!-~]*$', 512, 'The path must start with / and contain no spaces.')
          .default('/')
          .describe('Path of the request.'),
        scheme: z.enum(['HTTP', 'HTTPS']).default('HTTP').describe('With `HTTPS`, the certificate is not verified.'),
      })
      .optional()
      .describe('Succeeds if the guest answers with a status from 200 to 399.'),
    periodSeconds: z.int32().min(1).max(3600).default(5).describe('Time between two probes.'),
    timeoutSeconds: z.int32().min(1).max(60).default(3).describe('How long a probe may take.'),
    failureThreshold: z.int32().min(1).max(100).default(3).describe('Consecutive failures that make the VM not ready.'),
  }),
  PROBE_RULES,
);

export type GuestProbe = z.infer<typeof readinessProbeSchema>;
