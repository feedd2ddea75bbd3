/**
 * Reads the API server's audit log and orders its writes. Expects the devstack's audit policy: level RequestResponse,
 * stage ResponseComplete, one JSON object per line.
 */
import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';

/** The fields of `audit.k8s.io/v1` Event that the checker reads. */
export interface AuditEvent {
  auditID: string;
  stage: string;
  verb: string;
  requestURI: string;
  userAgent?: string;
  objectRef?: { resource?: string; subresource?: string; namespace?: string; name?: string; uid?: string };
  responseStatus?: { code?: number };
  requestObject?: unknown;
  /** The object after the write; a Status or a list for some verbs. */
  responseObject?: { kind?: string; metadata?: Partial<KubernetesObject['metadata']>; [field: string]: unknown };
  requestReceivedTimestamp: string;
  stageTimestamp: string;
}

/**
 * Reads the completed requests from a log and its rotated files (`audit-<time>.jsonl` for `audit.jsonl`). Ignores a
 * partial last line. With `namespacePrefix`, it reads only the requests in those namespaces, and those for nodes.
 * @throws Error with the file and line number if any other line is not valid JSON.
 */
export async function readAuditLog(path: string, namespacePrefix?: string): Promise<AuditEvent[]> {
  const extension = extname(path);
  const stem = `${basename(path, extension)}-`;
  const rotated = (await readdir(dirname(path))).filter((name) => name.startsWith(stem) && name.endsWith(extension));
  const files = [...rotated.sort().map((name) => join(dirname(path), name)), path];
  const events: AuditEvent[] = [];
  for (const file of files) await readFileInto(events, file, namespacePrefix);
  return events;
}

/** Streams the file, because the log of a long run exceeds the maximum string length. */
async function readFileInto(events: AuditEvent[], file: string, namespacePrefix?: string): Promise<void> {
  let lineNumber = 0;
  let parseError: Error | undefined;
  for await (const line of createInterface({ input: createReadStream(file), crlfDelay: Number.POSITIVE_INFINITY })) {
    lineNumber++;
    // Only the last line may be invalid, since it may still be being written.
    if (parseError) throw parseError;
    // Parsing is most of the cost, and a shared log has every file's writes.
    if (namespacePrefix && !line.includes(`"namespace":"${namespacePrefix}`) && !line.includes('"resource":"nodes"'))
      continue;
    try {
      const event = JSON.parse(line) as AuditEvent;
      if (event.stage === 'ResponseComplete') events.push(event);
    } catch (cause) {
      parseError = new Error(`${file}:${lineNumber} is not valid JSON: ${line.slice(0, 120)}`, { cause });
    }
  }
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
  return code >= 200 && code < 300 && !event.requestURI.includes('dryRun=');
}

function toCommittedWrite(event: AuditEvent): CommittedWrite {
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
