/** Builds the API server's audit policy from audit-policy.yaml. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** `bodies` logs requests and responses, as the audit checker requires. `metadata` omits them, as most clusters do. */
export type AuditDetail = 'bodies' | 'metadata';

const POLICY = join(import.meta.dirname, 'audit-policy.yaml');

export function composeAuditPolicy(detail: AuditDetail): string {
  const policy = readFileSync(POLICY, 'utf8');
  return detail === 'bodies' ? policy : policy.replaceAll('level: RequestResponse', 'level: Metadata');
}
