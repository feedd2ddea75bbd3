import { formatErrorLine } from '../../core/errors.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { ensure } from '../../kubernetes/idempotent-writes.ts';
import { auditRecords } from '../../kubernetes/resource-types.ts';
import type { Ports, StoreRecord } from '../ports.ts';

/** In Holdfast's own namespace, no team can forge a record or delete it, and it outlasts the team's namespace. */
export const createRecordStore =
  ({ client, log }: Pick<Ports, 'client' | 'log'>, namespace: string): StoreRecord =>
  async (record, { isFallback, signal } = {}) => {
    const body = { ...record, metadata: { namespace, name: record.metadata.name } };
    try {
      if (isFallback) await ensure(client, auditRecords, body, { signal });
      else await client.patch(auditRecords, body.metadata, { kind: 'apply', body, force: true }, { signal });
    } catch (error) {
      // A missing CRD or permission must hold up no drain.
      if (!isApiError(error, 'forbidden', 'notFound', 'invalid', 'badRequest')) throw error;
      log.warn({ pod: record.spec.pod, problem: formatErrorLine(error) }, 'an AuditRecord was refused');
    }
  };
