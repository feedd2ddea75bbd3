/** Finds the tests that change a node on which other tests' pods run. Such a change fails another file, and only rarely. */
import { type AuditEvent, orderWrites } from '../support/audit/audit-log.ts';
import { CORDONED_NODES } from '../support/shared-stack.ts';

const SERVER_AGENTS = ['kwok', 'kube-controller-manager'];

/** Describes each such write that was received at or after `sinceMs`. */
export function findSharedNodeChanges(events: readonly AuditEvent[], sinceMs: number): string[] {
  const reserved: string[] = Object.values(CORDONED_NODES);
  return orderWrites(events)
    .filter(({ event, receivedMs }) => event.objectRef?.resource === 'nodes' && receivedMs >= sinceMs)
    .filter(({ event }) => !SERVER_AGENTS.some((agent) => event.userAgent?.startsWith(agent)))
    .filter(({ event }) => !reserved.includes(event.objectRef?.name ?? ''))
    .map(({ event }) => `${event.verb} ${event.objectRef?.name} ${JSON.stringify(event.requestObject)}`);
}
