/** Counts the write requests in the API server's audit log. */

import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { ARGO_PROCESS } from './argo-rollouts.ts';
import { NATIVE_CONTROLLERS } from './native-controllers.ts';
import { sum } from './statistics.ts';

/** By client, then by request: `{ holdfast: { 'create pods': 10 } }`. Rejected requests and dry runs count too. */
export type Writes = Record<string, Record<string, number>>;

interface AuditEvent {
  auditID?: string;
  stage?: string;
  verb: string;
  requestURI: string;
  user: { username: string };
  userAgent?: string;
  responseStatus?: { code?: number };
  objectRef?: { resource?: string; subresource?: string };
}

/** Their writes are periodic, so they would count against the slower contender. */
const PERIODIC_RESOURCES = ['leases', 'nodes', 'tokenreviews', 'subjectaccessreviews'];
const CONTENDER_CLIENTS = ['holdfast', ARGO_PROCESS, ...NATIVE_CONTROLLERS];

const CONFLICT = ' (conflict)';

/** Reads the log from the byte offset `start`. */
export async function readWrites(path: string, start: number, ignored = PERIODIC_RESOURCES): Promise<Writes> {
  const writes: Writes = {};
  for await (const line of createInterface({ input: createReadStream(path, { start }) })) {
    const event = parseEvent(line);
    const { resource = '', subresource } = event?.objectRef ?? {};
    if (event === undefined || ignored.includes(resource)) continue;
    const dryRun = event.requestURI.includes('dryRun=') ? ' (dry run)' : '';
    const conflict = event.responseStatus?.code === 409 ? CONFLICT : '';
    const request = `${event.verb} ${subresource ? `${resource}/${subresource}` : resource}${dryRun}${conflict}`;
    const counts = writes[clientOf(event)] ?? {};
    counts[request] = (counts[request] ?? 0) + 1;
    writes[clientOf(event)] = counts;
  }
  return writes;
}

/** The first and the last line can be cut, because the API server keeps writing. */
export function parseEvent(line: string): AuditEvent | undefined {
  try {
    return JSON.parse(line) as AuditEvent;
  } catch {
    return undefined;
  }
}

/** The scheduler, kwok and the benchmark are all the same admin user. */
const clientOf = ({ user, userAgent = '' }: AuditEvent): string =>
  /^system:serviceaccount:.+:(.+)$/.exec(user.username)?.[1] ?? userAgent.replace(/\/.*/, '');

export const countWrites = (writes: Writes, clients: readonly string[] = Object.keys(writes)): number =>
  sum(clients.flatMap((client) => Object.values(writes[client] ?? {})));

export const countContenderWrites = (writes: Writes): number => countWrites(writes, CONTENDER_CLIENTS);

export function countConflicts(writes: Writes, clients: readonly string[] = Object.keys(writes)): number {
  const requests = clients.flatMap((client) => Object.entries(writes[client] ?? {}));
  return sum(requests.map(([request, count]) => (request.endsWith(CONFLICT) ? count : 0)));
}

export const countContenderConflicts = (writes: Writes): number => countConflicts(writes, CONTENDER_CLIENTS);
