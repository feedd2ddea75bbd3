/** The calls that an audit makes to Temporal. Each has a deadline, and reads one page. */
import type { Client } from '@temporalio/client';
import type { Retention } from '../../core/audit/entry.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { keptSinceMs } from '../../core/installation/trial-volume.ts';
import { namespaceOfWorkflow } from '../../core/util/workflow-id.ts';
import { decode } from './event-facts.ts';
import { toMs } from './position.ts';
import type { HistoryEvent, Run } from './types.ts';

export interface AuditSource {
  /** In no particular order. A run that closes meanwhile can appear twice. */
  listRuns(query: string): AsyncIterable<Run[]>;
  /** Ends early if retention has deleted the run since it was listed. */
  readHistory(run: Run): AsyncIterable<HistoryEvent[]>;
  readLastEventMs(run: Run): Promise<number>;
  /** Undefined if Temporal does not say. */
  readRetention(): Promise<Retention | undefined>;
}

const CALL_TIMEOUT_MS = 60_000;
const LIST_PAGE_SIZE = 1_000;
const GRPC_NOT_FOUND = 5;

const codeOf = (error: unknown): unknown => (error as { code?: unknown } | undefined)?.code;

/** The kind in an owner reference can contain slashes, and so name another namespace. */
const toOwner = (value: unknown, workflowId: string): string | undefined =>
  typeof value === 'string' && namespaceOfWorkflow(value) === namespaceOfWorkflow(workflowId) ? value : undefined;

export function createAuditSource(
  { connection, workflowService: service, options: { namespace } }: Client,
  signal = new AbortController().signal,
): AuditSource {
  const call = <T>(what: string, send: () => Promise<T>): Promise<T> =>
    connection
      .withDeadline(Date.now() + CALL_TIMEOUT_MS, async () => {
        signal.throwIfAborted();
        return await connection.withAbortSignal(signal, send);
      })
      .catch((cause: unknown) => {
        throw new UserFacingError(`Cannot ${what} in Temporal namespace ${namespace}: ${formatErrorLine(cause)}`, {
          cause,
        });
      });
  const callAbout = <T>({ workflowId, runId }: Run, send: (request: object) => Promise<T>): Promise<T | undefined> =>
    call(`read the history of run ${runId}`, () =>
      send({ namespace, execution: { workflowId, runId } }).catch((error: unknown) => {
        if (codeOf(error) === GRPC_NOT_FOUND) return undefined;
        throw error;
      }),
    );
  return {
    async *listRuns(query) {
      const pages = readPages((nextPageToken) =>
        call('list workflows', () =>
          service.listWorkflowExecutions({ namespace, query, pageSize: LIST_PAGE_SIZE, nextPageToken }),
        ),
      );
      for await (const { executions } of pages)
        yield executions.map(({ execution, type, startTime, closeTime, searchAttributes }) => ({
          workflowId: execution?.workflowId ?? '',
          runId: execution?.runId ?? '',
          type: type?.name ?? '',
          startMs: toMs(startTime),
          isOpen: !closeTime,
          owner: toOwner(decode(searchAttributes?.indexedFields?.HoldfastWorkload), execution?.workflowId ?? ''),
        }));
    },
    async *readHistory(run) {
      const pages = readPages((nextPageToken) =>
        callAbout(run, (request) => service.getWorkflowExecutionHistory({ ...request, nextPageToken })),
      );
      for await (const { history } of pages) yield history?.events ?? [];
    },
    async readLastEventMs(run) {
      const page = await callAbout(run, (request) =>
        service.getWorkflowExecutionHistoryReverse({ ...request, maximumPageSize: 1 }),
      );
      const times = (page?.history?.events ?? []).map(({ eventTime }) => toMs(eventTime));
      return times.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...times);
    },
    async readRetention() {
      const described = await call('read the retention', () => service.describeNamespace({ namespace })).catch(
        () => {},
      );
      const periodMs = toMs(described?.config?.workflowExecutionRetentionTtl);
      return periodMs
        ? { periodMs, sinceMs: keptSinceMs(described?.namespaceInfo?.data, periodMs, Date.now()) }
        : undefined;
    },
  };
}

async function* readPages<Page extends { nextPageToken: Uint8Array }>(
  read: (token: Uint8Array | undefined) => Promise<Page | undefined>,
): AsyncGenerator<Page> {
  let page = await read(undefined);
  while (page !== undefined) {
    yield page;
    page = page.nextPageToken.length > 0 ? await read(page.nextPageToken) : undefined;
  }
}
