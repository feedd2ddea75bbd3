/** Orders the writes of the API server's audit log. */
import type { KubernetesObject } from '../../../crds/kubernetes.ts';

/** The fields of `audit.k8s.io/v1` Event that the checker reads. */
export interface AuditEvent {
  auditID: string;
  level?: string;
  stage: string;
  verb: string;
  requestURI: string;
  userAgent?: string;
  objectRef?: {
    apiGroup?: string;
    apiVersion?: string;
    resource?: string;
    subresource?: string;
    namespace?: string;
    name?: string;
    uid?: string;
  };
  responseStatus?: { code?: number };
  requestObject?: unknown;
  /** The object after the write; a Status or a list for some verbs. */
  responseObject?: { kind?: string; metadata?: Partial<KubernetesObject['metadata']>; [field: string]: unknown };
  requestReceivedTimestamp: string;
  stageTimestamp: string;
}

/** A write that the API server accepted. */
export interface CommittedWrite {
  event: AuditEvent;
  /** `pods`, `pods/status`, `gamedeployments/status`, … */
  resource: string;
  /** `<namespace>/<name>` of the object written. */
  key: string;
  /** The resulting resourceVersion. Undefined if the response has none (eviction, deletecollection). */
  revision: bigint | undefined;
  receivedMs: number;
  respondedMs: number;
}

/**
 * Returns accepted writes in commit order. All objects share etcd's revision counter, so the resulting resourceVersion
 * orders them. Writes without one are inserted by response time.
 */
export function orderWrites(events: readonly AuditEvent[]): CommittedWrite[] {
  const writes = events.filter(isAccepted).map(toCommittedWrite);
  const ordered = writes.filter((write) => write.revision !== undefined).sort(byRevision);
  const unversioned = writes.filter((write) => write.revision === undefined);
  for (const write of unversioned.sort((a, b) => a.respondedMs - b.respondedMs)) {
    const before = ordered.findLastIndex((other) => other.respondedMs <= write.respondedMs);
    ordered.splice(before + 1, 0, write);
  }
  return ordered;
}

function isAccepted(event: AuditEvent): boolean {
  const code = event.responseStatus?.code ?? 0;
  return code >= 200 && code < 300 && !isDryRun(event);
}

export const isDryRun = ({ requestURI }: AuditEvent): boolean => requestURI.includes('dryRun=');

export function toCommittedWrite(event: AuditEvent): CommittedWrite {
  const { resource = '', subresource, namespace = '', name } = event.objectRef ?? {};
  const response = event.responseObject;
  const carriesObject = response !== undefined && response.kind !== 'Status' && event.verb !== 'deletecollection';
  const version = carriesObject ? response.metadata?.resourceVersion : undefined;
  return {
    event,
    resource: subresource ? `${resource}/${subresource}` : resource,
    key: `${namespace}/${name ?? response?.metadata?.name ?? ''}`,
    revision: version ? BigInt(version) : undefined,
    receivedMs: Date.parse(event.requestReceivedTimestamp),
    respondedMs: Date.parse(event.stageTimestamp),
  };
}

/** No-op writes share a revision. Response time breaks the tie to keep the order stable. */
function byRevision(a: CommittedWrite, b: CommittedWrite): number {
  if (a.revision !== b.revision) return (a.revision ?? 0n) < (b.revision ?? 0n) ? -1 : 1;
  return a.respondedMs - b.respondedMs;
}
