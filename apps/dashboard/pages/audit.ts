/** Reads one page of an object's audit. Each page costs a Command, so only a click asks for one. */
import { z } from 'zod';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { requestAuditPage } from '../../client/commands/audit.ts';
import type { AuditReply } from '../protocol/api.ts';
import { parseBody, parseTarget } from './input.ts';

const bodySchema = z.strictObject({
  target: z.unknown(),
  since: z.iso.datetime().optional(),
  after: z.string().max(64).optional(),
});

/** @throws UserFacingError if the body is invalid or the audit is refused. */
export async function sendAudit(client: KubernetesClient, body: unknown): Promise<AuditReply> {
  const { target, ...range } = parseBody(bodySchema, body);
  const { namespace, kind, name } = parseTarget(target);
  return { message: '', audit: await requestAuditPage(client, namespace, { kind, name, ...range, summary: true }) };
}
