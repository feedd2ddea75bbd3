/** Reads write timestamps from the API server's audit log, so that measuring adds no load to the operator. */
import { type AuditEvent, orderWrites, readAuditLog } from '../test/support/audit/audit-log.ts';

export interface WriteSpan {
  writes: number;
  /** The API server's clock, epoch milliseconds. */
  firstMs: number;
  lastMs: number;
}

/** Time span of the operator's writes since `sinceMs` to pods named `prefix*`. @throws Error if there are none. */
export async function readPodWriteSpan(path: string, prefix: string, sinceMs: number): Promise<WriteSpan> {
  const events = (await readAuditLog(path)).filter(isFromOperator);
  const writes = orderWrites(events).filter(
    ({ resource, key, receivedMs }) =>
      resource.startsWith('pods') && key.includes(`/${prefix}`) && receivedMs >= sinceMs,
  );
  if (writes.length === 0) throw new Error(`found no operator write to pods ${prefix}*`);
  return {
    writes: writes.length,
    firstMs: Math.min(...writes.map(({ receivedMs }) => receivedMs)),
    lastMs: Math.max(...writes.map(({ respondedMs }) => respondedMs)),
  };
}

/** Time of the first user write since `sinceMs` to a workload named `prefix*`. @throws Error if there is none. */
export async function readFirstEditTime(path: string, prefix: string, sinceMs: number): Promise<number> {
  const events = (await readAuditLog(path)).filter((event) => !isFromOperator(event));
  const edits = orderWrites(events).filter(
    ({ resource, key, receivedMs }) =>
      /^(gamedeployments|gamestatefulsets)(\/scale)?$/.test(resource) &&
      key.startsWith(`default/${prefix}`) &&
      receivedMs >= sinceMs,
  );
  if (edits.length === 0) throw new Error(`found no user write to workloads ${prefix}*`);
  return Math.min(...edits.map(({ receivedMs }) => receivedMs));
}

const isFromOperator = ({ userAgent = '' }: AuditEvent): boolean => /^holdfast\//.test(userAgent);
